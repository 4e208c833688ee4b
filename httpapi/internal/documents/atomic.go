package documents

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/storage"
)

// maxTogether limits the bytes of documents stored in one change, because the log refuses a change
// larger than 1 MiB.
const maxTogether = 768 << 10

// inParts divides the writes of a package and its deployments into parts that are each stored at once.
// There is one part if they fit, so that the leader never plans with a new image and an old rollout
// policy. Otherwise the package goes with the deployments for which updates is true. If even those are
// too many, they go first, because they have the policy. apart is for nodes that lack atomic writes.
func inParts(pkg storage.Command, deployments []storage.Command, updates func(i int) bool, apart bool) [][]storage.Command {
	all := append([]storage.Command{pkg}, deployments...)
	if apart {
		return slices.Collect(slices.Chunk(all, 1))
	}
	if sizeOf(all...) <= maxTogether {
		return [][]storage.Command{all}
	}
	var updated, others []storage.Command
	for i, d := range deployments {
		if updates(i) {
			updated = append(updated, d)
		} else {
			others = append(others, d)
		}
	}
	parts := [][]storage.Command{append([]storage.Command{pkg}, updated...)}
	if sizeOf(parts[0]...) > maxTogether {
		parts = append(slices.Collect(slices.Chunk(updated, 1)), []storage.Command{pkg})
	}
	return slices.AppendSeq(parts, slices.Chunk(others, 1))
}

// sizeOf estimates the size of writes in the log.
func sizeOf(commands ...storage.Command) (size int) {
	const around = 256
	for _, command := range commands {
		switch c := command.(type) {
		case storage.PutPackage:
			size += len(c.Document) + len(c.Name) + around
		case storage.PutDeployment:
			size += len(c.Document) + len(c.Key) + around
		}
	}
	return size
}

// asOne returns the command that makes the writes of a part.
func asOne(part []storage.Command) storage.Command {
	if len(part) == 1 {
		return part[0]
	}
	return storage.Together{Commands: part}
}

// lacksTogether reports whether some node runs a release that cannot make several changes at once.
func lacksTogether(node *web.Node, example storage.Command) bool {
	return node.Understood != nil && node.Understood(storage.Together{Commands: []storage.Command{example}}) != nil
}

// storeTogether stores a package and its embedded deployments, see inParts.
func storeTogether(rq web.Request, cmd storage.PutPackage, embedded []storage.PutDeployment, key string, pre web.Precondition) error {
	// A write of several documents has one result, and the leader changes them again at once. So the
	// outcome of each comes from a comparison before the write.
	var expected []expectation
	if _, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) (err error) {
		expected, err = expect(r, cmd, embedded)
		return err
	}); err != nil {
		return err
	}
	commands := make([]storage.Command, len(embedded))
	for i, c := range embedded {
		commands[i] = c
	}
	updates := func(i int) bool { return expected[i+1].outcome == storage.Updated }
	var last storage.Result
	for i, part := range inParts(cmd, commands, updates, lacksTogether(rq.Node, cmd)) {
		what := ""
		if d, is := part[0].(storage.PutDeployment); is {
			what = "deployment " + d.Key
		}
		var err error
		switch last, err = rq.Apply(asOne(part), web.RequestID(key, what)); {
		case err != nil && i == 0:
			return pre.Explain(err)
		case err != nil:
			e := *web.AsModelError(err)
			e.Message = fmt.Sprintf("package %q is stored only in part, without %s: %s", cmd.Name, cmp.Or(what, "its own document"), e.Message)
			return &e
		case what == "" && expected[0].outcome != storage.Unchanged:
			expected[0].stamp.ResourceVersion = last.Index
		case what == "" && last.Duplicate:
			markWritten(expected, last.Index)
		}
	}
	rq.SetETag(expected[0].stamp.ResourceVersion)
	plans.WarnTargets(rq, last.Index, embedded...)
	plans.WarnVolumes(rq, last.Index, embedded...)
	stored := make([]storedDeployment, len(embedded))
	for i, c := range embedded {
		stored[i] = storedDeployment{c.Key, web.OutcomeWord(expected[i+1].outcome), expected[i+1].stamp.Generation}
	}
	outcome := expected[0].outcome
	return rq.AnswerJSON(web.CreatedOr200(outcome), rq.WithWarnings(appendPackageAnswer(newAnswer(), cmd.Name, web.OutcomeWord(outcome), stored)))
}

// expectation is what a write will do to a document. The generation in stamp is that after the write.
type expectation struct {
	outcome storage.Outcome
	stamp   storage.Stamp
}

// expect compares a package and its embedded deployments with the stored ones. The package comes first.
func expect(r storage.Reader, cmd storage.PutPackage, embedded []storage.PutDeployment) ([]expectation, error) {
	keys, documents := [][]byte{storage.PackageKey(cmd.Name)}, [][]byte{cmd.Document}
	for _, c := range embedded {
		keys, documents = append(keys, storage.DeploymentKey(c.Key)), append(documents, c.Document)
	}
	expected := make([]expectation, len(keys))
	for i, key := range keys {
		stored, err := r.Get(key)
		if err != nil {
			return nil, err
		}
		if stored == nil {
			expected[i] = expectation{storage.Created, storage.Stamp{Generation: 1}}
			continue
		}
		stamp, unstamped := storage.ReadStamp(stored)
		system, user, err := storage.SplitDocument(stored)
		if err := errors.Join(unstamped, err); err != nil {
			return nil, fmt.Errorf("read %s: %w", key, err)
		}
		expected[i] = expectation{storage.Unchanged, stamp}
		if !bytes.Equal(user, documents[i]) || bytes.Contains(system, []byte(`"deletion_requested_at":"`)) {
			expected[i].outcome = storage.Updated
			expected[i].stamp.Generation++
		}
	}
	return expected, nil
}

// markWritten corrects the outcomes of a repeated request, which finds its documents stored: the first
// attempt wrote them at index.
func markWritten(expected []expectation, index uint64) {
	for i := range expected {
		switch e := &expected[i]; {
		case e.outcome != storage.Unchanged, e.stamp.ResourceVersion < index:
		case e.stamp.Generation == 1:
			e.outcome = storage.Created
		default:
			e.outcome = storage.Updated
		}
	}
}
