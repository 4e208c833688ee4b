package client

import (
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"time"

	core "github.com/oprc/oprc-pm/internal/client"
)

// Option changes a single call. One that means nothing to a call makes it fail before anything
// is sent.
type Option struct {
	name string
	// use is what a call must know; 0: every call does.
	use uses
	set func(*call)
}

// uses are the options that a call knows.
type uses uint

const (
	useFresh uses = 1 << iota
	useRefresh
	useCluster
	useVersion
	useAbsent
	useKey
	useWait
	useForce
	useCascade
	useTakeOver
	useStrict

	// What every write of a document knows.
	useWrite = useVersion | useKey
)

// Stale lets the node that is asked answer with what it has, also when it has lost the others.
// [Answer] tells how old that may be.
func Stale() Option { return query(useFresh, "Stale", "consistency", "stale") }

// Lease asks for the newest state, as the default does. Release 0.6 answers it from a lease.
func Lease() Option { return query(useFresh, "Lease", "consistency", "lease") }

// AtLeast waits until the node that is asked knows an index, as that of an [Answer]: with Stale
// it then has all that was written up to there.
func AtLeast(index uint64) Option {
	return query(useFresh, "AtLeast", "min_index", strconv.FormatUint(index, 10))
}

// Refresh has clusters asked for their health now.
func Refresh() Option { return query(useRefresh, "Refresh", "refresh", "true") }

// InCluster limits a call to one cluster.
func InCluster(name string) Option { return query(useCluster, "InCluster", "cluster", name) }

// IfVersion makes a change only to the version of the document that was seen: its
// ResourceVersion, or the Version of a plan. Another one is an ErrConflict.
func IfVersion(version uint64) Option {
	return header(useVersion, "IfVersion", "If-Match", strconv.Quote(strconv.FormatUint(version, 10)))
}

// IfAbsent stores a document only if there is none of its name.
func IfAbsent() Option { return header(useAbsent, "IfAbsent", "If-None-Match", "*") }

// IdempotencyKey names a write: with the same key it is carried out once, also when a program
// that was started again repeats it. Without one every call has a key of its own.
func IdempotencyKey(key string) Option {
	return Option{"IdempotencyKey", useKey, func(k *call) { k.IdempotencyKey = key }}
}

// Wait returns once the outcome is there, or after so long: see [Result.Pending].
func Wait(atMost time.Duration) Option {
	return Option{"Wait", useWait, func(k *call) {
		k.Wait = atMost
		k.Query.Set("wait", atMost.String())
	}}
}

// Force makes a change although something is lost with it, or no cluster can run what it says.
func Force() Option { return query(useForce, "Force", "force", "true") }

// Cascade deletes the deployments of a package with it.
func Cascade() Option { return query(useCascade, "Cascade", "cascade", "true") }

// TakeOver stores deployments although they belong to another package.
func TakeOver() Option { return query(useTakeOver, "TakeOver", "take_over", "true") }

// Strict refuses a text with unknown fields, in the place of a warning.
func Strict() Option { return query(useStrict, "Strict", "strict", "true") }

// Answered tells what an answer says besides its documents. For a list that is done before its
// first item.
func Answered(into *Answer) Option {
	return Option{name: "Answered", set: func(k *call) { k.answer = into }}
}

func query(use uses, option, name, value string) Option {
	return Option{option, use, func(k *call) { k.Query.Set(name, value) }}
}

func header(use uses, option, name, value string) Option {
	return Option{option, use, func(k *call) { k.Header.Set(name, value) }}
}

// Answer is what an answer says besides its documents.
type Answer struct {
	// Index of the state that was read, or of the change that was made. A watch since then has
	// all that comes after it.
	Index uint64
	// Version of the document, for IfVersion; 0: the answer is about several, or none.
	Version uint64
	// RequestID finds the request in the logs of the node.
	RequestID string
	// Warnings are for people: fields and parameters without effect, and the like.
	Warnings []string
	// LastContact is how long ago the node that answered with Stale heard from the leader;
	// negative: never.
	LastContact time.Duration
}

func answerOf(m core.Meta) Answer {
	return Answer{Index: m.Index, Version: m.ResourceVersion, RequestID: m.RequestID, Warnings: m.Warnings, LastContact: m.LastContact}
}

// call is a request in the making.
type call struct {
	core.Request
	uses   uses
	answer *Answer
	// partial: of clusters that do not answer, the list lacks what they have.
	partial bool
}

// with applies options.
func (k *call) with(opts []Option) error {
	if k.Query == nil {
		k.Query = url.Values{}
	}
	if k.Header == nil {
		k.Header = http.Header{}
	}
	for _, o := range opts {
		if o.set == nil || o.use&^k.uses != 0 {
			return fmt.Errorf("the option %s means nothing to %s %s", o.name, k.Method, k.Path)
		}
		o.set(k)
	}
	return nil
}

// subject is the last name in the path.
func (k *call) subject() string {
	name, err := url.PathUnescape(path.Base(k.Path))
	if err != nil {
		return ""
	}
	return name
}

func (k *call) answered(m core.Meta) {
	if k.answer != nil {
		*k.answer = answerOf(m)
	}
}
