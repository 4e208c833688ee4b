package plans

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Write describes the packages and deployments that a request stores, as the input of a Review.
type Write struct {
	Set manifest.Set
	// Functions finds mistakes in the use of functions. All documents of Set must have been added to it.
	Functions *manifest.FunctionChecker
	// Unchanged holds the KIND/NAME of each document that is known to equal its stored version. Such a document adds no
	// new mistake.
	Unchanged map[string]bool
	// Leaving has the keys of the deployments that this write deletes, or that the client has announced it will delete
	// afterwards.
	Leaving map[string]bool
}

// Review finds the likely mistakes that a Write adds to the stored state. A mistake that is already stored gives only a
// warning, so that it does not block an urgent fix.
type Review struct {
	write    Write
	written  map[string]*model.Deployment
	findings []Finding
	// unpinned covers the deployments that a rollback has pinned to an earlier revision, and whose pin this write
	// removes. It maps each key to that revision. A deployment that gets another version is in it too, perhaps with 0.
	unpinned map[string]uint64
	// arriving lists the deployments that the write may bring to a new cluster, or give a new collection.
	arriving []arrival
	// copied are the keys of the new deployments that ask for several clusters.
	copied []string
	// counted lists the deployments whose placement.clusters asks for more than one cluster.
	counted []countedDeployment
}

// Finding is a likely mistake in a write, with the warning to show if the write is not refused for it.
type Finding struct {
	model.Mistake
	// Warning is the warning to show. Its message is empty if the request's handler already warns about the mistake in
	// another way.
	Warning model.Problem
	// IsStored means that the stored documents already have the mistake.
	IsStored bool
	// HarmsOtherProject means that the mistake harms a project other than that of the written deployment, for example
	// by serving the same collection.
	HarmsOtherProject bool
}

type countedDeployment struct {
	*model.Deployment
	isStored bool
}

func (v *Review) add(kind, subject string, p model.Problem, advice string, isStored bool) *Finding {
	mistake := model.Mistake{Kind: kind, Subject: subject, Message: p.String() + advice}
	v.findings = append(v.findings, Finding{Mistake: mistake, Warning: p, IsStored: isStored})
	return &v.findings[len(v.findings)-1]
}

// NewReview starts the review of a write. It reads what it needs from the state before the write.
func NewReview(before storage.Reader, w Write) (*Review, error) {
	v := &Review{write: w, written: make(map[string]*model.Deployment, len(w.Set.Deployments)), unpinned: map[string]uint64{}}
	ctx, stored := context.Background(), web.StoredDocuments{Reader: before}
	for _, m := range w.Functions.NewMistakes(ctx, stored) {
		v.findings = append(v.findings, Finding{Mistake: m})
	}
	for _, p := range w.Set.SuspectedCredentials(ctx, stored) {
		v.add(manifest.MistakePassword, p.Key, p.Problem(), "", p.IsStored)
	}
	for i := range w.Set.Deployments {
		if err := v.readDeployment(before, &w.Set.Deployments[i]); err != nil {
			return nil, err
		}
	}
	skip := func(key string) bool { return v.written[key] != nil || w.Leaving[key] }
	lost := func(key string, p model.Problem) { v.add(manifest.MistakeCheck, key, p, "", false) }
	for i := range w.Set.Packages {
		pkg := &w.Set.Packages[i]
		if w.Unchanged["package/"+pkg.Name] {
			continue
		}
		if err := brokenChecks(before, pkg, skip, lost); err != nil {
			return nil, err
		}
	}
	return v, nil
}

func (v *Review) readDeployment(r storage.Reader, d *model.Deployment) (err error) {
	v.written[d.Key] = d
	before, isUnchanged := *d, v.write.Unchanged["deployment/"+d.Key]
	if !isUnchanged {
		if before, _, err = web.ReadDeployment(r, d.Key); err != nil {
			return err
		}
	}
	if asked := askedClusters(d); asked > 1 {
		v.counted = append(v.counted, countedDeployment{d, asked <= askedClusters(&before)})
	}
	if before.Key == "" && d.SeveralClusters() {
		v.copied = append(v.copied, d.Key)
	}
	isRepinned := before.Key != "" && d.Pin() != "" && d.Pin() != before.Pin()
	if d.PinnedTo() == 0 && (before.PinnedTo() != 0 || isRepinned) {
		v.unpinned[d.Key] = before.PinnedTo()
	}
	if !isUnchanged && mayArrive(&before, d) {
		v.arriving = append(v.arriving, newArrival(&before, d))
	}
	return nil
}

func askedClusters(d *model.Deployment) int {
	if d.Placement == nil || d.Placement.Clusters == nil {
		return 0
	}
	return int(*d.Placement.Clusters)
}

// Finish completes the review, and returns all findings. index is the log index of the view that NewReview read. after
// returns a written deployment as it would be stored, or the zero value if the write will fail. Finish calls it only
// for the few deployments that need a plan.
func (v *Review) Finish(rq web.Request, index uint64, after func(key string) (Subject, error)) ([]Finding, error) {
	if rq.Node.PlanInput == nil || len(v.counted)+len(v.unpinned)+len(v.arriving) == 0 {
		return v.findings, nil
	}
	if err := rq.WaitForClusterView(index); err != nil {
		return nil, err
	}
	v.findCutPlacements(rq.Node)
	err := v.findRereleases(rq, after)
	if v.mayReachPlatform(rq.Node) {
		err = errors.Join(err, v.findPersistentCopies(after), v.findCollectionClashes(rq, index, after))
	}
	return v.findings, err
}

// runsPlatform reports whether a cluster runs the platform's own CRM, which is the only CRM that speaks gRPC.
func runsPlatform(c *model.Cluster) bool { return c.Protocol == model.ProtocolGRPC }

// mayReachPlatform reports whether the write may bring a deployment to the platform's own CRM, in a cluster that is
// registered or that the write registers. Other CRMs decide for themselves where to keep objects.
func (v *Review) mayReachPlatform(node *web.Node) bool {
	registers := func(c model.Cluster) bool { return runsPlatform(&c) }
	return len(v.arriving) > 0 && (slices.ContainsFunc(v.write.Set.Clusters, registers) || anyCluster(node, runsPlatform))
}

// findPersistentCopies finds the new deployments of persistent classes that would keep their objects in memory, because
// they ask for several clusters.
func (v *Review) findPersistentCopies(after func(key string) (Subject, error)) error {
	for _, key := range v.copied {
		s, err := after(key)
		if err != nil {
			return err
		}
		if class, _ := s.Deployment.ClassIn(&s.pkg); class.IsPersistent() {
			text := "class " + class.Key + " is persistent, but a volume needs a deployment in one cluster, so its objects would be in memory"
			v.add(manifest.MistakeMemory, s.Deployment.Key, model.Problem{Path: "deployment/" + s.Deployment.Key, Message: text},
				"; name one cluster, use placement.everywhere, or set state_spec.persistent: false", false).Warning = model.Problem{}
		}
	}
	return nil
}

func (v *Review) findCutPlacements(node *web.Node) {
	if len(v.counted) == 0 {
		return
	}
	limit := node.PlanInput(*v.counted[0].Deployment, model.Package{}).Policy.MaxClusters
	for _, d := range v.counted {
		if asked := askedClusters(d.Deployment); limit > 0 && asked > limit {
			text := fmt.Sprintf("placement.clusters is %d, but crm.planning.max_clusters limits it to %d", asked, limit)
			v.add(manifest.MistakeClusters, d.Key, model.Problem{Path: "deployment/" + d.Key, Message: text},
				"; lower it, raise that setting, or use placement.everywhere", d.isStored)
		}
	}
}

// findRereleases finds deployments for which the write would roll out a bad version again after a rollback. That
// happens if the files still have the bad version, and a CI pipeline applies all files whenever one of them changes.
func (v *Review) findRereleases(rq web.Request, after func(key string) (Subject, error)) error {
	var groups []string
	for i := range v.write.Set.Deployments {
		d := &v.write.Set.Deployments[i]
		group := d.PackageName + "/" + d.Group()
		if _, isUnpinned := v.unpinned[d.Key]; !isUnpinned || d.Group() != "" && slices.Contains(groups, group) {
			continue
		}
		s, err := after(d.Key)
		if err != nil {
			return err
		}
		revision, err := rereleasedRevision(rq, s, v.unpinned[d.Key])
		if err != nil {
			return err
		}
		if revision == 0 {
			continue
		}
		text := fmt.Sprintf("revision %d was rolled back, and these files release its version again", revision)
		if d.Group() != "" {
			groups = append(groups, group)
			text = fmt.Sprintf("revision %d of group %s was rolled back, and these files release all of its changes again", revision, d.Group())
		}
		v.add(manifest.MistakeRolledBack, d.Key, model.Problem{Path: "deployment/" + d.Key, Message: text}, "; revert or fix that version", false)
	}
	return nil
}

// rereleasedRevision returns the rolled-back revision whose content the write would release again, or 0. pinned is the
// revision to which the rollback had pinned the deployment.
func rereleasedRevision(rq web.Request, s Subject, pinned uint64) (uint64, error) {
	if s.Deployment.Key == "" {
		return 0, nil
	}
	answer, err := Make(rq, s, false)
	if err != nil {
		return 0, err
	}
	return s.RolledBackRevision(rq.Node, answer, pinned), nil
}

// RolledBackRevision is rereleasedRevision for a deployment whose plan is known.
func (s *Subject) RolledBackRevision(node *web.Node, answer Answer, pinned uint64) uint64 {
	if answer.Undone != 0 || s.NewestRevision == nil || s.NewestRevision.IsReturn() || s.Deployment.Group() != "" {
		return answer.Undone
	}
	// The leader has not processed the rollback yet, so the newest revision is still the one that the rollback undoes.
	drafted, good := s.draft(node, false), s.history.Find(pinned)
	isPlanned := func(r *model.Revision) bool { return r.IsPlannedAs(drafted.made.Template, drafted.made.ClassSpec) }
	if drafted.err == nil && good != nil && isPlanned(s.NewestRevision) && !isPlanned(good) {
		return s.NewestRevision.Revision
	}
	return 0
}

// Functions returns the functions that the deployment runs, without its overrides for single environments.
func (s *Subject) Functions() []model.FunctionDeploymentSpec {
	if len(s.Deployment.Functions) > 0 {
		return s.Deployment.Functions
	}
	return s.pkg.FunctionsOf(s.Deployment.ClassKey)
}
