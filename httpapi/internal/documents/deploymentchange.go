package documents

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Members are the stored deployments that a request changes: one deployment, or all members of its group (deployments
// that roll out together). The deployment in the request path comes first, and the others are sorted by key.
type Members []*model.Deployment

// Keys returns the sorted keys of a group's members, or nil for a deployment that is in no group.
func (m Members) Keys() (keys []string) {
	if m[0].Group() == "" {
		return nil
	}
	for _, d := range m {
		keys = append(keys, d.Key)
	}
	slices.Sort(keys)
	return keys
}

// groupChange modifies members. r is the view that they were read in.
type groupChange func(r storage.Reader, members Members) error

// membersReader reads the deployments that a change covers.
type membersReader func(r storage.Reader, key string) (Members, error)

// ChangeDeployment reads a deployment, changes it and stores it. It retries if the deployment was
// changed concurrently. what names the change, so that a repeat with the same Idempotency-Key is
// applied only once.
func ChangeDeployment(rq web.Request, what string, change func(r storage.Reader, d *model.Deployment) error) (model.Deployment, storage.Result, error) {
	members, res, err := changeMembers(rq, what, readAlone, func(r storage.Reader, members Members) error { return change(r, members[0]) })
	if err != nil {
		return model.Deployment{}, res, err
	}
	return *members[0], res, nil
}

// ChangeGroup is like ChangeDeployment, but changes all members of the deployment's group in one write. If-Match, and
// the result's version and generation, refer to the deployment in the request path.
func ChangeGroup(rq web.Request, what string, change groupChange) (Members, storage.Result, error) {
	return changeMembers(rq, what, ReadMembers, change)
}

func changeMembers(rq web.Request, what string, read membersReader, change groupChange) (Members, storage.Result, error) {
	key, pre, err := rq.WriteOptions()
	if err != nil {
		return nil, storage.Result{}, err
	}
	for attempt := 1; ; attempt++ {
		c, err := prepareChange(rq, read, change)
		if err != nil {
			return nil, storage.Result{}, pre.TranslateError(err)
		}
		version, err := c.requiredVersion(rq, what, pre, attempt)
		if err != nil {
			return nil, storage.Result{}, err
		}
		res, err := c.store(rq, key, what, version)
		if err == nil {
			rq.SetETag(res.ResourceVersion)
			return c.members, res, nil
		}
		// Retry if the client sent no If-Match, or if its version matched and the conflict may come from another member
		// of the group.
		mayRetry := pre.Version == 0 || len(c.members) > 1 && version == c.members[0].ResourceVersion
		if !mayRetry || attempt == web.MaxUpdateAttempts || model.CodeOf(err) != model.CodeFailedPrecondition {
			return nil, res, pre.TranslateError(err)
		}
	}
}

// preparedChange holds deployments as they would be after a change.
type preparedChange struct {
	members Members
	// puts has the command that stores each member, on the condition that the member still has the version that was
	// read. changes says which members differ from their stored version.
	puts    []storage.PutDeployment
	changes []bool
}

func prepareChange(rq web.Request, read membersReader, change groupChange) (c preparedChange, _ error) {
	name, err := rq.PathParam("key")
	if err != nil {
		return c, err
	}
	var before []storage.PutDeployment
	if _, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) (err error) {
		if c.members, err = read(r, name); err != nil {
			return err
		}
		if before, err = putsOf(c.members); err != nil {
			return err
		}
		return change(r, c.members)
	}); err != nil {
		return c, err
	}
	c.puts, err = putsOf(c.members)
	for i, put := range c.puts {
		c.changes = append(c.changes, !bytes.Equal(put.Document, before[i].Document))
	}
	return c, err
}

func putsOf(members Members) (puts []storage.PutDeployment, _ error) {
	for _, d := range members {
		put, err := storage.NewPutDeployment(*d, storage.Update, d.ResourceVersion)
		if err != nil {
			return nil, err
		}
		puts = append(puts, put)
	}
	return puts, nil
}

// requiredVersion returns the resource version that the first member must have for the write to succeed. If a client
// retries a change of a group, the store can't recognize the retry, because the command now carries the new versions of
// the other members. The client's If-Match would then fail, so it is ignored for a retry whose change is already
// stored.
func (c preparedChange) requiredVersion(rq web.Request, what string, pre web.Precondition, attempt int) (uint64, error) {
	read := c.members[0].ResourceVersion
	if len(c.members) > 1 && pre.Version != 0 && attempt == 1 {
		begun, err := FirstAttemptIndex(rq, fmt.Sprintf("%s of %s@%d", what, c.members[0].Key, pre.Version))
		if err != nil || begun != 0 && read > begun && !slices.Contains(c.changes, true) {
			return read, err
		}
	}
	return cmp.Or(pre.ExpectedVersion(read), read), nil
}

// commands returns the commands that store the members. The command for the first member requires the given version.
func (c preparedChange) commands(version uint64) (all []storage.Command) {
	c.puts[0].IfMatch = version
	for _, put := range c.puts {
		all = append(all, put)
	}
	return all
}

// store writes all members, also the unchanged ones, because the change was decided from all of them.
func (c preparedChange) store(rq web.Request, key, what string, version uint64) (storage.Result, error) {
	for _, put := range c.puts[1:] {
		what += fmt.Sprintf(" %s@%d", put.Key, put.IfMatch)
	}
	res, err := rq.Apply(plans.AsOne(c.commands(version)), web.UpdateCommandID(key, what, version))
	if len(c.members) > 1 { // the result of several writes describes none of them
		res.ResourceVersion, res.Generation = version, c.members[0].Generation
		if c.changes[0] {
			res.ResourceVersion, res.Generation = res.Index, res.Generation+1
		}
	}
	return res, err
}

// ReadMembers reads a deployment that is to be changed, and the other members of its group.
func ReadMembers(r storage.Reader, key string) (Members, error) {
	members, err := readAlone(r, key)
	if err != nil || members[0].Group() == "" {
		return members, err
	}
	all, err := storage.DecodeGroup(r, members[0].PackageName, members[0].Group())
	for i := range all {
		if all[i].Key != key {
			members = append(members, &all[i])
		}
	}
	return members, err
}

func readAlone(r storage.Reader, key string) (Members, error) {
	d, err := web.ExistingDeployment(r, key)
	if err == nil && d.DeletionRequestedAt != nil { // a put would cancel the delete
		err = model.Errorf(model.CodeConflict, "deployment %q is being deleted", key)
	}
	return Members{&d}, err
}

// FirstAttemptIndex returns the log index at which an earlier request with the same Idempotency-Key began, or 0 if this
// request is the first. It is for changes that depend on the current state, such as a rollback to the previous
// revision. If a client retries one after a lost response, the change must not be made a second time on the newer
// state. what names the change.
func FirstAttemptIndex(rq web.Request, what string) (index uint64, err error) {
	key, err := rq.IdempotencyKey()
	if err != nil || key == "" {
		return 0, err
	}
	res, err := rq.Apply(storage.Barrier{}, web.CommandID(key, what))
	rq.Ctx.SetUserValue(web.AuditNameKey{}, nil) // the name is in the path
	if err != nil || !res.Duplicate {
		return 0, err
	}
	return res.Index, nil
}
