package drift

import (
	"context"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// recognize looks at the orphans in proven, which are units that the CRM holds but that have no record. If an orphan's
// note (crm.Note, metadata in Kubernetes) names a deployment of this control plane, recognize passes the orphan to the
// dispatcher. The dispatcher records it as a unit of that deployment, even if the deployment is placed elsewhere, so
// that its objects are kept or moved. recognize returns the other orphans.
func (l *comparer) recognize(ctx context.Context, client crm.Client, proven []model.DeploymentRecord) (strangers []model.DeploymentRecord) {
	kubernetes := crm.AccessOf(client).Kubernetes
	if kubernetes == nil || len(proven) == 0 {
		return proven
	}
	fence := l.fence()
	notes, err := kubernetes.UnitNotes(ctx, crm.Origin{Term: fence}, "")
	if err != nil {
		l.deps.Logger.Warn("cannot find out which deployments own the unknown units", "cluster", l.name, "err", err)
		return proven
	}
	known := make(map[string]crm.Note, len(notes))
	for _, note := range notes {
		known[note.Unit] = note
	}
	for _, record := range proven {
		note, noted := known[unitID(record)]
		if !noted || l.orphans[unitID(record)].elsewhere != "" || !l.deployed(ctx, note.Deployment) {
			strangers = append(strangers, record)
			continue
		}
		l.deps.Logger.Info("taking over a unit that has no record", "cluster", l.name, "unit", note.Unit, "deployment", note.Deployment)
		l.deps.Sink.Found(l.name, note)
	}
	return strangers
}

// deployed reports whether a deployment with this key exists, and may have a unit in the cluster. At an untrusted site,
// only a deployment that refers to that site may have one.
func (l *comparer) deployed(ctx context.Context, key string) (exists bool) {
	ctx, cancel := context.WithTimeout(ctx, l.cfg.StoreTimeout)
	defer cancel()
	view, _ := l.deps.Inventory.Cluster(l.name)
	_, err := l.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(reader storage.Reader) error {
		document, err := reader.Get(storage.DeploymentKey(key))
		if exists = document != nil; exists && inventory.IsUntrustedSite(&view.Spec) {
			var d model.Deployment
			d, err = model.ParseDeployment(document)
			exists = inventory.RefersToCluster(&d, l.name, view.Spec.Environments)
		}
		return err
	})
	return err == nil && exists
}
