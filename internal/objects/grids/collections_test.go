package grids

import (
	"fmt"
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

func TestStoredCollections(t *testing.T) {
	t.Parallel()
	for _, class := range []string{"Cart", `C"art`, "Wägen"} {
		for _, names := range [][]string{nil, {"a"}, {"a", "]b", ",", "<é>"}, {"a", `b","c`}, {`a\`, "b"}} {
			d := model.Deployment{
				Key: `"package_name":"x`, PackageName: "shop", ClassKey: class, ODGM: &model.ODGMDataSpec{Collections: names},
				EnvTemplates: map[string]string{"collections": `{"collections":["x"]}`},
			}
			user, err := model.EncodeDeployment(d)
			if err != nil {
				t.Fatal(err)
			}
			got, err := StoredCollections(fmt.Appendf(nil, "{\"generation\":1,\n%s}", user))
			if err != nil || !slices.Equal(got, d.Collections()) {
				t.Errorf("got %q, %v from %s", got, err, user)
			}
		}
	}
}
