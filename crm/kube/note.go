package kube

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/oprc/oprc-pm/model"
)

// Note describes a unit, and is stored as an annotation on the Deployment of the unit's data grid. It lets a control
// plane recognize the unit without a record of it, for example after the control plane lost its state and users applied
// their package and deployment files again.
type Note struct {
	// Unit is the unit's id, and Deployment is the key of its deployment.
	Unit       string `json:"unit"`
	Deployment string `json:"deployment"`
	// GridDigest is a hash of the settings that the data grid was created with. Stateful means that the data grid holds
	// objects. Replicates means that it copies them to the data grids of the deployment's other units.
	GridDigest string `json:"grid"`
	Stateful   bool   `json:"stateful,omitempty"`
	Replicates bool   `json:"copies,omitempty"`
	// Nodes are the data grid's node ids. ShardType is the shard type used if the deployment sets none. Neither can be
	// derived from the user's package and deployment files.
	Nodes     []uint64 `json:"nodes,omitempty"`
	ShardType string   `json:"shard_type,omitempty"`
	// Defaults records which default settings the deployment has, so that a control plane that finds the unit plans it
	// the same way.
	Defaults model.DeploymentDefaults `json:"defaults,omitzero"`
	// Volume is where the data grid keeps its objects; nil means in memory.
	Volume *model.UnitVolume `json:"volume,omitempty"`
	// Owner identifies the deployment that owns the volume's PersistentVolumeClaim. It is set only if Volume is set.
	Owner ClaimOwner `json:"owner,omitzero"`
}

// Equal reports whether two notes have the same content.
func (n Note) Equal(other Note) bool {
	same := slices.Equal(n.Nodes, other.Nodes)
	n.Nodes, other.Nodes = nil, nil
	return same && reflect.DeepEqual(n, other)
}

const (
	// noteManager is a separate field manager for the note. A server-side apply removes the fields that its manager
	// owns but omits, so with a shared manager our other applies would remove the note.
	noteManager = "oprc-pm-note"
	// noteAnnotation holds the Note as JSON, on the Deployment of a data grid.
	noteAnnotation = "oprc-pm/unit"
	// maxNoteBytes is the size limit of Kubernetes for annotations. We enforce it ourselves when we read a note,
	// because its content ends up in our store, and a site is not trusted.
	maxNoteBytes = 256 << 10
)

// WriteNote stores a Note on the Deployment of a unit's data grid. It returns ErrNotYet if there is no data grid.
func (n *Namespace) WriteNote(ctx context.Context, s *State, note Note) error {
	u := s.seen
	if u == nil {
		return errBeingDeleted
	}
	grid := u.grid()
	if grid == nil {
		return notYet("the unit has no data grid yet")
	}
	text, err := json.Marshal(note)
	if err != nil {
		return invalid("the note cannot be encoded: %v", err)
	}
	object := map[string]any{
		"metadata": map[string]any{
			"name": grid.Metadata.Name, "uid": grid.Metadata.UID, "annotations": map[string]any{noteAnnotation: string(text)},
		},
	}
	_, err = n.sendApply(ctx, noteManager, grid.Metadata.Name, true, object)
	if apierrors.IsConflict(err) {
		return &Error{Kind: ErrNotYet, Message: "the Deployment " + grid.Metadata.Name + " is being changed", Err: err}
	}
	return n.failed("patch", deployments, err)
}

// Notes returns the notes of the units of a class (PACKAGE.CLASS), or of all units if class is "".
func (n *Namespace) Notes(ctx context.Context, class string) ([]Note, error) {
	selector := classLabel
	if class != "" {
		selector += "=" + class
	}
	grids, err := selected[deployment](ctx, n, deployments, selector)
	if err != nil {
		return nil, err
	}
	var notes []Note
	for i := range grids {
		// If someone copied the Deployment, the copy's note says nothing about the original unit.
		meta := grids[i].Metadata
		if note := noteOf(meta); !meta.deleting() && note.Unit != "" && meta.Labels[ownerLabel] == runtimeName(note.Unit) {
			notes = append(notes, note)
		}
	}
	return notes, nil
}

// noteOf reads a note. It returns the zero value if the note is missing or unreadable.
func noteOf(m metadata) Note {
	var note Note
	if text := m.Annotations[noteAnnotation]; text == "" || len(text) > maxNoteBytes || json.Unmarshal([]byte(text), &note) != nil {
		return Note{}
	}
	return note
}
