package etcd

import (
	"errors"
	"fmt"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// readable maps a key prefix to a function that checks whether a value is valid for such a key.
var readable = map[string]func(key, name string, value []byte) error{
	storage.PackagePrefix: document(func(value []byte) (string, error) {
		p, err := model.ParsePackage(value)
		return p.Name, err
	}),
	storage.VersionPrefix: document(func(value []byte) (string, error) {
		p, err := model.ParsePackage(value)
		return storage.VersionID(p.Name, p.VersionName()), err
	}),
	storage.DeploymentPrefix: document(func(value []byte) (string, error) {
		d, err := model.ParseDeployment(value)
		return d.Key, err
	}),
	storage.RuntimeStatePrefix: document(func(value []byte) (string, error) {
		r, err := model.ParseRuntimeState(value)
		return r.Key, err
	}),
	storage.ClusterPrefix: document(func(value []byte) (string, error) {
		c, err := model.ParseCluster(value)
		return c.Name, err
	}),
	storage.ClusterHealthPrefix: func(_, _ string, value []byte) error {
		_, err := model.ParseClusterHealth(value)
		return err
	},
	storage.UnitPrefix: func(key, _ string, value []byte) error {
		u, err := model.ParseUnit(value)
		return errors.Join(err, itsKey(key, storage.UnitKey(u.DeploymentKey, u.Cluster, u.ID)))
	},
	storage.RevisionPrefix: func(key, _ string, value []byte) error {
		r, err := model.ParseRevision(value)
		return errors.Join(err, itsKey(key, storage.RevisionKey(r.DeploymentKey, r.Revision)))
	},
	storage.StoredEventPrefix: func(key, _ string, value []byte) error {
		e, err := model.ParseEvent(value)
		return errors.Join(err, itsKey(key, storage.StoredEventKey(e.Sequence)))
	},
}

// document returns the check that is common to all documents.
func document(parse func(value []byte) (string, error)) func(key, name string, value []byte) error {
	return func(_, name string, value []byte) error {
		own, err := parse(value)
		if err == nil && own != name {
			err = fmt.Errorf("it is named %q", own)
		}
		if err == nil {
			_, err = storage.ReadStamp(value)
		}
		if err == nil {
			system, _, _ := storage.SplitDocument(value)
			_, err = storage.ObservedMembers(system)
		}
		return err
	}
}

func itsKey(key string, want []byte) error {
	if key != string(want) {
		return fmt.Errorf("it belongs to the key %q", want)
	}
	return nil
}
