package documents

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/storage"
)

func TestPartsKeepAGroupWhole(t *testing.T) {
	t.Parallel()
	// Each document has 250 KiB, so three fit into a part. p is the package, and m is a member. A plus marks a document
	// that is created, and a star one that is updated.
	for writes, want := range map[string]string{
		"p* m1* a+":         "p* m1* a+",
		"p* a* m1* m2+":     "a* | p* m1* m2+",
		"p* a+ m1+ m2 m3*":  "p* m1+ m3* | a+ | m2",
		"p m1* m2* m3+":     "p | m1* m2* m3+",
		"m1 m2* m3* m4*":    "m2* m3* m4* | m1",
		"p* m1* m2* m3*":    "refused",
		"p* a* b* c* d+":    "a* | b* | c* | p* | d+",
		"p* a+ b* c d+ m1*": "p* m1* b* | a+ | c | d+",
	} {
		names, filler := strings.Fields(writes), bytes.Repeat([]byte(" "), 250<<10)
		var all []storage.Command
		for _, name := range names {
			switch name[0] {
			case 'p':
				all = append(all, storage.PutPackage{Name: name, Document: filler})
			case 'm':
				all = append(all, storage.PutDeployment{Key: name, Document: slices.Concat(filler, storage.GroupMark)})
			default:
				all = append(all, storage.PutDeployment{Key: name, Document: filler})
			}
		}
		outcomeOf := func(i int) storage.Outcome {
			switch names[i][len(names[i])-1] {
			case '+':
				return storage.Created
			case '*':
				return storage.Updated
			}
			return storage.Unchanged
		}
		var texts []string
		for _, part := range inParts(all, outcomeOf) {
			var own []string
			for _, command := range part {
				own = append(own, web.DocumentNameOf(command))
			}
			if refuseLarge(plans.AsOne(part)) != nil {
				own = []string{"refused"}
			}
			texts = append(texts, strings.Join(own, " "))
		}
		if got := strings.Join(texts, " | "); got != want {
			t.Errorf("%s: got %s, want %s", writes, got, want)
		}
	}
}
