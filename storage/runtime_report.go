package storage

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// RecordRuntimeStates stores the runtime states of units, and removes those of deleted units. A
// state that a client wrote under such a key is left unchanged.
type RecordRuntimeStates struct {
	Put    []RuntimeReport
	Remove []string
}

func (RecordRuntimeStates) command() {}

// RuntimeReport is the runtime state of a unit. It belongs to the project of its deployment, and is
// skipped if the deployment is gone.
type RuntimeReport struct {
	Key, Cluster, Deployment string
	// Document is the user line (model.EncodeRuntimeState).
	Document []byte
}

// NewRuntimeReport creates the report that stores s.
func NewRuntimeReport(s model.RuntimeState) (RuntimeReport, error) {
	document, err := model.EncodeRuntimeState(s)
	if err != nil {
		return RuntimeReport{}, fmt.Errorf("encode runtime state: %w", err)
	}
	return RuntimeReport{Key: strings.Clone(s.Key), Cluster: s.Cluster, Deployment: s.DeploymentID, Document: document}, nil
}

// reportedMark begins the observed members of a runtime state that the control plane wrote.
const reportedMark = `"cluster":`

// Observed returns the members of the system line that name the cluster.
func (r RuntimeReport) Observed() []byte { return appendJSONText([]byte(reportedMark), r.Cluster) }

// IsReported reports whether the control plane wrote a runtime state, judging by its observed
// members.
func IsReported(observed []byte) bool { return bytes.HasPrefix(observed, []byte(reportedMark)) }
