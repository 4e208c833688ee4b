package web

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// nextTag cuts the first entity tag off the list in If-Match or If-None-Match. version is 0 if the
// tag is not one of ours.
//
// Proxies that compress responses modify the tags: W/"7", "7-gzip", "7;br". These still refer to
// the same document.
func nextTag(list []byte) (version uint64, rest []byte) {
	tag, rest, _ := bytes.Cut(list, []byte(","))
	tag = bytes.TrimPrefix(bytes.TrimSpace(tag), []byte("W/"))
	if len(tag) >= 2 && tag[0] == '"' && tag[len(tag)-1] == '"' {
		tag = tag[1 : len(tag)-1]
		if i := bytes.IndexAny(tag, "-;"); i > 0 && isCoding(tag[i:]) {
			tag = tag[:i]
		}
	}
	const digits = 19 // enough for any number that fits
	if len(tag) == 0 || len(tag) > digits {
		return 0, rest
	}
	for _, c := range tag {
		if c < '0' || c > '9' {
			return 0, rest
		}
		version = version*10 + uint64(c-'0')
	}
	return version, rest
}

// isCoding reports whether mark is a suffix that proxies add to a tag: separators and the name of a
// content coding.
func isCoding(mark []byte) bool {
	name := bytes.TrimLeft(mark, "-;")
	return len(name) > 0 && !bytes.ContainsFunc(name, func(r rune) bool { return r < 'a' || r > 'z' })
}

// MatchesTag reports whether an If-None-Match header names the version.
func MatchesTag(header []byte, version uint64) bool {
	if string(bytes.TrimSpace(header)) == "*" {
		return true
	}
	for len(header) > 0 {
		var named uint64
		if named, header = nextTag(header); named == version {
			return true
		}
	}
	return false
}

// Precondition is what If-Match and If-None-Match ask for.
type Precondition struct {
	// Version, if not 0, is the resource version that must be current. Any version in others is
	// also accepted.
	Version uint64
	Others  []uint64
	// Exists is set by If-Match: *, absent by If-None-Match: *.
	Exists, absent bool
	// taken is the version that exists although the request requires that none does. The store
	// makes the refusal, not this earlier check, because the store recognizes a retried request
	// that created the document itself.
	taken uint64
}

// precondition reads If-Match: "7", several such tags, or *; and If-None-Match: *.
func (rq Request) precondition() (Precondition, error) {
	var pre Precondition
	if raw := bytes.TrimSpace(rq.Ctx.Request.Header.Peek(fasthttp.HeaderIfNoneMatch)); len(raw) > 0 {
		if string(raw) != "*" {
			return pre, InvalidField("If-None-Match", "header If-None-Match of a write must be *, not %q", Printable(raw))
		}
		pre.absent = true
	}
	raw := bytes.TrimSpace(rq.Ctx.Request.Header.Peek(fasthttp.HeaderIfMatch))
	if string(raw) == "*" {
		pre.Exists = true
		return pre, nil
	}
	for list := raw; len(list) > 0; {
		var version uint64
		if version, list = nextTag(list); version == 0 {
			return pre, InvalidField("If-Match", `header If-Match must name resource versions such as "7", or be *, not %q`, Printable(raw))
		}
		if pre.Version == 0 {
			pre.Version = version
		} else {
			pre.Others = append(pre.Others, version)
		}
	}
	return pre, nil
}

// On resolves the parts of the precondition that depend on the current document: which of several
// versions it has, and whether it exists. The document is stored under prefix and name.
func (p Precondition) On(rq Request, prefix, name string) (Precondition, error) {
	if len(p.Others) == 0 && !p.absent {
		return p, nil
	}
	var present uint64
	_, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		document, err := r.Get([]byte(prefix + name))
		present = 0
		if document != nil {
			present = storage.ResourceVersion(document)
		}
		return err
	})
	if err != nil {
		return p, err
	}
	if p.absent {
		p.taken = present
	}
	p.Version, p.Others = p.Pick(present), nil
	return p, nil
}

// Pick returns the current version if it is one of the requested versions, and otherwise one that
// will not match.
func (p Precondition) Pick(present uint64) uint64 {
	if slices.Contains(p.Others, present) {
		return present
	}
	return p.Version
}

// Mode returns the put mode under the precondition.
func (p Precondition) Mode(mode storage.PutMode) (storage.PutMode, error) {
	switch {
	case p.Exists && mode == storage.Create:
		return mode, model.Errorf(model.CodeFailedPrecondition, "header If-Match: * needs an existing resource, and this request creates one")
	case p.absent && mode == storage.Update:
		return mode, model.Errorf(model.CodeFailedPrecondition, "header If-None-Match: * requires that the resource does not exist, but this request updates one")
	case p.Exists:
		return storage.Update, nil
	case p.absent:
		return storage.Create, nil
	}
	return mode, nil
}

// Explain turns "not found" into the 412 for If-Match: *, and "exists" into the 412 for
// If-None-Match: *.
func (p Precondition) Explain(err error) error {
	e := AsModelError(err)
	if p.taken != 0 && e.Code == model.CodeConflict {
		return &model.Error{
			Code:    model.CodeFailedPrecondition,
			Message: fmt.Sprintf("header If-None-Match: * requires that the resource does not exist, but it exists with resource version %d", p.taken), Err: err,
		}
	}
	// A not_found that names a field refers to some other missing object.
	if p.Exists && e.Code == model.CodeNotFound && len(e.Problems) == 0 {
		return &model.Error{Code: model.CodeFailedPrecondition, Message: "header If-Match: * needs an existing resource: " + e.Message, Err: err}
	}
	return err
}
