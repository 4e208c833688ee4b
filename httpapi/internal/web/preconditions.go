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

// MatchesETag reports whether an If-None-Match header names the version.
func MatchesETag(header []byte, version uint64) bool {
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
	// Version, if not 0, is the resource version that the document must have. Any version in OtherVersions is also
	// accepted.
	Version       uint64
	OtherVersions []uint64
	// MustExist is set by If-Match: *, and mustNotExist is set by If-None-Match: *.
	MustExist, mustNotExist bool
	// existingVersion is set if the request requires that the document does not exist, but Resolve has found it. It is
	// that document's version, and is only used for the error message. Refusing the write is left to the store, because
	// only the store can tell whether an earlier attempt of the same request created the document.
	existingVersion uint64
}

// precondition reads If-Match: "7", several such tags, or *; and If-None-Match: *.
func (rq Request) precondition() (Precondition, error) {
	var pre Precondition
	if raw := bytes.TrimSpace(rq.Ctx.Request.Header.Peek(fasthttp.HeaderIfNoneMatch)); len(raw) > 0 {
		if string(raw) != "*" {
			return pre, InvalidField("If-None-Match", "header If-None-Match of a write must be *, not %q", Printable(raw))
		}
		pre.mustNotExist = true
	}
	raw := bytes.TrimSpace(rq.Ctx.Request.Header.Peek(fasthttp.HeaderIfMatch))
	if string(raw) == "*" {
		pre.MustExist = true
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
			pre.OtherVersions = append(pre.OtherVersions, version)
		}
	}
	return pre, nil
}

// Resolve resolves the parts of the precondition that depend on the current document: which of several
// versions it has, and whether it exists. The document is stored under prefix and name.
func (p Precondition) Resolve(rq Request, prefix, name string) (Precondition, error) {
	if len(p.OtherVersions) == 0 && !p.mustNotExist {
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
	if p.mustNotExist {
		p.existingVersion = present
	}
	p.Version, p.OtherVersions = p.ExpectedVersion(present), nil
	return p, nil
}

// ExpectedVersion returns the single version that the write must require. That is present, the document's current
// version, if If-Match lists it. Otherwise it is a version that will not match.
func (p Precondition) ExpectedVersion(present uint64) uint64 {
	if slices.Contains(p.OtherVersions, present) {
		return present
	}
	return p.Version
}

// PutMode returns the put mode that the precondition implies: Update for If-Match: *, Create for If-None-Match: *, and
// otherwise mode. It fails if the header contradicts mode.
func (p Precondition) PutMode(mode storage.PutMode) (storage.PutMode, error) {
	switch {
	case p.MustExist && mode == storage.Create:
		return mode, model.Errorf(model.CodeFailedPrecondition, "header If-Match: * needs an existing resource, and this request creates one")
	case p.mustNotExist && mode == storage.Update:
		return mode, model.Errorf(model.CodeFailedPrecondition, "header If-None-Match: * requires that the resource does not exist, but this request updates one")
	case p.MustExist:
		return storage.Update, nil
	case p.mustNotExist:
		return storage.Create, nil
	}
	return mode, nil
}

// TranslateError turns the store's error into 412 Precondition Failed where a header caused it: "not found" for
// If-Match: *, and "already exists" for If-None-Match: *.
func (p Precondition) TranslateError(err error) error {
	e := AsModelError(err)
	if p.existingVersion != 0 && e.Code == model.CodeConflict {
		return &model.Error{
			Code:    model.CodeFailedPrecondition,
			Message: fmt.Sprintf("header If-None-Match: * requires that the resource does not exist, but it exists with resource version %d", p.existingVersion), Err: err,
		}
	}
	// A not_found error that lists problems in fields is about another missing object that those fields name, and not
	// about the document being written. So it stays unchanged.
	if p.MustExist && e.Code == model.CodeNotFound && len(e.Problems) == 0 {
		return &model.Error{Code: model.CodeFailedPrecondition, Message: "header If-Match: * needs an existing resource: " + e.Message, Err: err}
	}
	return err
}
