package plan

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

const (
	maxUnitID = 63 // a DNS label
	// maxGridUnitID is the longest unit id that leaves room in a DNS label for what the platform appends: the service
	// of a data grid is named ID-odgm-svc.
	maxGridUnitID = 54
	// maxHoldingUnitID is the longest id with which a unit can have a data grid at all: its pods
	// are labeled ID-odgm. Earlier releases created longer ids, and for those the platform runs
	// only the functions.
	maxHoldingUnitID = 58
	// idHashLength characters of base32 are 80 bits, too many to find a collision by brute force.
	idHashLength = 16
)

// hashCommon returns a digest of what the units of a plan share. It excludes the deployment's generation and the unit's
// id, so a unit keeps its id if an update does not change its content. It includes the sorted ids of all data grid
// nodes but not the names of their clusters, so when one unit moves to another cluster, the other units keep their ids.
//
// The digest is computed over JSON. If a change to model.DeploymentUnit changes this JSON, every unit gets a new id,
// and the release with that change replaces all existing units. A golden test guards against doing this by accident.
func hashCommon(unit model.DeploymentUnit, grid model.UnitODGM, nodes []uint64) [sha256.Size]byte {
	unit.ID, unit.Generation = "", 0
	grid.EnvNodeIDs, grid.NodeID = nil, 0
	unit.ODGM = &grid
	return sha256.Sum256(fmt.Appendf(encode(unit, unit.DeploymentKey), "%d", nodes))
}

// hashTemplate returns a digest of what a deployment requires of its units, regardless of their
// number and location.
func hashTemplate(d *model.Deployment, class model.Class, functions []model.FunctionDeploymentSpec) string {
	functions, _ = unitFunctions(functions, d.Replicas, 0)
	grid := requestedGrid(d, class)
	var nodes map[string][]uint64
	var volume *model.VolumeSpec
	if d.ODGM != nil {
		nodes, volume = d.ODGM.EnvNodeIDs, d.ODGM.Volume
	}
	return shortHash(sha256.Sum256(encode(struct {
		Unit       model.DeploymentUnit
		Templates  map[string]string
		Nodes      map[string][]uint64
		Overrides  map[string]model.EnvOverride `json:",omitempty"`
		Volume     *model.VolumeSpec            `json:",omitempty"`
		Project    string                       `json:",omitempty"`
		Everywhere bool                         `json:",omitempty"`
	}{
		Unit: model.DeploymentUnit{
			DeploymentKey: d.Key, PackageName: d.PackageName, ClassKey: d.ClassKey, Functions: functions,
			FunctionBindings: notNil(class.FunctionBindings), NFRRequirements: d.NFRRequirements,
			ODGM: &grid, Telemetry: fillTelemetry(d.Telemetry),
		},
		Templates: d.EnvTemplates, Nodes: nodes, Overrides: d.EnvOverrides, Volume: volume, Project: projectOfSecrets(d, functions), Everywhere: d.Everywhere(),
	}, d.Key)))
}

func encode(v any, deployment string) []byte {
	content, err := json.Marshal(v)
	if err != nil {
		// Only NaN and infinite numbers fail to encode, and the stored deployment that the plan is based on cannot
		// contain them.
		panic(fmt.Sprintf("plan: encode units of deployment %s: %v", deployment, err))
	}
	return content
}

// unitID derives a unit's id from its content: the same content always gives the same id, and different content a
// different id. common is the result of hashCommon for the plan's units. The unit's own fields are added here, so that
// a plan for many clusters encodes the common part only once. differs is a digest of the unit's functions if they
// differ from the common ones, and otherwise "".
func unitID(common [sha256.Size]byte, unit model.DeploymentUnit, nodes []uint64, differs string) string {
	content := fmt.Appendf(common[:], "%q %q %q %d", unit.TargetEnv, unit.TargetCluster, unit.SelectedTemplate, nodes)
	sum := sha256.Sum256(append(content, differs...))
	return idBase(unit.ClassKey) + "-" + shortHash(sum)
}

func shortHash(sum [sha256.Size]byte) string {
	return strings.ToLower(base32.StdEncoding.EncodeToString(sum[:]))[:idHashLength]
}

// idBase returns the readable part of a unit's id: lower case, DNS-safe, starting with a letter.
func idBase(classKey string) string {
	clean := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return '-'
	}, strings.ToLower(classKey))
	clean = strings.Trim(clean, "-")
	switch {
	case clean == "":
		clean = "x"
	case clean[0] < 'a' || clean[0] > 'z':
		clean = "a" + clean
	}
	return strings.TrimRight(clean[:min(len(clean), maxUnitID-1-idHashLength)], "-")
}
