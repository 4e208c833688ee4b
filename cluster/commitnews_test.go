package cluster

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/internal/wait"
)

// A follower is notified if it has the committed entries, does not know that they are committed,
// and is sent nothing else.
func TestProgress(t *testing.T) {
	t.Parallel()
	p := newProgress()
	send := func(last, commit uint64) func(bool) {
		return p.begin("f", &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: last - 1, Entries: entries(2, last, last), LeaderCommitIndex: commit})
	}
	want := func(what string, index uint64, later time.Duration, wantIDs int, wantWait bool) {
		t.Helper()
		// Since the last message ended, not since now: a busy machine may have taken its time.
		ids, waits := p.behind(commitMark{2, index}, p.peers["f"].quiet.Add(later))
		if len(ids) != wantIDs || waits != wantWait {
			t.Errorf("%s: %d to tell, wait %v; want %d, %v", what, len(ids), waits, wantIDs, wantWait)
		}
	}
	end := send(5, 4)
	want("under way", 5, time.Second, 0, false)
	end(true)
	want("just sent", 5, 0, 0, true)
	want("not committed", 4, time.Second, 0, true)
	want("committed", 5, time.Second, 1, false)
	if ids, _ := p.behind(commitMark{3, 5}, time.Now().Add(time.Second)); len(ids) != 0 {
		t.Error("followers of another term were named")
	}
	send(6, 5)(true)
	p.begin("f", &raft.AppendEntriesRequest{Term: 2})(true) // a heartbeat tells nothing
	want("told of what was before", 6, time.Second, 1, false)
	p.begin("f", commitMessage(2, 6, testLeader, testLeaderAddr))(true)
	want("told", 6, time.Second, 0, false)
	send(7, 6)(false)
	want("refused", 7, time.Second, 0, false)
}

// A follower whose client waits is told of the commit without a pause, once, and only if it has the entry.
func TestAForwardedWriteIsAnnouncedAtOnce(t *testing.T) {
	t.Parallel()
	p := newProgress()
	send := func(id raft.ServerID, last uint64) func(bool) {
		return p.begin(id, &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: last - 1, Entries: entries(2, last, last), LeaderCommitIndex: last - 1})
	}
	want := func(what string, m commitMark, ids ...raft.ServerID) {
		t.Helper()
		select {
		case <-p.urgent:
		default:
			if len(ids) > 0 {
				t.Errorf("%s: nobody was woken", what)
			}
		}
		if got := p.takeAwaiting(m); !slices.Equal(got, ids) {
			t.Errorf("%s: got %v, want %v", what, got, ids)
		}
	}
	send("other", 5)(true)
	end := send("f", 5)
	p.await("f", 5)
	want("the follower lacks the entry", commitMark{2, 5})
	want("another term", commitMark{3, 5})
	end(true)
	want("the follower has the entry", commitMark{2, 5}, "f")
	want("it was told", commitMark{2, 5})

	send("f", 6)(true)
	p.await("f", 5) // a repeated request
	want("the next entry has told it", commitMark{2, 6})
	p.await("f", 6)
	want("the follower had the entry first", commitMark{2, 6}, "f")
}

// Under load, entries carry the commit index, so no extra message is sent. Each longer pause gets one. The time is
// synthetic, because real writers pause on a busy machine.
func TestCommitNewsAddsNothingUnderLoad(t *testing.T) {
	t.Parallel()
	const writes, tick = 400, 100 * time.Microsecond
	for pause, want := range map[time.Duration]int{0: 0, time.Millisecond: 0, 5 * time.Millisecond: writes} {
		synctest.Test(t, func(t *testing.T) {
			p, told := newProgress(), 0
			watch := func(committed uint64, span time.Duration) {
				for ; span >= 0 && wait.For(t.Context(), tick); span -= tick {
					ids, _ := p.behind(commitMark{2, committed}, time.Now())
					for _, id := range ids {
						p.begin(id, commitMessage(2, committed, testLeader, testLeaderAddr))(true)
						told++
					}
				}
			}
			for last := uint64(1); last <= writes; last++ {
				end := p.begin("f", &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: last - 1, Entries: entries(2, last, last), LeaderCommitIndex: last - 1})
				watch(last-1, 3*time.Millisecond) // the follower writes to its disk
				end(true)
				watch(last, pause)
			}
			if told != want {
				t.Errorf("with pauses of %s, %d messages told of commits during %d writes, want %d", pause, told, writes, want)
			}
		})
	}
}

func TestPreambleWithoutWhatIsSpoken(t *testing.T) {
	t.Parallel()
	p := preamble{protocol: protocolRPC, clusterID: clusterA, serverID: clusterB, wantID: "w", addr: "a:1"}
	got, err := readPreamble(bytes.NewReader(p.encode()))
	if err != nil || got != p {
		t.Errorf("preamble = %+v, %v; want %+v", got, err, p)
	}
	got, err = readPreamble(bytes.NewReader(appendHeader(uint8(protocolRPC), clusterA, clusterB, "w", "a:1")))
	if err != nil || got != p {
		t.Errorf("preamble of an earlier release = %+v, %v; want %+v", got, err, p)
	}
}
