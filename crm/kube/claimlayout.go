package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/oprc/oprc-pm/model"
)

// layoutAnnotation on a claim holds the model.UnitVolume of the last unit that left the cluster. Nothing else
// remembers where the objects are once the unit's record is gone.
const layoutAnnotation = "oprc-pm/layout"

// ErrOtherLayout matches the ErrNotYet of a claim with objects that a new unit would not open.
var ErrOtherLayout = errors.New("the claim has another layout")

// MarkClaim records the path, collections and partitions of a volume on its claim, if that exists.
func (n *Namespace) MarkClaim(ctx context.Context, v model.UnitVolume) error {
	v.Request = nil
	layout, _ := json.Marshal(v) // strings and numbers always encode
	patch, _ := json.Marshal(map[string]any{"metadata": map[string]any{"annotations": map[string]string{layoutAnnotation: string(layout)}}})
	_, err := n.of(claims).Patch(ctx, v.Claim, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: manager})
	if err = n.failed("patch", claims, err); errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}

// CheckClaim returns ErrOtherLayout unless a volume covers what MarkClaim has recorded.
func (n *Namespace) CheckClaim(ctx context.Context, v model.UnitVolume) error {
	c, err := get[claim](ctx, n, claims, v.Claim)
	if err != nil && !errors.Is(err, ErrNotFound) && !LacksRight(err) { // the deploy call explains a missing right
		return err
	}
	var old model.UnitVolume
	marked := json.Unmarshal([]byte(c.Metadata.Annotations[layoutAnnotation]), &old) == nil
	if old.Claim = v.Claim; !marked || v.Covers(&old) { // a claim may be a copy of another
		return nil
	}
	return &Error{Kind: ErrNotYet, Err: ErrOtherLayout, Message: fmt.Sprintf("the claim has objects that the deployment would not open: %s of %s in %s; restore those settings, or remove its annotation %s",
		model.Counted(int(old.Partitions), "partition"), model.NameList(old.Collections), old.Path, layoutAnnotation)}
}
