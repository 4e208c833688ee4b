package manifest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

func TestWhatLooksLikeACredential(t *testing.T) {
	t.Parallel()
	for want, variables := range map[bool]string{
		true: `PASSWORD=x db_password=x PGPASSWORD=x DB_PASSWD=1234 PASSWORD_PROD=x DB_PASSWORD2=x clientSecret=x SECRET_KEY_BASE=x GITHUB_TOKEN=x
			api-key=x apiKey=x APIKEY=x PRIVATE_KEY=x AWS_SECRET_ACCESS_KEY=x CREDENTIALS=x FILE_SERVER_PASSWORD=x URL_TOKEN=/x8+`,
		false: `MAX_TOKENS=9 TOKENIZER=x TOKEN_URL=x tokenTtl=x PASSWORD_FILE=x SECRET_NAME=x AWS_ACCESS_KEY_ID=x PASSWORD_MIN_LENGTH=8 SECRETARY=x
			KEY=x CACHE_KEY=x PUBLIC_KEY=x PASSWORDLESS=x PASSWORD= USE_TOKEN=True GOOGLE_APPLICATION_CREDENTIALS=/etc/key.json PASSWORD=$(DB_PASS)`,
	} {
		for variable := range strings.FieldsSeq(variables) {
			key, value, _ := strings.Cut(variable, "=")
			if got := isCredential(key, value); got != want {
				t.Errorf("%s: got %v, want %v", variable, got, want)
			}
		}
	}
}

// Fault: each deployment's override was applied to all functions of its package, and all were checked again.
// Expected: ten times the functions and deployments cost ten times as much.
func TestCredentialsOfALargePackage(t *testing.T) { // not parallel: it counts the allocations of the process
	cost := func(n int) float64 {
		s := Set{Packages: []model.Package{{Name: "shop"}}}
		for i := range n {
			key := fmt.Sprint("f", i)
			s.Packages[0].Functions = append(s.Packages[0].Functions, model.Function{Key: key})
			s.Deployments = append(s.Deployments, model.Deployment{Key: key, PackageName: "shop", EnvOverrides: map[string]model.EnvOverride{"edge": {
				Config:    map[string]string{"PASSWORD": "x"},
				Functions: []model.FunctionOverride{{FunctionKey: "f7", Config: map[string]string{"TOKEN": "x"}}},
			}}})
		}
		return testing.AllocsPerRun(1, func() {
			if got := s.SuspectedCredentials(t.Context(), nil); len(got) != 2*n || got[0].Key != "PASSWORD" || got[1].Key != "TOKEN" {
				t.Errorf("got %v, want PASSWORD and TOKEN for each deployment", got)
			}
		})
	}
	if small, large := cost(20), cost(200); large > 20*small {
		t.Errorf("got %.0f allocations for 200 deployments, want about ten times the %.0f for 20", large, small)
	}
}
