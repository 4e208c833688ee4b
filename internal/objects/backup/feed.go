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

// This file connects package changefeed, which stores the objects that change between backups in a "change feed", to
// the backup destinations and to the keeper (the goroutine that schedules one deployment's backups).

// readsAtOnce is how many reads of a site's changed objects may run at a time, across all deployments.
const readsAtOnce = 32

// fileEvery returns the time between two files of a change feed. Like the interval of the sites' reports, it is derived
// from the health check interval. It is a minute by default, and shorter on a dev node.
func (a *Archive) fileEvery() time.Duration { return min(time.Minute, 20*a.HealthCheckInterval) }

// feedOf returns the change feed of a deployment; folder is the result of Subject.folder. The feed is at the last
// destination, which is S3 if S3 is configured. The archive must have a destination.
func (a *Archive) feedOf(folder string) changefeed.Feed {
	return a.feedAt(a.Destinations[len(a.Destinations)-1], folder)
}

func (a *Archive) feedAt(d Destination, folder string) changefeed.Feed {
	return changefeed.Feed{Storage: feedPlace{a, d, path.Join("..", destination.ChangesFolder, folder)}, Folder: folder, FileInterval: a.fileEvery()}
}

// collect collects the changes of the keeper's deployment until ctx ends.
func (k *keeper) collect(ctx context.Context) {
	archive := k.deps.Archive
	changefeed.Collect(ctx, changefeed.Deps{
		Key: k.key, Logger: archive.Logger, FileInterval: archive.fileEvery(), Subject: k.feedSubject, IsOffline: k.deps.IsOffline, WriteMarker: k.deps.WriteMarker,
		ReadSemaphore: k.reading, BackupSemaphore: k.backingUp, ClustersWithFinalBackup: k.takeLastBackups, ReportStatus: k.noteFeed, LastReads: k.lastReads,
		OnLossCheckDone: func(cluster string) { k.listAgain(k.key, cluster, 0) },
		Warn: func(ctx context.Context, reason, text string) {
			archive.recordEvent(ctx, k.key, "", model.EventWarning, reason, text)
		},
		DescribeError: func(err error, cluster string) string { return withoutCluster(ViewerMessage(err), cluster) },
	})
}

func (k *keeper) feedSubject() *changefeed.Subject {
	s, archive := k.subject.Load(), k.deps.Archive
	if !s.EffectiveBackup().Changes || archive.CheckConfigured() != nil {
		return nil
	}
	return &changefeed.Subject{
		Feed: archive.feedOf(s.folder()), Clusters: s.scheduledClusters(), Units: s.Units, KeptFrom: s.firstKeptDay(), Backups: feedBackups{&k.deps, s},
		IsOptional: s.IsBackedUpByDefault(), LeaderAhead: changefeed.LeaderAhead(k.deps.SiteClocks()),
	}
}

func (k *keeper) noteFeed(status changefeed.Status) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.saved, k.behind = status.SavedUntil, status.LagReasons
	if !maps.Equal(status.LossCheckedVolumes, k.decided) {
		k.decided = status.LossCheckedVolumes
		wait.Wake(k.wasTouched)
	}
}

// takeLastBackups returns the clusters that, since the previous call, may have got the last backup of a volume: a
// backup of the objects that a restore replaced, or a backup before the unit left.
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

func (b feedBackups) ReadChanges(ctx context.Context, cluster string, read *objects.ChangeRead) error {
	return b.deps.ReadChanges(ctx, &b.subject.Deployment, b.subject.Units, cluster, read)
}

func (b feedBackups) BeginEpoch(ctx context.Context, step *changefeed.Step) error {
	return b.job(step).begin(ctx)
}

func (b feedBackups) FinalizeEpochs(ctx context.Context, step *changefeed.Step) error {
	return b.job(step).finalizeEpochs(ctx)
}

func (b feedBackups) Expire(ctx context.Context) { b.deps.Archive.expireChanges(ctx, b.subject) }

func (b feedBackups) Compare(ctx context.Context, cluster string) {
	b.job(&changefeed.Step{Cluster: cluster}).warnOfDifference(ctx)
}
