package cluster

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Every server applies every log entry, and stops at one that it cannot decode. So the leader
// accepts a command only if all servers can decode it. That includes non-voters and servers that
// are down, since they read the log later.
//
// Each node reports the feature level of its release, by gossip and in its status. The other nodes
// keep that level on disk, for the time when the node is down.

// release describes what a release can decode. It includes all earlier releases.
type release struct {
	name string
	// level is the number that its nodes report.
	level int
	// maxKind is its newest kind of command.
	maxKind byte
	// format is a format of the state that no earlier release opens, or 0.
	format int
}

const (
	// untoldFeatures is the level of nodes that report none.
	untoldFeatures = 1
	// vouchingFeatures is the first level whose leaders accept a follower's term with its request
	// for a read index.
	vouchingFeatures = 14
)

// copiesModules is the release whose nodes copy modules to a majority.
var copiesModules = release{name: "0.8", level: 16, maxKind: 34}

// releases is append-only. A new kind of command belongs to the last row, while that is unreleased.
var releases = []release{
	{name: "0.1", level: untoldFeatures, maxKind: 14},
	{name: "0.2", level: 2, maxKind: 17},
	{name: "0.6", level: vouchingFeatures, maxKind: 34},
	{name: "0.7", level: 15, maxKind: 34},
	copiesModules,
	{name: "0.9", level: 18, maxKind: 36, format: storage.SitesFormat},
	{name: "0.10", level: 19, maxKind: 38, format: storage.PinnedClassFormat},
	{name: "0.11", level: 20, maxKind: 42, format: storage.OlderEventsFormat},
	{name: "0.12", level: 21, maxKind: 44, format: storage.PublicationsFormat},
	{name: "0.13", level: 22, maxKind: 44},
	{name: "0.14", level: 23, maxKind: 44},
	{name: "1.0", level: 24, maxKind: 45, format: storage.DefaultsFormat},
}

// ownFeatures is the level of this program.
var ownFeatures = releases[len(releases)-1].level

// KnowFields returns an error if some server would plan a document without the fields that a
// release added. since is the name of that release, as in the tag of the fields.
func (n *Node) KnowFields(since string) error {
	for _, r := range releases {
		if r.name == since {
			return n.allHave(r)
		}
	}
	return fmt.Errorf("release %s has no feature level", since)
}

// firstWith finds the first release that decodes a kind of command.
func firstWith(kind byte) (release, bool) {
	for _, r := range releases {
		if kind <= r.maxKind {
			return r, true
		}
	}
	return release{}, false
}

// features returns the feature level that this node reports.
func (n *Node) features() int {
	if n.cfg.Features > 0 {
		return n.cfg.Features
	}
	return ownFeatures
}

// featuresOf returns the level that a server last reported, or false if the server was never seen.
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
		return nil // malformed; decoding will report that
	}
	f, ok := firstWith(kind)
	if !ok {
		return model.Errorf(model.CodeFailedPrecondition,
			"the leader %s runs release %s, which does not know this change (kind %d): every node needs the release that introduced it",
			n.cfg.NodeName, cmp.Or(n.cfg.Version, "unknown"), kind)
	}
	return n.allHave(f)
}

// allHave returns an error if some server is older than a release.
func (n *Node) allHave(f release) error {
	if f.level <= untoldFeatures {
		return nil // every release has it
	}
	var behind []string
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		id := string(s.ID)
		switch level, known := n.featuresOf(id); {
		case !known && f.level <= n.levelOfFormat(): // an older server could not open the state anyway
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
		"this change needs release %s or a later one on every node: %s must be upgraded, or removed from the cluster; nothing was changed",
		f.name, strings.Join(behind, ", "))
}

// levelOfFormat returns the level that a server is known to need to open the local state, or 0.
func (n *Node) levelOfFormat() (level int) {
	format := 0
	_, err := n.fsm.View(func(r storage.Reader) (err error) {
		format, err = storage.FormatOfContent(r)
		return err
	})
	if err != nil {
		return 0
	}
	for _, r := range releases {
		if r.format != 0 && r.format <= format {
			level = r.level
		}
	}
	return level
}

// forAll converts a command to its older form, if it has one and some server could not decode the
// new form. That keeps the features of earlier releases working while releases are mixed.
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

// toldFeatures formats the level that a node reported; 0 stands for the releases that report none.
func toldFeatures(level int) string { return strconv.Itoa(max(level, untoldFeatures)) }
