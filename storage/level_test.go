package storage_test

import (
	"errors"
	"testing"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func TestIsOutdatedAgent(t *testing.T) {
	t.Parallel()
	for version, want := range map[string]bool{
		"0.9.0": true, "0.13.2": true, "v0.13.0": true, "0.13.0-dev+9523b213": true,
		"0.14.0-dev+f31d35e4": false, "0.14.1": false, "1.0.0": false, "1.2.0": false, "dev": false, "v0.0.0-20270105-abc": false, "": false,
	} {
		if got := storage.IsOutdatedAgent(version, nil); got != want {
			t.Errorf("%q: got %t, want %t", version, got, want)
		}
	}
	if storage.IsOutdatedAgent("0.13.0", func() error { return errors.New("n3 runs 0.14") }) {
		t.Error("an agent is outdated while a node of the previous release may lead")
	}
}

func TestCheckLevel(t *testing.T) {
	t.Parallel()
	put := func(d model.Deployment) storage.Command {
		d.Key = "d"
		command, err := storage.NewPutDeployment(d, storage.Upsert, 0)
		if err != nil {
			t.Fatal(err)
		}
		return command
	}
	optsOut := put(model.Deployment{Backup: &model.BackupPolicy{Enabled: new(false)}})
	for name, test := range map[string]struct {
		storage.Request
		isRefused bool
	}{
		"plain":                {storage.Request{Command: put(model.Deployment{Backup: &model.BackupPolicy{Changes: true}})}, false},
		"a new field":          {storage.Request{Command: optsOut}, true},
		"among several":        {storage.Request{Command: storage.Together{Commands: []storage.Command{put(model.Deployment{}), optsOut}}}, true},
		"a leader's rollback":  {storage.Request{Command: optsOut, LeaderTerm: 2}, false},
		"a backup of format 8": {storage.Request{Command: storage.CommitRestore{Format: storage.PublicationsFormat}}, false},
		"a backup of format 9": {storage.Request{Command: storage.CommitRestore{Format: storage.DefaultsFormat}}, true},
	} {
		err := storage.CheckLevel(test.Request, func() error { return errors.New("n3 runs 0.14") })
		if (err != nil) != test.isRefused {
			t.Errorf("%s: got %v, want a refusal: %t", name, err, test.isRefused)
		}
	}
}
