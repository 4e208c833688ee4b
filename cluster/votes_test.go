package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// seatsOf reads servers such as "a b? c! +c -d": a fit, an unsettled and a lost voter, then a fit and
// an unsettled non-voter. The letter is the name, and the position is the id.
func seatsOf(text string) []seat {
	var seats []seat
	for i, word := range strings.Fields(text) {
		s := seat{Server: raft.Server{ID: raft.ServerID(fmt.Sprint(i))}, name: strings.Trim(word, "+-?!"), standing: standingFit}
		if strings.ContainsAny(word, "+-") {
			s.Suffrage = raft.Nonvoter
		}
		if strings.ContainsAny(word, "?-") {
			s.standing = standingUnsettled
		}
		if strings.Contains(word, "!") {
			s.standing = standingLost
		}
		seats = append(seats, s)
	}
	return seats
}

// takeStep applies the next change to seats, and returns the position of its server, or -1.
func takeStep(seats []seat) int {
	change, ok := nextVote(seats)
	if !ok {
		return -1
	}
	i := slices.IndexFunc(seats, func(s seat) bool { return string(s.ID) == change.id })
	seats[i].Suffrage = raft.Voter
	if change.demote {
		seats[i].Suffrage = raft.Nonvoter
	}
	return i
}

func TestOrderOfVotes(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ name, seats, want string }{
		{"the same name", "a b c! +c", "-2 +3"},
		{"another name", "a b c! +d", "-2 +3"},
		{"nobody replaces the lost voter", "a b c!", ""},
		{"the replacement is not ready", "a b c! -d", ""},
		{"the voter may only be restarting", "a b c? +d", ""},
		{"a new leader finds the first step done", "a b -c +d", "+3"},
		{"the lost voter returns after the first step", "a b +c +d", "+2 +3"},
		{"one of five", "a b c d e! +f", "-4 +5"},
		{"two of five, one replacement", "a b c d! e! +f", "-3 +5"},
		{"two of five, two replacements", "a b c d! e! +f +g", "-3 +5 -4 +6"},
		{"the namesake goes first", "a b c d! e! +e", "-4 +5"},
		{"no other voter goes in place of the namesake", "a b c d! e? +e", ""},
		{"a fifth vote leaves the quorum as it is", "a b c d! +e", "+4"},
		{"three grow to five", "a b c +d +e", "+3 +4"},
		{"three grow while one is lost", "a b c! +d +e", "-2 +3 +4"},
		{"one grows to three", "a +b +c", "+1 +2"},
		{"no majority is fit", "a b! c! +d", ""},
	} {
		seats := seatsOf(tt.seats)
		var steps []string
		for i := takeStep(seats); i >= 0; i = takeStep(seats) {
			steps = append(steps, map[raft.ServerSuffrage]string{raft.Voter: "+", raft.Nonvoter: "-"}[seats[i].Suffrage]+fmt.Sprint(i))
		}
		if got := strings.Join(steps, " "); got != tt.want {
			t.Errorf("%s (%s): steps %q, want %q", tt.name, tt.seats, got, tt.want)
		}
	}
}

// Every state of two to seven voters, with a newcomer of each name.
//
// Fault: A newcomer dies at any step towards its vote.
// Expected: The fit voters are still a quorum. While a voter is missing, no step raises the quorum.
func TestQuorumNeverDependsOnANewcomer(t *testing.T) {
	t.Parallel()
	states := []string{"a"}
	for _, name := range strings.Split("bcdefg", "") {
		var longer []string
		for _, s := range states {
			longer = append(longer, s+" "+name, s+" "+name+"?", s+" "+name+"!")
		}
		states = longer
		for _, voters := range states {
			for _, newcomer := range strings.Split("bcdefgh", "") {
				checkSteps(t, voters+" +"+newcomer)
			}
		}
	}
}

func checkSteps(t *testing.T, text string) {
	t.Helper()
	seats := seatsOf(text)
	newcomer := len(seats) - 1
	before, voters := newcomer, newcomer
	fit := before - strings.Count(text, "?") - strings.Count(text, "!")
	for i := takeStep(seats); i >= 0; i = takeStep(seats) {
		switch {
		case i == newcomer:
			voters++
		case seats[i].standing == standingLost && voters == before:
			voters--
		default:
			t.Fatalf("%s: server %d lost its vote, want at most one, and only a lost one", text, i)
		}
		if fit >= quorum(before) && fit < quorum(voters) || fit < before && quorum(voters) > quorum(before) {
			t.Fatalf("%s: the quorum became %d, with %d fit voters", text, quorum(voters), fit)
		}
	}
	if promoted := seats[newcomer].Suffrage == raft.Voter; !promoted && (voters < before || fit >= quorum(before) && !strings.Contains(text, "?")) {
		t.Fatalf("%s: the newcomer got no vote", text)
	}
}
