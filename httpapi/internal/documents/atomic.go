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

// inParts divides the writes of a package and its deployments into parts, each of which is stored atomically. If
// everything fits in one log entry, there is one part, so that the leader never plans with the package's new image and
// a deployment's old rollout policy. Otherwise the package shares a part with the updated deployments. If that is still
// too large, the updated deployments are stored one by one before the package, because they hold the rollout policy.
// Changed members of rollout groups (deployments that roll out together) always share one part, which also has the
// package if it changes. Versions come before all that, so that the deployments can pin them.
func inParts(all []storage.Command, outcomeOf func(i int) storage.Outcome) [][]storage.Command {
	if plans.SizeOf(all...) <= plans.MaxAtomicWriteBytes {
		return [][]storage.Command{all}
	}
	var first, pkg, members, updated, others []storage.Command
	hasVersions := slices.ContainsFunc(all, isVersion)
	for i, command := range all {
		switch _, isPackage := command.(storage.PutPackage); {
		case isVersion(command), isPackage && hasVersions && outcomeOf(i) == storage.Created:
			first = append(first, command)
		case isPackage:
			pkg = append(pkg, command)
		case isMember(command) && outcomeOf(i) != storage.Unchanged:
			members = append(members, command)
		case outcomeOf(i) == storage.Updated:
			updated = append(updated, command)
		default:
			others = append(others, command)
		}
	}
	parts := [][]storage.Command{slices.Concat(pkg, members, updated)}
	if plans.SizeOf(parts[0]...) > plans.MaxAtomicWriteBytes {
		parts = append(slices.Collect(slices.Chunk(updated, 1)), slices.Concat(pkg, members))
		if len(pkg) > 0 && outcomeOf(0) == storage.Unchanged {
			parts = append(parts[:len(parts)-1], pkg, members)
		}
	}
	parts = slices.DeleteFunc(parts, func(part []storage.Command) bool { return len(part) == 0 })
	return slices.Concat(slices.Collect(slices.Chunk(first, 1)), parts, slices.Collect(slices.Chunk(others, 1)))
}

func isVersion(command storage.Command) bool {
	_, is := command.(storage.PutVersion)
	return is
}

// isMember reports whether a command stores a member of a group.
func isMember(command storage.Command) bool {
	d, is := command.(storage.PutDeployment)
	return is && bytes.Contains(d.Document, storage.GroupMark)
}

// refuseLarge refuses a part that is too large for one log entry. inParts returns such a part if the changed members of
// rollout groups and their package do not fit, because they must be stored together.
func refuseLarge(command storage.Command) error {
	part, is := command.(storage.Together)
	if size := plans.SizeOf(part.Commands...); is && size > plans.MaxAtomicWriteBytes {
		return web.InvalidField("rollout.group", "a package and the members of its groups that change are stored in one write; that would have %d KiB, and the limit is %d KiB; "+
			"apply the package and each group separately, as separate releases", (size+1023)>>10, plans.MaxAtomicWriteBytes>>10)
	}
	return nil
}

// partsOf returns the commands that store a package and its embedded deployments, see inParts.
func partsOf(cmd storage.PutPackage, embedded pinnedWrite, expected []expectation) ([][]storage.Command, error) {
	parts := inParts(embedded.commands(cmd), func(i int) storage.Outcome { return expected[max(0, i-len(embedded.versions))].outcome })
	for _, part := range parts {
		if err := refuseLarge(plans.AsOne(part)); err != nil {
			return nil, err
		}
	}
	return parts, nil
}

// storeTogether stores a package and its embedded deployments, see inParts.
func storeTogether(rq web.Request, cmd storage.PutPackage, w pinnedWrite, key string, pre web.Precondition) error {
	embedded := w.puts
	// A command with several documents has only one result, and the leader changes the documents again right after the
	// write. So the outcome for each document comes from a comparison before the write.
	expected, err := web.Query(rq, func(r storage.Reader) ([]expectation, error) { return expect(r, cmd, embedded) })
	if err != nil {
		return err
	}
	parts, err := partsOf(cmd, w, expected)
	if err != nil {
		return err
	}
	var last storage.Result
	for i, part := range parts {
		what := ""
		if d, is := part[0].(storage.PutDeployment); is {
			what = "deployment " + d.Key
		} else if v, is := part[0].(storage.PutVersion); is {
			what = "version " + v.Version
		}
		switch last, err = rq.Apply(plans.AsOne(part), web.CommandID(key, what)); {
		case err != nil && i == 0:
			return pre.TranslateError(err)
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
		stored[i] = storedDeployment{c.Key, web.OutcomeText(expected[i+1].outcome), expected[i+1].stamp.Generation}
	}
	outcome := expected[0].outcome
	return rq.AnswerJSON(web.CreatedOr200(outcome), rq.WithWarnings(appendPackageAnswer(newAnswer(), cmd.Name, web.OutcomeText(outcome), stored)))
}

// deletionMark appears in the first line of a stored deployment while the deployment is being deleted. That line holds
// the fields that the system writes.
var deletionMark = []byte(`"deletion_requested_at":"`)

// expectation is the predicted outcome of writing a document. The generation in stamp is the generation after the
// write.
type expectation struct {
	outcome storage.Outcome
	stamp   storage.Stamp
}

// expect predicts the outcomes of writing a package and its embedded deployments, by comparing them with the stored
// documents. The first result is for the package.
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
		if i > 0 {
			documents[i] = storage.DeploymentGuards(documents[i]).Inherit(storage.DeploymentGuards(user)).Into(documents[i])
		}
		if !bytes.Equal(user, documents[i]) || bytes.Contains(system, deletionMark) {
			expected[i].outcome = storage.Updated
			expected[i].stamp.Generation++
		}
	}
	return expected, nil
}

// markWritten corrects the outcomes for a retried request. The first attempt stored the documents at the given log
// index, so the retry finds them unchanged, but should report them as created or updated.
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
