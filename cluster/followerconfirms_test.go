package cluster_test

import (
	"fmt"
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/storage"
)

// With three voters, the leader and the requesting follower are a majority, so the leader asks no
// other node. With five they are not.
func TestFollowersVouchForTheLeader(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name    string
		nodes   int
		vouched bool
	}{
		{name: "three", nodes: 3, vouched: true},
		{name: "five", nodes: 5},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := testcluster.New(t, test.nodes, calm)
			testcluster.MustPut(t, c.Node(0), "p", "1")
			const reads = 20
			testcluster.Wait(t, "as many reads as there are in one term", func() error {
				i := c.Leader(t)
				leader, follower := c.Node(i), c.Node((i+1)%test.nodes)
				term, before := leader.Status().Term, leader.Vouched()
				roundsBefore, _ := leader.ReadRounds()
				for range reads {
					testcluster.WantValue(t, follower, storage.ReadOptions{}, "p", "1")
				}
				rounds, _ := leader.ReadRounds()
				rounds -= roundsBefore
				vouched := leader.Vouched() - before
				if now := c.Node(c.Leader(t)).Status().Term; now != term {
					return fmt.Errorf("term %d became %d", term, now)
				}
				if test.vouched && (vouched < reads || rounds > 0) {
					t.Errorf("%d of %d reads were vouched for, and the leader made %d rounds", vouched, reads, rounds)
				}
				if !test.vouched && (vouched > 0 || rounds < reads) {
					t.Errorf("%d of %d reads were vouched for, and the leader made %d rounds: want a round each", vouched, reads, rounds)
				}
				return nil
			})
		})
	}
}

// A follower in another term, or a non-voter, does not vouch for the leader.
func TestOnlyVotersOfTheTermVouch(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	testcluster.MustPut(t, c.Node(0), "p", "1")
	testcluster.Wait(t, "the leader takes the word of voters of its term, and of nobody else", func() error {
		i := c.Leader(t)
		leader, peer := c.Node(i), c.Node((i+1)%3).Status().NodeID
		term := leader.Status().Term
		for _, test := range []struct {
			peer string
			term uint64
			want bool
		}{{peer, term, true}, {peer, term - 1, false}, {peer, term + 1, false}, {peer, 0, false}, {"somebody", term, false}} {
			if _, got := leader.VouchedIndex(test.peer, test.term); got != test.want {
				return fmt.Errorf("%s in term %d, the leader's is %d: taken %t, want %t", test.peer, test.term, term, got, test.want)
			}
		}
		return nil
	})
}
