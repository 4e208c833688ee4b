package storage

import (
	"fmt"
	"strconv"
)

// FormatKey holds the format of the state, as decimal text. A state without it has
// FirstFormat.
var FormatKey = []byte("system/format")

const (
	// FirstFormat is the format of every state until it uses a feature that earlier releases would
	// mishandle.
	FirstFormat = 1
	// ContentFormat is the format of a state whose units keep their ids when they change, so an id
	// may no longer match what its unit runs. A release that does not know this would replace all
	// those units, and their objects would be lost.
	ContentFormat = 2
	// AccessFormat is the format of a state with access control. A release that does not know it
	// would give everyone full access.
	AccessFormat = 3
	// ProjectsFormat is the format of a state with projects or scripts. A release that does not
	// know projects would drop the project of each document that it changes, and so show the
	// document to users of other projects. It would also leave scripts behind when it deletes their
	// package.
	ProjectsFormat = 4
	// SitesFormat is the format of a state with the records of sites, or with placement.everywhere. A release that
	// does not know it would move deployments away from the sites.
	SitesFormat = 5
	// PinnedClassFormat is the format of a state in which a rollback has pinned a class. A release that does
	// not know it would run the pinned functions with the package's class, whose methods may lead nowhere.
	// A restore of objects raises the state to it too, because such a release would serve the replaced claim.
	PinnedClassFormat = 6
	// OlderEventsFormat is the format of a state that keeps events beyond the newest MaxEvents. A release that does
	// not know it would drop them, and so its replica would differ from the others.
	// A group raises the state to it too, because such a release would roll out each member by itself.
	OlderEventsFormat = 7
	// PublicationsFormat is the format of a state that has had a publication. A release that does not know it would
	// deliver nothing, and would leave the record to the next deployment with that key.
	PublicationsFormat = 8
	// DefaultsFormat is the format of a state in which a deployment has had the safe model.DeploymentDefaults. A release
	// that does not know them would plan it in memory and without its CPU limit, and would erase the record.
	DefaultsFormat = 9
	// VersionsFormat is the format of a state that has had a version, a constraint or a protection. A release that does not
	// know them would give each pinned deployment the latest content, and would let a developer change a protected one.
	VersionsFormat = 10
)

// EverywhereMark is in the document of a deployment if it has placement.everywhere. Quotes are escaped in users'
// text, so it never matches there.
var EverywhereMark = []byte(`"placement":{"everywhere":true`)

// PinnedClassMark is EverywhereMark for rollout.pinned_class.
var PinnedClassMark = []byte(`"pinned_class":{"key":`)

// SafeDefaultsMark is EverywhereMark for the defaults, which are among the observed fields.
var SafeDefaultsMark = []byte(`"defaults":{"safe":true`)

// Format returns the format of the state behind r. Every copy of the state records it in its
// header: files, snapshots, backups, the head in etcd.
func Format(r Reader) (int, error) {
	format, err := FormatOfContent(r)
	if err != nil || format > AccessFormat {
		return format, err
	}
	guarded, err := HoldsAccess(r)
	if guarded {
		format = AccessFormat
	}
	return format, err
}

// FormatOfContent returns the value of FormatKey. From ContentFormat on, units may differ from
// their ids.
func FormatOfContent(r Reader) (int, error) {
	value, err := r.Get(FormatKey)
	if err != nil {
		return 0, err
	}
	return ParseFormat(value)
}

// ParseFormat parses the value of FormatKey; nil means that the key is absent.
func ParseFormat(value []byte) (int, error) {
	if value == nil {
		return FirstFormat, nil
	}
	format, err := strconv.ParseUint(string(value), 10, 8)
	if err != nil || format <= FirstFormat {
		return 0, fmt.Errorf("%s is damaged: %.20q", FormatKey, value)
	}
	return int(format), nil
}
