package backup

import (
	"context"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// This file connects package changefeed to the destinations, and to the keeper of a deployment.

// readsAtOnce is how many reads of changes work at a time, for all deployments.
const readsAtOnce = 32

// fileEvery returns the time between two files of a feed. Like the reports of the sites, it follows the probes, so
// it is a minute by default, and less in a dev node.
func (a *Archive) fileEvery() time.Duration { return min(time.Minute, 20*a.ProbeEvery) }

// feedOf takes Subject.folder. The last destination is S3, if that is set. The archive must have a destination.
func (a *Archive) feedOf(folder string) changefeed.Feed {
	return a.feedAt(a.Destinations[len(a.Destinations)-1], folder)
}

func (a *Archive) feedAt(d Destination, folder string) changefeed.Feed {
	return changefeed.Feed{Place: feedPlace{a, d, path.Join("..", destination.ChangesFolder, folder)}, Folder: folder, Every: a.fileEvery()}
}

// collect runs the collector of a keeper until ctx ends.
func (k *keeper) collect(ctx context.Context) {
	archive := k.deps.Archive
	changefeed.Collect(ctx, changefeed.Deps{
		Key: k.key, Logger: archive.Logger, Every: archive.fileEvery(), Subject: k.feedSubject, Offline: k.deps.Offline, Written: k.deps.Written,
		Reading: k.reading, BackingUp: k.backingUp, LastBackups: k.takeLastBackups, Report: k.noteFeed,
		Decided: func(cluster string) { k.listAgain(k.key, cluster, 0) },
		Warn: func(ctx context.Context, reason, text string) {
			archive.tell(ctx, k.key, "", model.EventWarning, reason, text)
		},
		Describe: func(err error, cluster string) string { return withoutCluster(MessageOf(err), cluster) },
	})
}

func (k *keeper) feedSubject() *changefeed.Subject {
	s, archive := k.subject.Load(), k.deps.Archive
	if !s.EffectiveBackup().Changes || archive.Configured() != nil {
		return nil
	}
	return &changefeed.Subject{
		Feed: archive.feedOf(s.folder()), Clusters: s.scheduledClusters(), Units: s.Units, KeptFrom: s.firstKeptDay(), Backups: feedBackups{&k.deps, s},
		IsOptional: s.IsBackedUpByDefault(),
	}
}

func (k *keeper) noteFeed(status changefeed.Status) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.saved, k.behind = status.Saved, status.Behind
	if !maps.Equal(status.Decided, k.decided) {
		k.decided = status.Decided
		wait.Wake(k.wasTouched)
	}
}

// takeLastBackups returns the clusters that may have got a backup of the kind replaced or left.
func (k *keeper) takeLastBackups() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	defer clear(k.mayHaveLast)
	return slices.Collect(maps.Keys(k.mayHaveLast))
}

// feedBackups implements changefeed.Backups.
type feedBackups struct {
	deps    *Deps
	subject *Subject
}

func (b feedBackups) job(step *changefeed.Step) *siteJob {
	return &siteJob{b.deps.Archive, step, b.deps, b.subject}
}

func (b feedBackups) Ask(ctx context.Context, cluster string, read *objects.ChangeRead) error {
	return b.deps.Changes(ctx, &b.subject.Deployment, b.subject.Units, cluster, read)
}

func (b feedBackups) Begin(ctx context.Context, step *changefeed.Step) error {
	return b.job(step).begin(ctx)
}

func (b feedBackups) Tidy(ctx context.Context, step *changefeed.Step) error {
	return b.job(step).tidy(ctx)
}

func (b feedBackups) Expire(ctx context.Context) { b.deps.Archive.expireChanges(ctx, b.subject) }

func (b feedBackups) Compare(ctx context.Context, cluster string) {
	b.job(&changefeed.Step{Cluster: cluster}).warnOfDifference(ctx)
}
