package fsm

import (
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// maxTerm limits every name and index term, in bytes. It is far above what model allows, and far
// below what the state file accepts as part of a key.
const maxTerm = 4 << 10

// checkStorable is the last check before the log. Package model has validated names and documents
// long before. This only checks for what the key space cannot hold, because an entry that no
// replica can apply stops all of them, again after every restart.
func checkStorable(r storage.Request) error {
	if len(r.ID) > storage.MaxRequestID {
		return model.Errorf(model.CodeInvalid, "request id: at most %d bytes", storage.MaxRequestID)
	}
	var c storableCheck
	c.from(r.From)
	c.command(r.Command)
	return c.result()
}

// command checks one command.
func (c *storableCheck) command(command storage.Command) {
	switch command := command.(type) {
	case storage.MintClusterID:
		c.term("cluster id", command.ClusterID)
	case storage.PutPackage:
		c.mode(command.Mode)
		c.name("package", command.Name)
		c.document(command.Document)
		c.terms("tag", command.Tags)
		c.terms("dependency", command.Dependencies)
	case storage.PutVersion:
		c.name("package", command.Package)
		c.name("version", command.Version)
		c.term("digest", command.Digest)
		c.document(command.Document)
	case storage.DeletePackage:
		c.name("package", command.Name)
	case storage.PutDeployment:
		c.deployment(command)
	case storage.DeleteDeployment:
		c.name("deployment", command.Key)
	case storage.RecordUnitStatus:
		c.record(command)
	case storage.RecordGroup:
		c.group(command)
	case storage.TakeOver:
		c.deployment(command.Deployment)
		if command.Units.Deployment != command.Deployment.Key {
			c.fail("units of another deployment: %.64q", command.Units.Deployment)
		}
		c.record(command.Units)
	case storage.PutCluster:
		c.mode(command.Mode)
		c.name("cluster", command.Name)
		c.document(command.Document)
	case storage.DeleteCluster:
		c.name("cluster", command.Name)
	case storage.RecordClusterHealth:
		for _, health := range command.Clusters {
			c.name("cluster", health.Name)
		}
		c.events(command.Events)
	case storage.RecordEvents:
		c.events(command.Events)
	case storage.StageRestore:
		c.name("restore", command.ID)
	case storage.AbortRestore:
		c.name("restore", command.ID)
	case storage.CommitRestore:
		c.name("restore", command.ID)
	case storage.UpdateRuntimeState:
		c.name("runtime state", command.Key)
		c.document(command.Document)
	case storage.PutScript:
		c.name("package", command.Package)
		c.name("class", command.Class)
	case storage.RecordRuntimeStates:
		c.reports(command)
	case storage.Together:
		c.together(command)
	default:
		c.ofPlatform(command)
	}
}

// ofPlatform checks a command that is not about a user's document.
func (c *storableCheck) ofPlatform(command storage.Command) {
	switch command := command.(type) {
	case storage.MovePackages:
		for _, name := range command.Names {
			c.name("package", name)
		}
		if !model.ValidProject(command.Project) {
			c.fail("%.64q is no name of a project", command.Project)
		}
	case storage.PutAccess:
		for _, r := range command.Records {
			c.access(r.Key)
			c.document(r.Document)
		}
	case storage.PutSite:
		c.name("cluster", command.Cluster)
		c.document(command.Document)
	case storage.PutPublications:
		c.name("deployment", command.Deployment)
		c.document(command.Document)
	case storage.PutObjectRestore:
		c.name("deployment", command.Deployment)
		c.name("cluster", command.Cluster)
	case storage.RecordAuditHash:
		c.name("node", command.Node)
		c.term("hash", command.Hash)
	case storage.RecordSent:
		for _, sent := range command.Webhooks {
			c.name("webhook", sent.Webhook)
		}
	case storage.DeleteAccess:
		for _, key := range command.Keys {
			c.access(key)
		}
	}
}

// storableCheck keeps the first problem that it finds.
type storableCheck struct{ err *model.Error }

func (c *storableCheck) result() error {
	if c.err == nil {
		return nil
	}
	return c.err
}

func (c *storableCheck) fail(format string, args ...any) {
	if c.err == nil {
		c.err = model.Errorf(model.CodeInvalid, format, args...)
	}
}

// mode checks for an unknown mode, which would stop every node that decodes it.
func (c *storableCheck) mode(mode storage.PutMode) {
	if mode > storage.Update {
		c.fail("unknown put mode %d", mode)
	}
}

// name checks a part of a document's key, where slashes separate the parts.
func (c *storableCheck) name(what, name string) {
	c.term(what, name)
	if strings.Contains(name, "/") {
		c.fail("%s: a name has no slash: %.64q", what, name)
	}
}

// term checks a part of an index key, where a NUL ends the term.
func (c *storableCheck) term(what, term string) {
	switch {
	case term == "":
		c.fail("%s: must not be empty", what)
	case len(term) > maxTerm:
		c.fail("%s: at most %d bytes", what, maxTerm)
	case strings.Contains(term, "\x00"):
		c.fail("%s: must not hold a NUL: %.64q", what, term)
	}
}

func (c *storableCheck) terms(what string, terms []string) {
	for _, term := range terms {
		c.term(what, term)
	}
}

func (c *storableCheck) deployment(command storage.PutDeployment) {
	c.mode(command.Mode)
	c.name("deployment", command.Key)
	c.document(command.Document)
	c.name("package", command.Package)
	c.terms("environment", command.Environments)
}

func (c *storableCheck) record(command storage.RecordUnitStatus) {
	c.name("deployment", command.Deployment)
	for _, unit := range command.Put {
		c.name("cluster", unit.Cluster)
		c.name("unit", unit.ID)
	}
	if command.Revision != nil && command.Revision.Revision == 0 {
		c.fail("revision: counts from 1")
	}
	c.events(command.Events)
}

// events checks what becomes part of an index key: the subject.
func (c *storableCheck) events(events []model.Event) {
	for _, event := range events {
		c.name("kind of an event", event.Kind)
		c.term("subject of an event", event.Name)
	}
}

// access checks the key of an access record.
func (c *storableCheck) access(key string) {
	kind, name, _ := strings.Cut(key, "/")
	c.name("kind of an access record", kind)
	c.name("access record", name)
}

func (c *storableCheck) document(userLine []byte) {
	if len(userLine) == 0 {
		c.fail("document: must not be empty")
	}
}
