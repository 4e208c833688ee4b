package manifest

import (
	"strings"
	"testing"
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
