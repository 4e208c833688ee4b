package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

func noLeader() http.RoundTripper { return nil }

// leaderAt is the way from a follower to a leader.
type leaderAt struct{ http.Handler }

func (l leaderAt) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	l.ServeHTTP(w, r)
	return w.Result(), nil
}

func (c *chain) followerOf(leader http.Handler) *Merger {
	return NewMerger(c.Archive, func() http.RoundTripper { return leaderAt{leader} })
}

// backupFiles returns the names of all files of backups.
func (c *chain) backupFiles() (names []string) {
	c.must(filepath.WalkDir(filepath.Join(c.Destinations[0].Directory, rootFolder), func(name string, _ fs.DirEntry, err error) error {
		names = append(names, name)
		return err
	}))
	return names
}

// Fault: A merge takes 100 seconds, its caller can wait only ten seconds at a time, and each request reaches another node.
// Expected: One merge serves all those requests. A merge that nobody asks for again ends.
func TestALongMergeOutlivesItsRequests(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sellFor(5)
		c.pass(3 * time.Minute)
		c.depose()
		c.leaders.Wait()
		base, walks := c.list("s0")[0], make(chan bool, 20)
		c.set(func() {
			c.fault = func(ctx context.Context, call, name string) error {
				if call == "walk" && strings.Contains(name, "changes") {
					walks <- wait.For(ctx, 100*time.Second)
				}
				return ctx.Err()
			}
		})
		leader := NewMerger(c.Archive, noLeader)
		ask := func() (Backup, error) {
			return c.followerOf(leader).Merge(c.Context(), base, MergeRequest{}, 10*time.Second)
		}
		if _, err := ask(); model.ReasonOf(err) != model.ReasonMergeRuns || <-walks {
			c.Fatalf("got %v, want a merge that runs, and ends early", err)
		}
		b, err := ask()
		for i := 0; i < 10 && model.ReasonOf(err) == model.ReasonMergeRuns; i++ {
			b, err = ask()
		}
		if err != nil || !b.Merged || len(b.destinations) != 1 || len(walks) != 1 {
			c.Errorf("got %+v (%v) after %d listings, want one merge", b, err, len(walks))
		}
	})
}

// Fault: The leader runs the previous release, which knows no merges for others.
// Expected: The follower merges by itself.
func TestAFollowerMergesIfTheLeaderCannot(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sellFor(5)
		c.pass(3 * time.Minute)
		if b, err := c.followerOf(http.NotFoundHandler()).Merge(c.Context(), c.list("s0")[0], MergeRequest{}, 0); err != nil || !b.Merged {
			c.Errorf("got %+v (%v), want a merged backup", b, err)
		}
	})
}

// Fault: After the preview of a merge, the site sells on, and in half of the cases the leader changes.
// Expected: The preview stores nothing. Its id gives exactly the backup that it has described, and no other id does.
func TestAPreviewAgreesWithItsMerge(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			inChain(t, seed, 3, "24h", func(c *chain) { confirmPreview(c, seed%2 == 1) })
		})
	}
}

func confirmPreview(c *chain, leaderChanges bool) {
	c.sellFor(8)
	c.pass(3 * time.Minute)
	leader, base, files := NewMerger(c.Archive, noLeader), c.list("s0")[0], c.backupFiles()
	preview, err := c.followerOf(leader).Merge(c.Context(), base, MergeRequest{IsPreview: true}, 0)
	if err != nil || preview.Recipe == nil || !slices.Equal(c.backupFiles(), files) {
		c.Fatalf("got %+v (%v) and the files %v, want only a recipe", preview, err, c.backupFiles())
	}
	c.sellFor(5)
	if leaderChanges {
		leader = NewMerger(c.Archive, noLeader)
	}
	byID := func(id string) (Backup, error) {
		return c.followerOf(leader).Merge(c.Context(), base, MergeRequest{Until: TimeOfMergedID(id), Previewed: id}, 0)
	}
	if _, err := byID(idPrefix(preview.CreatedAt) + "00000"); model.CodeOf(err) != model.CodeNotFound || !slices.Equal(c.backupFiles(), files) {
		c.Errorf("another id gets %v, and leaves the files %v", err, c.backupFiles())
	}
	made, err := byID(preview.ID)
	c.must(err)
	figures := func(b Backup) [4]any { return [4]any{b.ID, b.CreatedAt.Unix(), b.Objects, b.Size} }
	if figures(made) != figures(preview) || figures(c.list("s0")[0]) != figures(preview) {
		c.Errorf("got %v, but the preview was %v", figures(made), figures(preview))
	}
}

// Expected: An error of the leader's merge reaches the follower's caller as it is.
func TestAFollowerPassesOnThatThereIsNoFeed(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.pass(3 * time.Minute)
		c.depose()
		c.leaders.Wait()
		c.must(c.feedOf("till/default").Storage.Remove(c.Context(), indexName))
		_, err := c.followerOf(NewMerger(c.Archive, noLeader)).Merge(c.Context(), c.list("s0")[0], MergeRequest{}, 0)
		if !errors.Is(err, ErrNoFeed) {
			c.Errorf("got %v, want %v", err, ErrNoFeed)
		}
	})
}
