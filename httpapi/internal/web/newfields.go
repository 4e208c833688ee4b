package web

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

var overridesMark = []byte(`"env_overrides":{`)

// CheckNewFields refuses a document while some node would ignore one of its fields when planning.
// Otherwise the units would be replaced whenever that node became the leader.
func (n *Node) CheckNewFields(cmd storage.Command) error {
	var document []byte
	switch c := cmd.(type) {
	case storage.Together:
		for _, one := range c.Commands {
			if err := n.CheckNewFields(one); err != nil {
				return err
			}
		}
	case storage.PutCluster:
		return n.checkWindow(c.Document)
	case storage.PutAccess:
		return n.checkRoles(c.Records)
	case storage.PutPackage:
		document = c.Document
	case storage.PutDeployment:
		document = c.Document
		if n.Understood != nil && bytes.Contains(document, overridesMark) {
			if err := n.Understood(storage.RecordRuntimeStates{}); err != nil {
				return err
			}
		}
	}
	if document == nil || n.KnowFields == nil || n.KnowFields(storage.NewestFields) == nil { // a release knows the fields of all earlier ones
		return nil
	}
	for _, f := range storage.NewFields {
		if !f.IsIn(document) {
			continue
		}
		if err := n.KnowFields(f.Since); err != nil {
			return model.Errorf(model.CodeOf(err), "%s: %v", f.Name, err)
		}
	}
	return nil
}

// checkRoles refuses a grant of the role publisher while some node would give it no rights.
func (n *Node) checkRoles(records []storage.AccessRecord) error {
	for _, record := range records {
		if g, _ := model.ParseGrant(record.Document); g.Role != model.RolePublisher || n.KnowFields == nil { // other records have no role
			continue
		}
		if err := n.KnowFields("0.13"); err != nil {
			return model.Errorf(model.CodeOf(err), "the role publisher: %v", err)
		}
	}
	return nil
}

// checkWindow refuses a cluster with a window while some node would ignore that.
func (n *Node) checkWindow(document []byte) error {
	var c model.Cluster
	if err := json.Unmarshal(slices.Concat([]byte("{"), document, []byte("}")), &c); err != nil || c.Window == "" || n.KnowFields == nil {
		return err
	}
	if err := n.KnowFields("0.10"); err != nil {
		return model.Errorf(model.CodeOf(err), "window: %v", err)
	}
	return nil
}
