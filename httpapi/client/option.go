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

// Option modifies a single call. If the call does not support the option, it fails before anything
// is sent.
type Option struct {
	name string
	// use is the flag that a call must have to accept the option; 0 means that every call accepts it.
	use uses
	set func(*call)
}

// uses is the set of options that a call supports.
type uses uint

const (
	useFresh uses = 1 << iota
	useRefresh
	useReplicas
	useCluster
	useVersion
	useAbsent
	useKey
	useWait
	useForce
	useCascade
	useTakeOver
	useStrict
	useOverwrite
	usePrefix
	useAllow
	useAsVersion

	// The options that every write of a document supports.
	useWrite = useVersion | useKey
)

// Stale lets a node respond from its local state, even if it has lost contact with the other nodes.
// [Answer] reports how old that state may be.
func Stale() Option { return query(useFresh, "Stale", "consistency", "stale") }

// Lease asks for the newest state, unlike [Stale]. That is the default.
func Lease() Option { return query(useFresh, "Lease", "consistency", "lease") }

// AtLeast waits until the node has applied an index, such as the one in an [Answer]. Even with
// Stale, the result then includes all writes up to that index.
func AtLeast(index uint64) Option {
	return query(useFresh, "AtLeast", "min_index", strconv.FormatUint(index, 10))
}

// Refresh probes the clusters' health now.
func Refresh() Option { return query(useRefresh, "Refresh", "refresh", "true") }

// WithReplicas makes a deployment's tree count the pods of each function, by asking Kubernetes.
func WithReplicas() Option { return query(useReplicas, "WithReplicas", "replicas", "true") }

// InCluster limits a call to one cluster.
func InCluster(name string) Option { return query(useCluster, "InCluster", "cluster", name) }

// WithPrefix limits [Objects.Export] to the objects whose ids begin with a text.
func WithPrefix(text string) Option { return query(usePrefix, "WithPrefix", "prefix", text) }

// IfVersion makes a change only if the document still has the given version: its ResourceVersion,
// or the Version of a plan. Otherwise the call returns ErrConflict.
func IfVersion(version uint64) Option {
	return header(useVersion, "IfVersion", "If-Match", strconv.Quote(strconv.FormatUint(version, 10)))
}

// IfAbsent stores a document only if none with its name exists.
func IfAbsent() Option { return header(useAbsent, "IfAbsent", "If-None-Match", "*") }

// IdempotencyKey identifies a write. Writes with the same key are applied only once, even if a
// restarted program repeats them. By default, every call gets its own key.
func IdempotencyKey(key string) Option {
	return Option{"IdempotencyKey", useKey, func(k *call) { k.IdempotencyKey = key }}
}

// Wait makes a call wait for the outcome, up to the given time. See [Result.Pending].
func Wait(atMost time.Duration) Option {
	return Option{"Wait", useWait, func(k *call) {
		k.ExtraTimeout = atMost
		k.Query.Set("wait", atMost.String())
	}}
}

// Force makes a change even if it loses something, or if no cluster can run it.
func Force() Option { return query(useForce, "Force", "force", "true") }

// Cascade deletes a package's deployments along with the package.
func Cascade() Option { return query(useCascade, "Cascade", "cascade", "true") }

// TakeOver stores deployments even if they belong to another package.
func TakeOver() Option { return query(useTakeOver, "TakeOver", "take_over", "true") }

// Strict refuses a manifest with unknown fields, instead of warning about them.
func Strict() Option { return query(useStrict, "Strict", "strict", "true") }

// Allow lets a call go ahead that the server would refuse as a likely mistake. Such a refusal is an [Error] with
// model.ReasonMistake, whose Subjects list the reasons to pass to Allow.
func Allow(reasons ...string) Option {
	return Option{"Allow", useAllow, func(k *call) { k.Query["allow"] = append(k.Query["allow"], reasons...) }}
}

// Overwrite lets an import replace objects that exist with other contents.
func Overwrite() Option { return query(useOverwrite, "Overwrite", "overwrite", "true") }

// Answered stores the response's metadata in into. For a list, this happens before the first item.
func Answered(into *Answer) Option {
	return Option{name: "Answered", set: func(k *call) { k.answer = into }}
}

func query(use uses, option, name, value string) Option {
	return Option{option, use, func(k *call) { k.Query.Set(name, value) }}
}

func header(use uses, option, name, value string) Option {
	return Option{option, use, func(k *call) { k.Header.Set(name, value) }}
}

// Answer is the metadata of a response.
type Answer struct {
	// Index is the log index of the state that was read, or of the change that was made. A watch
	// from this index gets every later change.
	Index uint64
	// Version is the document's version, for IfVersion. It is 0 unless the response concerns
	// exactly one document.
	Version uint64
	// RequestID identifies the request in the node's logs.
	RequestID string
	// Warnings are human-readable, and report things such as fields and parameters that have no
	// effect.
	Warnings []string
	// LastContact is, with Stale, how long ago the responding node heard from the leader. Negative
	// means never.
	LastContact time.Duration
}

func answerOf(m core.Meta) Answer {
	return Answer{Index: m.Index, Version: m.ResourceVersion, RequestID: m.RequestID, Warnings: m.Warnings, LastContact: m.LastContact}
}

// call is a request under construction.
type call struct {
	core.Request
	uses   uses
	answer *Answer
	// partial is true if the list may lack the items of clusters that do not respond.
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
			return fmt.Errorf("the option %s does not apply to %s %s", o.name, k.Method, k.Path)
		}
		o.set(k)
	}
	return nil
}

// subject returns the last segment of the path, which names the resource.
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
