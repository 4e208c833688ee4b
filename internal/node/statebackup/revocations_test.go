package statebackup

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// putSite registers the cluster shop, and gives its site the tokens of next.
func putSite(t *testing.T, s *memory.Store, next storage.Site) {
	t.Helper()
	cluster, err := storage.NewPutCluster(model.Cluster{Name: "shop"}, storage.Upsert, 0)
	if err != nil {
		t.Fatal(err)
	}
	apply(t, s, cluster)
	var put storage.PutSite
	_, err = s.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		site, err := storage.ReadSite(r, "shop")
		if err == nil {
			site.Token, site.NextToken = next.Token, next.NextToken
			put, err = storage.NewPutSite("shop", site)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	apply(t, s, put)
}

func accessIndex(t *testing.T, s *memory.Store) (index uint64) {
	t.Helper()
	_, err := s.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) (err error) {
		index, err = storage.AccessIndex(r)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return index
}

func putToken(t *testing.T, s *memory.Store, token model.AccessToken) {
	t.Helper()
	record, err := storage.NewTokenRecord(token)
	if err != nil {
		t.Fatal(err)
	}
	apply(t, s, storage.PutAccess{Seen: accessIndex(t, s), Records: []storage.AccessRecord{record}})
}

func deleteAccess(t *testing.T, s *memory.Store, key string) {
	t.Helper()
	apply(t, s, storage.DeleteAccess{Seen: accessIndex(t, s), Keys: []string{key}})
}

func TestOnlyARevocationCausesABackup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, d := newStore(t, 1), destination.NewDirectory(t.TempDir())
		lead(t, newManager(t, s, func(c *Config) { c.Interval = 24 * time.Hour }, d))
		first := []model.TokenSecret{{SHA256: "1"}}
		rotated := []model.TokenSecret{{SHA256: "1", ExpiresAt: new(time.Now().Add(time.Hour))}, {SHA256: "2"}}
		want := 0
		for _, step := range []struct {
			what    string
			revokes bool
			do      func()
		}{
			{"a join", false, func() { putSite(t, s, storage.Site{NextToken: "a"}) }},
			{"its agent connects", false, func() { putSite(t, s, storage.Site{Token: "a"}) }},
			{"a second join", false, func() { putSite(t, s, storage.Site{Token: "a", NextToken: "b"}) }},
			{"that token replaces the first", true, func() { putSite(t, s, storage.Site{Token: "b"}) }},
			{"the site is deleted", true, func() { apply(t, s, storage.DeleteCluster{Name: "shop"}) }},
			{"a new token", false, func() { putToken(t, s, model.AccessToken{ID: "ci", Secrets: first}) }},
			{"its rotation", true, func() { putToken(t, s, model.AccessToken{ID: "ci", Secrets: rotated}) }},
			{"its revocation", true, func() { deleteAccess(t, s, storage.TokenRecord("ci")) }},
			{"a login", false, func() { putToken(t, s, model.AccessToken{ID: "ann", Person: "ann", Secrets: first}) }},
			{"a logout", false, func() { deleteAccess(t, s, storage.TokenRecord("ann")) }},
		} {
			t.Log(step.what)
			step.do()
			if step.revokes {
				want++
			}
			wantAfter(t, 10*time.Second, d, s, destination.TriggerRevocation, want)
		}
		wantAfter(t, 24*time.Hour-time.Minute, d, s, destination.TriggerExplicit, 2) // the written schedule is not put off
	})
}

// Fault: A token is backed up and revoked between two looks, or the leader dies just after a revocation.
// Expected: The newest backup shows what is owed.
func TestAnUnseenRevocationIsBackedUp(t *testing.T) {
	t.Parallel()
	for _, leaderDies := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, d := newStore(t, 1), destination.NewDirectory(t.TempDir())
			stop := lead(t, newManager(t, s, nil, d))
			putSite(t, s, storage.Site{Token: "a"})
			runNow(t, newManager(t, s, nil, d))
			putSite(t, s, storage.Site{})
			if leaderDies {
				stop()
				stop = lead(t, newManager(t, s, nil, d))
			}
			wantAfter(t, 10*time.Second, d, s, destination.TriggerRevocation, 1)
			stop()
			lead(t, newManager(t, s, nil, d))
			wantAfter(t, time.Minute, d, s, destination.TriggerRevocation, 1)
		})
	}
}

// Fault: The destination spoils the backup after a revocation.
// Expected: An alarm tells of that, and the backup is made when the destination works again.
func TestTheBackupOfARevocationIsRepeated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, d := newStore(t, 1), &corrupting{Destination: destination.NewDirectory(t.TempDir()), bad: true}
		putSite(t, s, storage.Site{Token: "a"})
		lead(t, newManager(t, s, nil, d))
		putSite(t, s, storage.Site{})
		wantAfter(t, 5*time.Minute, d, s, destination.TriggerRevocation, 0)
		d.set(false)
		wantAfter(t, 2*time.Minute, d, s, destination.TriggerRevocation, 1)
		if got, want := reasons(t, s), []string{ReasonBackupFailed, ReasonBackupRecovered}; !slices.Equal(got, want) {
			t.Errorf("got the events %v, want %v", got, want)
		}
	})
}
