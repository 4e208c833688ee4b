package model

import (
	"strings"
	"testing"
)

func TestVolumeIsValidated(t *testing.T) {
	t.Parallel()
	for members, want := range map[string]string{
		`target_envs: [a], odgm: {volume: {size: 2Ti, storage_class: fast.ssd}}`: "",
		`target_envs: [a, b], odgm: {volume: {}}`:                                "needs a deployment in one cluster",
		`placement: {clusters: 2}, odgm: {volume: {}}`:                           "needs a deployment in one cluster",
		`odgm: {volume: {size: 10}}`:                                             "such as 10Gi",
		`odgm: {volume: {storage_class: Fast SSD}}`:                              "kubectl get storageclasses",
	} {
		_, _, err := DecodeDeployment([]byte("{key: d, package_name: p, class_key: C, "+members+"}"), YAML)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", members, err, want)
		}
	}
}
