package kube

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/oprc/oprc-pm/model"
)

// Note is what stands at the data grid of a unit, so that a control plane without a record
// of the unit knows it: one that was made anew from documents, for instance.
type Note struct {
	// Unit is the unit's id, Deployment the key of what it belongs to.
	Unit       string `json:"unit"`
	Deployment string `json:"deployment"`
	// Grid digests what the data grid was made with. Stateful: it holds objects; Copies:
	// it copies them to those of the deployment's other units.
	Grid     string `json:"grid"`
	Stateful bool   `json:"stateful,omitempty"`
	Copies   bool   `json:"copies,omitempty"`
	// Nodes are the data grid's, ShardType is what the deployment's have where it names none:
	// neither follows from the documents.
	Nodes     []uint64 `json:"nodes,omitempty"`
	ShardType string   `json:"shard_type,omitempty"`
	// Volume is where the data grid keeps its objects; nil: in memory.
	Volume *model.UnitVolume `json:"volume,omitempty"`
}

// Equal tells whether two notes say the same.
func (n Note) Equal(other Note) bool {
	same := slices.Equal(n.Nodes, other.Nodes)
	n.Nodes, other.Nodes = nil, nil
	return same && reflect.DeepEqual(n, other)
}

const (
	// noteManager owns the note apart from all else, since what a manager does not name
	// again is taken away.
	noteManager = "oprc-pm-note"
	// noteAnnotation is on the Deployment of a data grid.
	noteAnnotation = "oprc-pm/unit"
)

// Write puts a note at the data grid of its unit. An ErrNotYet when there is none.
func (n *Namespace) Write(ctx context.Context, note Note) error {
	u, err := n.changeable(ctx, note.Unit)
	if err != nil {
		return err
	}
	grid := u.grid()
	if grid == nil {
		return notYet("the unit has no data grid yet")
	}
	text, err := json.Marshal(note)
	if err != nil {
		return invalid("the note cannot be encoded: %v", err)
	}
	object := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "apps/v1", "kind": "Deployment",
		"metadata": map[string]any{
			"name": grid.Metadata.Name, "uid": grid.Metadata.UID, "annotations": map[string]any{noteAnnotation: string(text)},
		},
	}}
	_, err = n.of(deployments).Apply(ctx, grid.Metadata.Name, object, metav1.ApplyOptions{FieldManager: noteManager, Force: true})
	if apierrors.IsConflict(err) {
		return &Error{Kind: ErrNotYet, Reason: "the Deployment " + grid.Metadata.Name + " is just changing", Err: err}
	}
	return n.failed("patch", deployments, err)
}

// Notes returns those of the units of a class, PACKAGE.CLASS, or of all for "".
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
		// A copy of somebody's says nothing of the unit that it was made for.
		meta := grids[i].Metadata
		if note := noteOf(meta); !meta.deleting() && note.Unit != "" && meta.Labels[ownerLabel] == runtimeName(note.Unit) {
			notes = append(notes, note)
		}
	}
	return notes, nil
}

// noteOf reads a note; none where there is none, or nobody can read it.
func noteOf(m metadata) Note {
	var note Note
	if text := m.Annotations[noteAnnotation]; text == "" || json.Unmarshal([]byte(text), &note) != nil {
		return Note{}
	}
	return note
}
