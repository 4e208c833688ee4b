package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// An entry of the log is applied by every server, and one that cannot decode it
// stops: leaving it out would make it differ from the others. So a leader takes a
// command only when every server of the configuration is known to decode it,
// voter or not, alive or not: who is down now will read the log later.
//
// Each node tells which features it has, as a number, because a release has all
// that earlier ones have: by gossip, and in its answers about its status. The
// newest that was heard of each server is kept on disk, for the time when it is
// silent.

// feature is what a release added to the log.
type feature struct {
	// level is what nodes tell that have it and all before it.
	level int
	name  string
	// release is the first that has it.
	release string
	// kinds of commands that others cannot decode.
	kinds []byte
}

// untoldFeatures is what nodes have that tell of none: those of releases before
// features were told.
const untoldFeatures = 1

// features are append-only. A new kind of command belongs to a new feature, or to
// one that no release has yet.
var features = []feature{
	{level: untoldFeatures, name: "documents", release: "0.1", kinds: []byte{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14}},
	{level: 2, name: "restore", release: "0.2", kinds: []byte{15, 16, 17}},
	{level: 3, name: "platform", release: "0.6", kinds: []byte{18, 19}},
	{level: 4, name: "ownership", release: "0.6", kinds: []byte{20, 21}},
	{level: 5, name: "identity", release: "0.6", kinds: []byte{22, 23, 24}},
	{level: 6, name: "audit", release: "0.6", kinds: []byte{25}},
	{level: 7, name: "requests", release: "0.6", kinds: []byte{26}},
	{level: 8, name: "senders", release: "0.6", kinds: []byte{27}},
	{level: 9, name: "projects", release: "0.6", kinds: []byte{28, 29, 30}},
	{level: 10, name: "webhooks", release: "0.6", kinds: []byte{31}},
	{level: 11, name: "runtime states of units, and env_overrides", release: "0.6", kinds: []byte{32}},
	{level: 12, name: "scripts", release: "0.6", kinds: []byte{33}},
	{level: vouchingFeatures, name: "questions for a read index with a term", release: "0.6"},
	{level: 14, name: "records of one deployment among those of its name", release: "0.6", kinds: []byte{34}},
	newFields,
}

// newFields are those of documents that are tagged since:"0.7".
var newFields = feature{level: 15, name: "new fields of documents", release: "0.7"}

// KnowNewFields says which server would plan a document without its newFields.
func (n *Node) KnowNewFields() error { return n.allHave(newFields) }

// vouchingFeatures is what a leader has that takes a follower's term with its question for a
// read index.
const vouchingFeatures = 13

// ownFeatures is what this program has.
var ownFeatures = features[len(features)-1].level

// featureOf finds what a node must have to decode commands of a kind.
func featureOf(kind byte) (feature, bool) {
	for _, f := range features {
		if slices.Contains(f.kinds, kind) {
			return f, true
		}
	}
	return feature{}, false
}

// features is what this node tells.
func (n *Node) features() int {
	if n.cfg.Features > 0 {
		return n.cfg.Features
	}
	return ownFeatures
}

// featuresOf is what a server told last, and false when it was never heard of.
func (n *Node) featuresOf(id string) (int, bool) {
	if id == n.id.serverID {
		return n.features(), true
	}
	level, err := strconv.Atoi(n.levels.lookup(id))
	return level, err == nil
}

// Understood refuses a command that some server could not decode, as Apply would.
func (n *Node) Understood(command storage.Command) error {
	data, err := fsm.EncodeProposal(storage.Proposal{Request: storage.Request{Command: command}})
	if err != nil {
		return err
	}
	return n.understood(data)
}

// understood refuses a command that some server could not decode.
func (n *Node) understood(data []byte) error {
	kind := fsm.PeekKind(data)
	if kind == 0 {
		return nil // malformed, which is found out where it is decoded
	}
	f, ok := featureOf(kind)
	if !ok {
		return model.Errorf(model.CodeFailedPrecondition,
			"%s, which leads, runs release %s, and that does not know this change (kind %d): every node needs the release that it comes from",
			n.cfg.NodeName, orUnknown(n.cfg.Version), kind)
	}
	return n.allHave(f)
}

// allHave refuses a feature that some server lacks.
func (n *Node) allHave(f feature) error {
	if f.level <= untoldFeatures {
		return nil // every release has it
	}
	var behind []string
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		id := string(s.ID)
		switch level, known := n.featuresOf(id); {
		case !known:
			behind = append(behind, fmt.Sprintf("%s (never heard of)", n.labelOf(id)))
		case level < f.level:
			behind = append(behind, n.labelOf(id))
		}
	}
	if len(behind) == 0 {
		return nil
	}
	return model.Errorf(model.CodeFailedPrecondition,
		"%q needs release %s or a later one on every node: %s must be upgraded, or removed from the cluster; nothing was changed",
		f.name, f.release, strings.Join(behind, ", "))
}

// forAll returns a command in an earlier form where some server could not decode it and
// there is one: what earlier releases do goes on working while releases are mixed.
func (n *Node) forAll(data []byte) []byte {
	for n.understood(data) != nil {
		earlier := fsm.Earlier(data)
		if earlier == nil {
			break
		}
		data = earlier
	}
	return data
}

// labelOf names a server, and the release it runs, as far as they are known.
func (n *Node) labelOf(id string) string {
	label := n.serverName(id)
	if label == "" {
		label = id
	}
	version := n.cfg.Version
	if id != n.id.serverID {
		m, _ := n.gossip.member(id)
		version = m.Version
	}
	if version != "" {
		label += " (release " + version + ")"
	}
	return label
}

func orUnknown(version string) string {
	if version == "" {
		return "unknown"
	}
	return version
}

// toldFeatures reads what a node told: nothing stands for the releases that did
// not tell.
func toldFeatures(level int) string { return strconv.Itoa(max(level, untoldFeatures)) }
