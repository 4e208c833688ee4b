package model

import (
	jsonv1 "encoding/json"
	"encoding/json/v2"
	"fmt"
	"strings"
)

// documentOptions defines how documents are written: fields in struct order, map keys sorted, no
// HTML escaping, nil lists and maps as empty ones, and omitempty as in encoding/json (an empty
// object is kept).
var documentOptions = json.JoinOptions(
	json.Deterministic(true),
	jsonv1.OmitEmptyWithLegacySemantics(true),
)

// EncodePackage returns the user line of the stored document: the members of the JSON object
// without the braces. It omits Meta, which the store writes, and embedded deployments, which are
// separate documents. Equal packages give equal bytes.
func EncodePackage(p Package) ([]byte, error) {
	p.Meta = Meta{}
	p.Deployments = nil
	return encodeMembers("package", &p)
}

// EncodeDeployment is EncodePackage for a deployment; the observed state is left
// out too.
func EncodeDeployment(d Deployment) ([]byte, error) {
	d.Meta = Meta{}
	d.DeploymentObserved = DeploymentObserved{}
	return encodeMembers("deployment", &d)
}

// EncodeRuntimeState is EncodePackage for a runtime state.
func EncodeRuntimeState(s RuntimeState) ([]byte, error) {
	s.Meta, s.RuntimeObserved = Meta{}, RuntimeObserved{}
	return encodeMembers("runtime state", &s)
}

// EncodeCluster is EncodePackage for a cluster. ManagedBy is part of the line.
func EncodeCluster(c Cluster) ([]byte, error) {
	c.Meta, c.Health, c.Units = Meta{}, nil, nil
	return encodeMembers("cluster", &c)
}

// EncodeClusterHealth encodes a cluster's health as a JSON object for storage.
func EncodeClusterHealth(h ClusterHealth) ([]byte, error) {
	return encodeObject("cluster health", &h)
}

// EncodeRevision encodes a revision as a JSON object for storage. It keeps only the user-written
// part of the deployment.
func EncodeRevision(r Revision) ([]byte, error) {
	r.Deployment.Meta = Meta{}
	r.Deployment.DeploymentObserved = DeploymentObserved{}
	return encodeObject("revision", &r)
}

// EncodeEvent encodes an event as a JSON object for storage, with the sequence as the first member.
// The event's text may come from other systems, in any encoding.
func EncodeEvent(e Event) ([]byte, error) {
	for _, text := range []*string{&e.Kind, &e.Name, &e.Reason, &e.Message, &e.Cluster, &e.Unit} {
		*text = strings.ToValidUTF8(*text, "\uFFFD")
	}
	return encodeObject("event", &e)
}

// encodeObject encodes a struct. what names it in an error.
func encodeObject(what string, v any) ([]byte, error) {
	object, err := json.Marshal(v, documentOptions)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", what, err)
	}
	return object, nil
}

// encodeMembers is encodeObject without the braces. All system fields are omitted when zero, so
// they leave no trace.
func encodeMembers(what string, v any) ([]byte, error) {
	object, err := encodeObject(what, v)
	if err != nil {
		return nil, err
	}
	return object[1 : len(object)-1], nil
}

// parseStored decodes a stored document, and passes it to complete unless that is nil. what names it in an error.
func parseStored[T any](what string, doc []byte, complete func(*T)) (none T, _ error) {
	var v T
	if err := json.Unmarshal(doc, &v); err != nil {
		return none, fmt.Errorf("parse stored %s: %w", what, err)
	}
	if complete != nil {
		complete(&v)
	}
	return v, nil
}

// ParsePackage decodes a stored document, including system fields. It ignores unknown fields, which
// a newer release may have written.
func ParsePackage(doc []byte) (Package, error) {
	return parseStored("package", doc, (*Package).SetDefaults)
}

// ParseDeployment is ParsePackage for a deployment.
func ParseDeployment(doc []byte) (Deployment, error) {
	return parseStored("deployment", doc, (*Deployment).SetDefaults)
}

// ParseRuntimeState is ParsePackage for a runtime state.
func ParseRuntimeState(doc []byte) (RuntimeState, error) {
	return parseStored[RuntimeState]("runtime state", doc, nil)
}

// ParseUnit decodes a stored unit record.
func ParseUnit(doc []byte) (UnitStatus, error) {
	return parseStored("unit", doc, func(u *UnitStatus) { *u = u.WithReason() })
}

// ParseCluster is ParsePackage for a cluster.
func ParseCluster(doc []byte) (Cluster, error) {
	return parseStored("cluster", doc, (*Cluster).SetDefaults)
}

// ParseClusterHealth decodes the recorded health of a cluster.
func ParseClusterHealth(doc []byte) (ClusterHealth, error) {
	return parseStored[ClusterHealth]("cluster health", doc, nil)
}

// ParseRevision decodes a stored revision.
func ParseRevision(doc []byte) (Revision, error) {
	return parseStored("revision", doc, func(r *Revision) { r.Deployment.SetDefaults() })
}

// ParseEvent decodes a stored event.
func ParseEvent(doc []byte) (Event, error) {
	return parseStored[Event]("event", doc, nil)
}
