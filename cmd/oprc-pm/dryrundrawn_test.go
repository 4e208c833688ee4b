package main

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// drawDocuments returns a file with up to three packages and their deployments. It draws from few names, so that it
// often depends on stored documents, replaces them, or conflicts with them.
func drawDocuments(random *rand.Rand) string {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	names, keys := []string{"a", "b", "c", "d"}, random.Perm(5)
	var documents []string
	for i, at := range random.Perm(len(names))[:1+random.IntN(3)] {
		class, dependency := pick("C", "C", "C", "D"), pick("", "", "", "a", "b", "c", "d")
		if dependency == names[at] {
			dependency = ""
		}
		deployment := pick("", fmt.Sprintf("{key: k%d, class_key: %s, target_envs: [%s]}", keys[i], pick(class, class, "C"), pick("oaas-1", "oaas-2")))
		documents = append(documents, fmt.Sprintf("{name: %s, dependencies: [%s], classes: [{key: %s, function_bindings: [{name: f, function_key: f, stateless: true}]}], "+
			"functions: [{key: f, provision_config: {container_image: 'app:%s'}}], deployments: [%s]}", names[at], dependency, class, pick("1", "2"), deployment))
	}
	return strings.Join(documents, "\n---\n")
}

var documentOutcome = regexp.MustCompile(`(?m)^package/(\w+):? (?:would be )?(created|updated|unchanged|nothing would change)`)

// outcomesOf returns what apply has said of each package, in the same words for a dry run.
func outcomesOf(r result) (outcomes []string) {
	for _, match := range documentOutcome.FindAllStringSubmatch(r.out, -1) {
		outcomes = append(outcomes, match[1]+" "+strings.Replace(match[2], "nothing would change", "unchanged", 1))
	}
	slices.Sort(outcomes)
	return outcomes
}

// For drawn files and the states that earlier ones have left, a dry run ends as the real run does, and stores nothing.
func TestADryRunAgreesWithTheRealRun(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const seed = 1
		server, random, seen := startNode(t), rand.New(rand.NewPCG(seed, 4)), map[int]int{}
		for step := range 150 {
			file, before := drawDocuments(random), exportOf(t, server)
			dry, planned := oprc(t, server, file, "apply", "-f", "-", "--dry-run=server"), oprc(t, server, file, "plan", "-f", "-")
			equal(t, exportOf(t, server), before)
			done := oprc(t, server, file, "apply", "-f", "-")
			isDone := done.code == cli.ExitOK
			if isDone && planned.code == cli.ExitFailure { // it has found changes
				planned.code = cli.ExitOK
			}
			if dry.code != done.code || planned.code != done.code || !slices.Equal(outcomesOf(dry), outcomesOf(done)) || isDone == (len(outcomesOf(done)) == 0) {
				t.Fatalf("seed %d, step %d:\n%s\ndry run: %+v\nplan: %+v\nreal run: %+v", seed, step, file, dry, planned, done)
			}
			if !isDone {
				equal(t, exportOf(t, server), before)
			}
			seen[done.code]++
			if random.IntN(5) == 0 { // it may be absent, or others may need it
				oprc(t, server, "", "delete", "package", string(rune('a'+random.IntN(4))), "--cascade", "--yes", "--wait")
			}
		}
		if len(seen) < 3 || seen[cli.ExitOK] < 30 {
			t.Errorf("got the exit codes %v, want many successes and refusals of two kinds", seen)
		}
	})
}
