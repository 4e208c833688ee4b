package revisiontext

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

func revision(number uint64, image, printer string) model.Revision {
	return model.Revision{Revision: number, Deployment: model.Deployment{
		Functions:    []model.FunctionDeploymentSpec{{FunctionKey: "f", ProvisionConfig: &model.ProvisionConfig{ContainerImage: &image}}},
		EnvOverrides: map[string]model.EnvOverride{"shop": {Config: map[string]string{"PRINTER": printer}}},
	}}
}

func TestHistory(t *testing.T) {
	t.Parallel()
	revisions := []model.Revision{
		revision(1, "a.io/till:1", "p"), revision(2, "a.io/till:2", "q"), revision(3, "b.io/till:2", "q"),
		revision(4, "b.io/till:2", "q"), revision(5, "b.io/till@sha256:"+strings.Repeat("a1", 32), "q"),
	}
	revisions[0].GoodSince = new(time.Now())
	revisions[2].Class = &model.Class{Key: "K", Options: map[string]string{"a": "1"}} // release 0.9 stored none before
	revisions[3].Class = &model.Class{Key: "K", Options: map[string]string{"a": "2"}}
	rows, err := History(revisions, &model.RolloutStatus{Revision: 5, Phase: model.RolloutFailed, Reason: model.RolloutCheckFailed})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, row := range rows {
		got = append(got, fmt.Sprintf("%s | %s", row.Result, row.Cause))
	}
	want := []string{
		"complete | till:1",
		"unfinished | till:1 → till:2, env_overrides.shop.config.PRINTER",
		"unfinished | a.io/till:2 → b.io/till:2",
		"unfinished | class.options.a",
		"check failed | till:2 → till@sha256:a1a1a1a1a1a1",
	}
	if diff := cmp.Diff(got, want); diff != "" {
		t.Error(diff)
	}
}

func TestARollbackNamesOnlyWhatItChanges(t *testing.T) {
	t.Parallel()
	from, to := revision(2, "till:2", "new"), revision(1, "till:1", "old")
	from.Deployment.Backup = &model.BackupPolicy{Interval: "1h"}
	got, err := OfRollback(from, to)
	if diff := cmp.Diff(got, []string{"till:2 → till:1", `env_overrides.shop.config.PRINTER: "new" → "old"`}); diff != "" || err != nil {
		t.Error(diff, err)
	}
}

func TestImagesOfASite(t *testing.T) {
	t.Parallel()
	r := revision(1, "till:1", "p")
	r.Deployment.EnvOverrides["pilots"] = model.EnvOverride{ProvisionConfig: &model.ProvisionConfig{ContainerImage: new("till:beta")}}
	if got := Images(r, "shop", "pilots") + " " + Images(r, "other", "pilots"); got != "till:1 till:beta" {
		t.Errorf("got %q", got)
	}
}
