// Package publications delivers publications, which are named files of objects such as price lists, to the sites of a
// deployment, and keeps them there. Any node validates and stores a file ([State.Publish]), and the leader's
// [Distributor] delivers it. ../DESIGN.md has the steps.
//
// Guarantees: no delivery takes a volume back to an older version. A site counts as having a version only if its guard
// (a sidecar in the data grid's pod) has reported that version in the ledger, the list of delivered versions that is
// kept on the volume. A delivery deletes nothing.
//
// Goroutines: Distributor.Lead owns them, and waits for them before it returns.
package publications

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/objects/guarded"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// State is what the control plane knows of a deployment's publications and sites. Both the API and the leader use it,
// so the reason that a user sees for a delay is the reason that really blocks the delivery.
type State struct {
	key    string
	record storage.Publications
	// readStamp is the value of record.Stamp when the record was read. It detects concurrent changes.
	readStamp int64
	// restored identifies the last restore of the control plane from a backup (storage.Restored.ID).
	restored string
	// sites are sorted by their names.
	sites []*site
}

// site is a cluster in which the deployment has a unit.
type site struct {
	model.UnitStatus
	labels labels.Set
	// ledger lists the published versions on the site's volume. It is empty if the unit record may describe a different
	// volume than the one in use.
	ledger                 guarded.Ledger
	isOffline, isRestoring bool
	// stuckRestore is the message of a stuck restore that blocks the deliveries, or "".
	stuckRestore string
	// importEnd is when the lease of the last overwriting import at this site ends, in Unix milliseconds, or 0. See
	// imports.go.
	importEnd int64
}

// ReadState returns the publications of a deployment, with its site in the given cluster, or with all its sites if
// cluster is "". r must not be restricted to a project.
func ReadState(r storage.Reader, key, cluster string) (*State, error) {
	record, unread := storage.ReadPublications(r, key)
	restored, _, err := storage.ReadRestored(r)
	prefix := storage.UnitsOf(key)
	if cluster != "" {
		prefix = storage.UnitKey(key, cluster, "")
	}
	var units []model.UnitStatus
	err = cmp.Or(err, unread, storage.ScanPrefix(r, prefix, func(_, value []byte) (bool, error) {
		unit, err := model.ParseUnit(bytes.Clone(value))
		units = append(units, unit)
		return true, err
	}))
	s, serving := &State{key: key, record: record, readStamp: record.Stamp, restored: restored.ID}, grids.ServingUnits(units)
	for _, name := range slices.Sorted(maps.Keys(serving)) {
		at := &site{UnitStatus: serving[name], importEnd: record.Imports[name]}
		s.sites, err = append(s.sites, at), cmp.Or(err, at.read(r, key))
	}
	return s, err
}

// A restore of objects moves a site's data grid to another PersistentVolumeClaim. switchNotice is how long the unit
// record may still name the old claim after the restore has ended. If the record names a claim other than the restored
// one after that time, the site's machine was replaced.
const switchNotice = 5 * time.Minute

func (at *site) read(r storage.Reader, key string) error {
	var cluster struct {
		Labels labels.Set `json:"labels"`
	}
	var health model.ClusterHealth
	restore, err := storage.ReadObjectRestore(r, key, at.Cluster)
	requests, unread := storage.RecoveryRequestsAt(r, at.Cluster)
	err = cmp.Or(err, unread, decode(r, storage.ClusterKey(at.Cluster), &cluster), decode(r, storage.ClusterHealthKey(at.Cluster), &health))
	at.labels, at.isOffline = cluster.Labels, !plan.Reachable(health) || health.IsSilent()
	hasSwitched := !restore.SwitchedAt.IsZero() && (!restore.Step.HasEnded() || time.Since(restore.EndedAt) < switchNotice)
	isMoving := restore.Step == model.RestoreSwitching || hasSwitched && at.Volume != nil && at.LiveClaim() != restore.Claim
	// If a site's machine was replaced, the site gets no publication until its objects are recovered from a backup.
	// Without published data such as prices, the application can't create new data there that would conflict with the
	// recovery.
	isRequested := slices.Contains(requests, key) || restore.SiteReplaced != 0 && restore.Step == model.RestoreMending && !hasSwitched
	at.isRestoring = isMoving || isRequested || restore.Step == model.RestoreFilling
	if restore.Stuck && restore.MayBeCanceled() && at.isRestoring {
		at.stuckRestore = restore.Message
	}
	if !isMoving && at.Verification.State != model.Unverified {
		at.ledger = guarded.ParseLedger(at.Disk.Published)
	}
	return err
}

func decode(r storage.Reader, key []byte, into any) error {
	value, err := r.Get(key)
	if value == nil {
		return err
	}
	return json.Unmarshal(value, into)
}

func (at *site) matches(p *storage.Publication) bool {
	selector, err := labels.Parse(p.Selector)
	return err == nil && selector.Matches(at.labels)
}

// markID returns the id under which the site's volume records that it has version p. The id also depends on the
// volume's collections and partitions, because changing them makes the data grid use other folders, which lack the
// published objects. An overwriting import changes the id too.
func (at *site) markID(p *storage.Publication) string {
	v := cmp.Or(at.Volume, &model.UnitVolume{})
	text := fmt.Appendln(nil, p.Stamp, v.Path, v.Collections, v.Partitions)
	if at.importEnd != 0 {
		text = fmt.Append(text, at.importEnd)
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(text))
}

func (at *site) has(p *storage.Publication) bool {
	return at.ledger.EntryFor(p.Name).ID == at.markID(p)
}

// isAhead reports whether the site has a later version of the publication than p. That can happen after etcd, which
// holds the control plane's state, was restored from a snapshot.
func (at *site) isAhead(p *storage.Publication) bool {
	return at.ledger.EntryFor(p.Name).Stamp > p.Stamp
}

// wantedAt returns the publications that a site shall have.
func (s *State) wantedAt(at *site) (wanted []*storage.Publication) {
	for i := range s.record.All {
		if at.matches(&s.record.All[i]) {
			wanted = append(wanted, &s.record.All[i])
		}
	}
	return wanted
}

// find returns the publication with the given name, or nil.
func (s *State) find(name string) *storage.Publication {
	if i := slices.IndexFunc(s.record.All, func(p storage.Publication) bool { return p.Name == name }); i >= 0 {
		return &s.record.All[i]
	}
	return nil
}

// StampOf identifies the present version of a publication. It is 0 if there is none.
func (s *State) StampOf(name string) int64 {
	if present := s.find(name); present != nil {
		return present.Stamp
	}
	return 0
}

func (s *State) isSuspended(p *storage.Publication) bool { return p.Restored != s.restored }

func shareIDs(a, b *storage.Publication) bool {
	return slices.Contains(a.Shares, b.Stamp) || slices.Contains(b.Shares, a.Stamp)
}

// overlappingAt returns the name of another publication that would write some of the same objects at a site, or "".
func (s *State) overlappingAt(p *storage.Publication, at *site) string {
	for i := range s.record.All {
		other := &s.record.All[i]
		if shareIDs(p, other) && at.matches(p) && at.matches(other) {
			return other.Name
		}
	}
	return ""
}

// cause returns why a site lacks publication p, although p's selector matches the site. DeliveryUnderway means that
// nothing blocks the delivery.
func (s *State) cause(p *storage.Publication, at *site) (_ model.DeliveryReason, message string) {
	switch rival := s.overlappingAt(p, at); {
	case at.isOffline:
		return model.DeliveryOffline, "the site is offline"
	case s.isSuspended(p) || at.isAhead(p):
		return model.DeliverySuspended, "the control plane was restored, so this version may be old; publish the newest file again"
	case rival != "":
		return model.DeliveryOverlaps, "the site also matches publication " + rival + ", which has some of the same ids; change its labels, or one of the publications"
	case at.isRestoring:
		return model.DeliveryRestoring, "the delivery waits for a restore of the site's objects"
	case time.Now().UnixMilli() <= at.importEnd:
		return model.DeliveryRestoring, "an import has overwritten objects, and the delivery follows within half a minute of its end"
	case at.Fullness() != "":
		return model.DeliveryVolumeFull, at.FullnessText()
	case at.Disk.ServesObjects: // the data grid may run although a function does not
		return model.DeliveryUnderway, "the delivery is under way, or waits for its turn"
	case at.Phase != model.UnitRunning || at.Disk.Reason == model.ReasonGuardSilent:
		return model.DeliveryNotRunning, "the data grid or its guard does not run; see oprc-pm describe cluster " + at.Cluster
	}
	return model.DeliveryNoGuard, fmt.Sprintf("the data grid has no guard that takes deliveries; give the site an up-to-date agent "+
		"(oprc-pm clusters upgrade, or clusters join), and run oprc-pm rollout restart %s --cluster %s", s.key, at.Cluster)
}

// List returns the status of a deployment's publications at one site, or at all sites if cluster is "". r must not be
// restricted to a project.
func List(r storage.Reader, key, cluster string) (all []model.PublicationStatus, _ error) {
	if record, err := storage.ReadPublications(r, key); len(record.All) == 0 {
		return nil, err // most deployments have none, and may have a thousand sites
	}
	s, err := ReadState(r, key, cluster)
	var unmatched []string
	for _, at := range s.sites {
		if !slices.ContainsFunc(s.wantedAt(at), func(p *storage.Publication) bool { return p.Selector != "" }) {
			unmatched = append(unmatched, at.Cluster)
		}
	}
	for i := range s.record.All {
		if all = append(all, s.status(&s.record.All[i], nil)); all[i].Selector != "" {
			all[i].Unmatched = unmatched
		}
	}
	return all, err
}

// status returns the delivery status of p across the sites. If f, the publication's file, is not nil, the status also
// lists the ids of the objects that sites have skipped.
func (s *State) status(p *storage.Publication, f *file) model.PublicationStatus {
	status := model.PublicationStatus{Publication: p.Publication, Suspended: s.isSuspended(p)}
	for _, at := range s.sites {
		if !at.matches(p) {
			continue
		}
		status.Sites++
		if mark := at.ledger.EntryFor(p.Name); !at.has(p) {
			status.Lacking = append(status.Lacking, s.lack(p, at))
		} else if mark.Skipped > 0 {
			status.Skipping = append(status.Skipping, model.SkippingSite{Cluster: at.Cluster, Objects: mark.Skipped, IDs: f.idsAt(mark.SkippedIndexes)})
		}
	}
	return status
}

func (s *State) lack(p *storage.Publication, at *site) model.LackingSite {
	lack := model.LackingSite{Cluster: at.Cluster}
	had := at.ledger.EntryFor(p.Name)
	if had.Version < p.Version && had.ID == at.markID(&storage.Publication{Stamp: had.Stamp}) { // a publication that was removed has counted by itself
		lack.Version = had.Version
	}
	lack.Reason, lack.Message = s.cause(p, at)
	if trouble := at.Delivery; trouble.Publication == p.Name {
		if lack.Stuck = trouble.Stuck; lack.Reason == model.DeliveryUnderway && trouble.Failed {
			lack.Reason, lack.Message = model.DeliveryFailed, trouble.Message
		}
	}
	return lack
}

// WantedAt returns the names of the publications that a cluster shall have, and the number of their objects.
func WantedAt(r storage.Reader, key, cluster string) (names []string, objects int, _ error) {
	s, err := ReadState(r, key, cluster)
	if err != nil || len(s.sites) != 1 {
		return nil, 0, err
	}
	for _, p := range s.wantedAt(s.sites[0]) {
		names, objects = append(names, p.Name), objects+p.Objects
	}
	return names, objects, nil
}
