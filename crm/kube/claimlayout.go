package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/oprc/oprc-pm/model"
)

// layoutAnnotation on a claim (PersistentVolumeClaim) records how the data grid's objects are laid out on it. It holds
// the model.UnitVolume of the deployment's last unit in the cluster, and is written when that unit is removed. Nothing
// else remembers where the objects are once the unit's record is gone.
const layoutAnnotation = "oprc-pm/layout"

// ErrLayoutMismatch means that a claim holds objects that a new unit would not open, because their path, collections or
// partitions differ. Such an error also matches ErrNotYet.
var ErrLayoutMismatch = errors.New("the claim has another layout")

// MarkClaim annotates the claim that a volume uses with the volume's layout (path, collections and partitions) and with
// its owner. It does nothing if there is no such claim.
func (n *Namespace) MarkClaim(ctx context.Context, v model.UnitVolume, owner ClaimOwner) error {
	v.Request = nil
	layout, _ := json.Marshal(v) // strings and numbers always encode
	return n.mark(ctx, n.FindClaim(ctx, v.Claim).WithOwner(owner), map[string]any{layoutAnnotation: string(layout)})
}

// CheckLayout returns ErrLayoutMismatch if a data grid with the volume v would not open all objects of the layout that
// MarkClaim has recorded on the claim.
func (f FoundClaim) CheckLayout(v model.UnitVolume) error {
	c, err := f.live, f.err
	if err != nil && !hasNoLiveClaim(err) && !IsMissingPermission(err) { // CheckVolume explains those
		return err
	}
	var old model.UnitVolume
	marked := json.Unmarshal([]byte(c.Metadata.Annotations[layoutAnnotation]), &old) == nil
	old.Claim = v.Claim // a claim may be a copy of another
	if !marked || v.Covers(&old) {
		return nil
	}
	return &Error{Kind: ErrNotYet, Err: ErrLayoutMismatch, Message: fmt.Sprintf("the claim has objects that the deployment would not open: %s of %s in %s; restore those settings, or remove its annotation %s",
		model.Counted(int(old.Partitions), "partition"), model.NameList(old.Collections), old.Path, layoutAnnotation)}
}
