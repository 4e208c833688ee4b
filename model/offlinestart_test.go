package model_test

import (
	"testing"

	"github.com/oprc/oprc-pm/model"
)

func TestMeansLatest(t *testing.T) {
	t.Parallel()
	for image, want := range map[string]bool{
		"app": true, "app:latest": true, "registry:5000/app": true, "app:latest@sha256:ab": true,
		"app:1": false, "registry:5000/app:1": false, "app@sha256:ab": false, "latest:1": false, "app:latest-1": false,
	} {
		if got := model.MeansLatest(image); got != want {
			t.Errorf("%s: got %v, want %v", image, got, want)
		}
	}
}
