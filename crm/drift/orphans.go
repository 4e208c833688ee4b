package drift

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// orphan is a unit that a CRM holds but that is not recorded for its cluster.
type orphan struct {
	// since is when the orphan was first seen, and timesSeen is the number of consecutive checks that have seen it.
	since     time.Time
	timesSeen int
	// told means that an event has reported the orphan. woken means that the deployments that may want to adopt it were
	// queued.
	told, woken bool
	// elsewhere is the other cluster for which the unit is recorded, if any. Both cluster names then lead to the same
	// CRM, so the unit is in use, and not really an orphan.
	elsewhere string
}

// checksToConfirm is how many consecutive checks must agree before anything is done.
const checksToConfirm = 2

// A cluster's orphans are not removed if there are more than fewOrphans, and they make up more than a quarter
// (1/orphansShare) of the cluster's recorded units and orphans. It is then more likely that our records are wrong, for
// example after an old backup of the control plane or of the cluster was restored.
const (
	fewOrphans   = 5
	orphansShare = 4
)

// handleOrphans handles the listed units that are not recorded for this cluster; recorded is the number of recorded
// units. It reports whether one of the unrecorded units needs another check. Foreign units, whose ids do not have our
// format, are only reported: they may belong to the legacy package manager that oprc-pm replaces, or to another client
// of the CRM.
func (l *comparer) handleOrphans(ctx context.Context, client crm.Client, unknown, foreign []model.DeploymentRecord, recorded int) (unproven bool) {
	defer l.showOrphans()
	all := slices.Concat(unknown, foreign)
	seen := l.noteOrphans(all)
	unproven = len(seen) < len(all)
	proven, strange := []model.DeploymentRecord{}, []model.DeploymentRecord{}
	for _, record := range seen {
		if hasOurIDFormat(unitID(record)) {
			proven = append(proven, record)
		} else {
			strange = append(strange, record)
		}
	}
	if l.cfg.OrphanPolicy == OrphanAdopt {
		count := len(proven)
		proven = l.recognize(ctx, client, proven)
		unproven = unproven || len(proven) < count
		var settled []model.DeploymentRecord
		for _, record := range proven {
			if l.offer(ctx, record) {
				unproven = true
				continue
			}
			settled = append(settled, record)
		}
		proven = settled
	}
	l.reportOrphans(ctx, slices.Concat(proven, strange))
	if l.cfg.OrphanPolicy == OrphanRemove {
		unproven = l.clean(ctx, client, proven, recorded) || unproven
	}
	return unproven
}

// noteOrphans counts how many checks in a row have listed each unknown unit, and returns the units that are now
// confirmed as orphans.
func (l *comparer) noteOrphans(unknown []model.DeploymentRecord) (proven []model.DeploymentRecord) {
	present := map[string]bool{}
	for _, record := range unknown {
		id := unitID(record)
		present[id] = true
		o := l.orphans[id]
		if o == nil {
			o = &orphan{since: l.clock()}
			l.orphans[id] = o
		}
		o.timesSeen++
		o.elsewhere = ""
		for _, ref := range l.deps.Inventory.FindUnit(id) {
			if ref.Unit == id && ref.Cluster != l.name {
				o.elsewhere = ref.Cluster
			}
		}
		if o.timesSeen >= checksToConfirm {
			proven = append(proven, record)
		}
	}
	maps.DeleteFunc(l.orphans, func(id string, _ *orphan) bool { return !present[id] })
	return proven
}

// offer queues the deployments that may want to adopt an orphan, and reports whether it did. It does so only once for
// each orphan, and never for a unit that is recorded for another cluster.
func (l *comparer) offer(ctx context.Context, record model.DeploymentRecord) bool {
	o := l.orphans[unitID(record)]
	if o.woken || o.elsewhere != "" {
		return false
	}
	o.woken = true
	l.wakeClass(ctx, record)
	return true
}

// clean removes the orphans whose grace period is over, but only those that this control plane is known to have created
// since its state was last restored. The id alone does not prove that, because another control plane that uses the same
// CRM creates ids of the same form. clean reports whether more orphans are waiting to be removed.
func (l *comparer) clean(ctx context.Context, client crm.Client, proven []model.DeploymentRecord, recorded int) (others bool) {
	orphans := slices.DeleteFunc(slices.Clone(proven), func(record model.DeploymentRecord) bool {
		return l.orphans[unitID(record)].elsewhere != ""
	})
	if count := len(orphans); count > fewOrphans && count*orphansShare > count+recorded {
		l.reportTooManyOrphans(ctx, count, count+recorded)
		return false
	}
	l.kept = false
	if len(orphans) == 0 {
		return false
	}
	restored, err := l.lastRestore(ctx)
	if err != nil {
		return true
	}
	for _, record := range orphans {
		if !l.deps.Inventory.Recorded(unitID(record), restored.Index) {
			continue
		}
		if l.clock().Sub(l.orphans[unitID(record)].since) < l.cfg.OrphanGrace {
			others = true
			continue
		}
		l.remove(ctx, client, record)
	}
	return others
}

// lastRestore returns the newest restore of the control plane's state. A restore drops the records of units that were
// created after the backup. Those units must not be removed as orphans: no user chose to delete them, and they may be
// the only units that serve a class.
func (l *comparer) lastRestore(ctx context.Context) (restored storage.Restored, err error) {
	ctx, cancel := context.WithTimeout(ctx, l.cfg.StoreTimeout)
	defer cancel()
	_, err = l.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(reader storage.Reader) (err error) {
		restored, _, err = storage.ReadRestored(reader)
		return err
	})
	return restored, err
}

// remove deletes an orphan from its cluster, unless the orphan has been recorded in the meantime. It can also be
// recorded during the delete call: a unit's id is derived from what it runs, so a deployment may start to want exactly
// this unit. The dispatcher is then told that the unit is lost, and deploys it again.
func (l *comparer) remove(ctx context.Context, client crm.Client, record model.DeploymentRecord) {
	unit := unitID(record)
	if recorded, err := l.recorded(ctx, storage.Linearizable, record); err != nil || len(recorded) > 0 {
		return // a former leader must not remove what the next leader created
	}
	fence, began := l.fence(), time.Now()
	err := client.Delete(ctx, crm.Origin{Term: fence, IdempotencyKey: "orphan/" + unit + "/" + strconv.FormatUint(fence, 10)}, crmID(record))
	l.deps.OnCallResult(l.name, began, fence, true, err)
	log := l.deps.Logger.With("cluster", l.name, "unit", unit)
	if err != nil {
		log.Warn("orphan was not removed", "err", err)
	} else {
		log.Info("orphan was removed")
		l.counters.removed.Inc()
		delete(l.orphans, unit)
		l.write(ctx, l.event(model.EventNormal, ReasonOrphanRemoved, unit,
			"unit %s of class %s was removed: nobody had recorded it", unit, record.ClassKey))
	}
	recorded, err := l.recorded(ctx, storage.Stale, record)
	if err != nil {
		return // the next check will find out
	}
	for _, ref := range recorded {
		if accepted(ref) {
			log.Warn("orphan was recorded as a unit while it was being removed", "deployment", ref.Deployment)
			l.deps.Sink.Lost(l.name, ref)
		}
	}
}

// recorded returns the control plane's records of a CRM's unit in this cluster. With how set to storage.Stale they
// include everything committed on this node, and with storage.Linearizable everything committed on any node.
func (l *comparer) recorded(ctx context.Context, how storage.Consistency, record model.DeploymentRecord) ([]inventory.UnitRef, error) {
	if err := l.catchUp(ctx, how); err != nil {
		return nil, err
	}
	var refs []inventory.UnitRef
	for _, id := range []string{unitID(record), crmID(record)} {
		for _, ref := range l.deps.Inventory.FindUnit(id) {
			if ref.Cluster == l.name && !slices.Contains(refs, ref) {
				refs = append(refs, ref)
			}
		}
	}
	return refs, nil
}

// maxWoken limits how many deployments are queued for one orphan.
const maxWoken = 1000

// wakeClass queues the deployments of an orphan's package. A deployment that wants the unit records
// it, requests it from the CRM, and learns that it already exists.
func (l *comparer) wakeClass(ctx context.Context, record model.DeploymentRecord) {
	ctx, cancel := context.WithTimeout(ctx, l.cfg.StoreTimeout)
	defer cancel()
	var keys []string
	_, err := l.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(reader storage.Reader) error {
		return storage.ByPackage.Scan(reader, record.PackageName, "", func(name string) (bool, error) {
			keys = append(keys, name)
			return len(keys) < maxWoken, nil
		})
	})
	if err != nil {
		l.deps.Logger.Warn("deployments of a package cannot be read", "package", record.PackageName, "err", err)
	}
	for _, key := range keys {
		l.deps.Sink.QueueReconcile(key)
	}
}
