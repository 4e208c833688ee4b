package documents

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// comparison builds the store command for each object in an apply request, and compares the object with its stored
// version. To save time, it decodes a stored object only if the two differ.
type comparison struct {
	*prediction
	a      *applyRequest
	r      storage.Reader
	digest hash.Hash
	// protects means that the state has had a protection, or that the request brings one.
	protects bool
}

// compare adds the objects of set to the prediction. It also fills in the fields that each object inherits from its
// stored version.
func (f *prediction) compare(a *applyRequest, set *manifest.Set, r storage.Reader) (err error) {
	c := comparison{prediction: f, a: a, r: r, digest: sha256.New()}
	c.protects, err = storage.UsesVersions(r)
	c.protects = c.protects || slices.ContainsFunc(set.Clusters, func(c model.Cluster) bool { return c.IsProtected() })
	for i := 0; i < len(set.Clusters) && err == nil; i++ {
		err = c.cluster(set.Clusters[i : i+1])
	}
	if err != nil {
		return err
	}
	pins, err := c.packagesAndVersions(set)
	for i := 0; i < len(set.Deployments) && err == nil; i++ {
		err = c.deployment(pins, set.Deployments[i:i+1])
	}
	if err == nil {
		err = pins.NoteFollowers(set, func(key string) bool { return !a.isOutside(key) })
		f.findings = append(f.findings, pins.Surprises...)
	}
	for i := 0; i < len(set.RuntimeStates) && err == nil; i++ {
		err = c.state(set.RuntimeStates[i])
	}
	// The version is sent as an ETag. Keep it to about 18 digits, which every ETag parser accepts.
	f.version = 1 + binary.BigEndian.Uint64(c.digest.Sum(nil))%1e18
	return err
}

// storedObject is the stored version of an object: its whole document, and the part that the user wrote. The slices are
// valid only during the store's read transaction, and are nil if the object is not stored.
type storedObject struct {
	document, user []byte
	isDeleting     bool
}

// has reports whether storing these user-written fields would change nothing.
func (s storedObject) has(user []byte) bool { return bytes.Equal(s.user, user) && !s.isDeleting }

// read reads the stored version of an object, and adds it to c.digest. It also returns a predictedObject with the
// object's kind, name and stored resource version, for the caller to complete.
func (c comparison) read(kind, name string) (one predictedObject, stored storedObject, err error) {
	one = predictedObject{kind: kind, name: name}
	if stored.document, err = c.r.Get(one.key()); err != nil || stored.document == nil {
		_, _ = fmt.Fprintf(c.digest, "%s/%s\n", kind, name) // writing to a hash never fails
		return one, stored, err
	}
	system, user, err := storage.SplitDocument(stored.document)
	if err != nil {
		return one, stored, fmt.Errorf("read %s: %w", one.id(), err)
	}
	stored.user, stored.isDeleting = user, bytes.Contains(system, deletionMark)
	_, _ = fmt.Fprintf(c.digest, "%s/%s %s\n", kind, name, user)
	one.stamp, err = storage.ReadStamp(stored.document)
	one.before = one.stamp.ResourceVersion
	return one, stored, err
}

// finish decides the outcome for an object, computes its diff, and adds it to the prediction. wanted is the object to
// store, and user is the encoding of its user-written fields.
func finish[T any](c comparison, one predictedObject, stored storedObject, user []byte, wanted T, parse func([]byte) (T, error), encode func(T) ([]byte, error)) error {
	one.outcome = storage.Updated
	switch expected := c.a.at[one.id()].generation; {
	case stored.has(user):
		one.outcome = storage.Unchanged
		c.unchanged[one.id()] = true
	case expected != 0 && expected != one.stamp.Generation:
		return model.Errorf(model.CodeFailedPrecondition, "%s has changed since it was read", one.id())
	case stored.document == nil:
		one.outcome = storage.Created
	default:
		c.checkFresh(&one)
	}
	var err error
	if one.outcome != storage.Unchanged && (!c.a.isBatch || c.a.Detail == manifest.DetailDiffs) {
		names := [2]string{"stored/" + one.id(), "text/" + one.id()}
		if c.a.isBatch {
			names = [2]string{"server/" + one.id(), "file/" + one.id()}
		}
		one.diff, err = manifest.DiffOf(names, bytes.Clone(stored.document), wanted, parse, encode)
	}
	c.objects = append(c.objects, one)
	return err
}

// checkFresh notes a mistake if an object's text was printed by get before the stored object last changed. Storing it
// would silently undo that change.
func (c comparison) checkFresh(one *predictedObject) {
	var why string
	read := c.a.Printed[one.id()]
	one.isCopy = read.Generation != 0
	switch {
	case !one.isCopy:
		return
	case !read.CreatedAt.IsZero() && !read.CreatedAt.Equal(one.stamp.CreatedAt):
		why = "the file is a copy of another " + one.kind + " of this name, which was created at " + read.CreatedAt.UTC().Format(time.RFC3339)
	case read.Generation != one.stamp.Generation:
		why = fmt.Sprintf("it has changed since the file was printed: the file has generation %d, and the server %d", read.Generation, one.stamp.Generation)
	default:
		return
	}
	c.findings = append(c.findings, plans.Finding{Mistake: model.Mistake{Kind: manifest.MistakeStale, Subject: one.name,
		Message: one.id() + ": " + why + ". Get it again and repeat your change; from a file that you keep, remove generation and created_at"}})
}

// keepSwitches copies a stored pause, cordon or drain into the only object of set, so that applying a file does not
// undo it.
func (c comparison) keepSwitches(set manifest.Set, stored manifest.Stored) error {
	kept, err := set.KeepManualState(context.Background(), stored, func(_, _ model.Deployment) error { return nil })
	c.kept = append(c.kept, kept...)
	return err
}

func (c comparison) cluster(alone []model.Cluster) error {
	wanted, view := &alone[0], web.StoredDocuments{Reader: c.r}
	one, stored, err := c.read(manifest.KindCluster, wanted.Name)
	if err == nil && !c.a.OverwriteManualState {
		err = c.keepSwitches(manifest.Set{Clusters: alone}, view)
	}
	if err != nil {
		return err
	}
	wanted.ManagedBy = model.ManagedByAPI
	if !c.protects { // false must not raise the format of the state
		wanted.Protected = nil
	}
	if stored.document == nil {
		wanted.KeepWindow(model.Cluster{})
	} else if err := c.inheritFromCluster(stored, wanted); err != nil {
		return err
	}
	command, err := storage.NewPutCluster(*wanted, storage.Upsert, 0)
	if err != nil {
		return err
	}
	one.command = command
	if c.effects[wanted.Name], err = plans.EffectsOf(c.r, *wanted); err != nil {
		return err
	}
	guards := storage.ClusterGuards(command.Document).Inherit(storage.ClusterGuards(stored.user))
	shown := *wanted
	shown.InheritProtection(&model.Cluster{Protected: &guards.Protected})
	return finish(c, one, stored, guards.Into(command.Document), shown, model.ParseCluster, manifest.EncodeCluster)
}

// inheritFromCluster copies into wanted the fields that it inherits from the stored cluster. If the stored cluster
// comes from the nodes' configuration, most changes are refused.
func (c comparison) inheritFromCluster(stored storedObject, wanted *model.Cluster) error {
	present, err := model.ParseCluster(bytes.Clone(stored.document))
	if err != nil {
		return fmt.Errorf("read cluster/%s: %w", wanted.Name, err)
	}
	if c.a.OverwriteManualState { // otherwise they came with the switches
		wanted.KeepDetected(present)
		wanted.KeepWindow(present)
	}
	if present.ManagedBy == model.ManagedByConfig {
		return CheckConfiguredClusterChange(present, wanted)
	}
	left, err := AddressChangeWarning(c.r, present, *wanted)
	if left != "" {
		c.warn(c.a, "cluster/"+wanted.Name, left)
	}
	return err
}

func (c comparison) pkg(wanted model.Package) error {
	one, stored, err := c.read(manifest.KindPackage, wanted.Name)
	if err != nil {
		return err
	}
	command, err := storage.NewPutPackage(wanted, storage.Upsert, 0)
	if err != nil {
		return err
	}
	command.Force = c.a.force
	one.command = command
	return finish(c, one, stored, command.Document, wanted, model.ParsePackage, model.EncodePackage)
}

func (c comparison) deployment(pins *plans.Pins, alone []model.Deployment) error {
	wanted := &alone[0]
	one, stored, err := c.read(manifest.KindDeployment, wanted.Key)
	if err != nil {
		return err
	}
	user, err := model.EncodeDeployment(*wanted)
	mayMove := false
	if err == nil && stored.document != nil && !stored.has(user) {
		mayMove, err = c.inheritFromDeployment(&one, stored, alone)
	}
	if err != nil {
		return err
	}
	command, err := pins.Put(wanted, !c.a.at[one.id()].isPinnedByFlag)
	if err != nil {
		return err
	}
	if err := c.versions(pins.TakeSnapshots(), false); err != nil {
		return err
	}
	if wanted.PinnedTo() != 0 { // the pin keeps the rollback
		one.endsRollback = 0
	}
	command.KeepOwner = !mayMove
	one.command = command
	guards := storage.DeploymentGuards(command.Document)
	guards.Version = wanted.PackageVersion
	guards.Protected = wanted.IsProtected()
	guards.StatesProtected = wanted.IsProtected()
	return finish(c, one, stored, guards.Into(command.Document), *wanted, model.ParseDeployment, model.EncodeDeployment)
}

// inheritFromDeployment copies into the deployment in alone the fields that it inherits from its stored version. It
// also notes if the write removes the pin of a rollback, or stops the collection of object changes for backups. It
// reports whether the deployment may move to another package. Such moves are restricted, so that two teams that use the
// same deployment key do not overwrite each other's deployment.
func (c comparison) inheritFromDeployment(one *predictedObject, stored storedObject, alone []model.Deployment) (mayMove bool, _ error) {
	wanted := &alone[0]
	present, err := model.ParseDeployment(bytes.Clone(stored.document))
	if err != nil {
		return false, fmt.Errorf("read %s: %w", one.id(), err)
	}
	if wanted.PinnedTo() == 0 {
		one.endsRollback = present.PinnedTo()
	}
	if text := manifest.ChangeCollectionWarning(&present, wanted); text != "" {
		c.warn(c.a, one.id(), text)
	}
	wanted.KeepPinnedClass(&present)
	if !c.a.OverwriteManualState {
		if err := c.keepSwitches(manifest.Set{Deployments: alone}, web.StoredDocuments{Reader: c.r}); err != nil {
			return false, err
		}
	}
	mayMove = c.a.takeOver || c.a.at[one.id()].takeOver || c.a.describes(manifest.KindPackage, present.PackageName)
	if mayMove || !c.a.isBatch || present.PackageName == wanted.PackageName || stored.isDeleting {
		return mayMove, nil
	}
	// The write would move the deployment to another package without permission. The store would refuse that too, but
	// its message can't name the command-line flag that permits the move.
	owner, err := c.r.Get(storage.PackageKey(present.PackageName))
	if owner != nil {
		err = manifest.OwnedByOtherPackageError(&present, wanted)
	}
	return false, err
}

func (c comparison) state(wanted model.RuntimeState) error {
	one, stored, err := c.read(manifest.KindRuntimeState, wanted.Key)
	if err != nil {
		return err
	}
	command, err := storage.NewUpdateRuntimeState(wanted, 0)
	if err != nil {
		return err
	}
	one.command = command
	return finish(c, one, stored, command.Document, wanted, model.ParseRuntimeState, model.EncodeRuntimeState)
}

// AddressChangeWarning returns a warning if a cluster with units gets another address, and otherwise "".
func AddressChangeWarning(r storage.Reader, present, wanted model.Cluster) (string, error) {
	if present.BaseURL == wanted.BaseURL {
		return "", nil
	}
	units, err := storage.CountUnitsOnCluster(r, wanted.Name)
	if err != nil || units == 0 {
		return "", err
	}
	return fmt.Sprintf("%d units were created at the former address, %s: if the new address belongs to a different CRM, they keep running there and must be deleted by hand",
		units, present.BaseURL), nil
}

// CheckConfiguredClusterChange checks a change to a cluster that is defined in the nodes' configuration. Only the
// cluster's cordon, drain, protection and maintenance window may be changed; it refuses anything else.
func CheckConfiguredClusterChange(present model.Cluster, c *model.Cluster) error {
	// Omitting these fields from the document is not a change.
	c.ManagedBy, c.Detected = model.ManagedByConfig, present.Detected
	present.Cordoned, present.Draining = c.Cordoned, c.Draining
	present.Window, present.PreviousWindow = c.Window, c.PreviousWindow
	present.Protected = c.Protected
	before, err := model.EncodeCluster(present)
	if err != nil {
		return fmt.Errorf("encode cluster: %w", err)
	}
	after, err := model.EncodeCluster(*c)
	if err != nil {
		return fmt.Errorf("encode cluster: %w", err)
	}
	if !bytes.Equal(before, after) {
		return &model.Error{
			Code: model.CodeConflict, Document: "cluster/" + c.Name,
			Message: fmt.Sprintf("cluster %q is managed by the configuration of the nodes; only cordoned, draining, protected and window can be changed here", c.Name),
		}
	}
	return nil
}
