package web

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"regexp"
	"strings"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// MaxWarnings limits the Warning headers of one response.
	MaxWarnings = 8
	// maxWarningBytes limits the field name in each warning.
	maxWarningBytes = 96
)

// DecodeBody decodes and validates the body according to its content type. A field that looks like a misspelling of a
// known field is refused, unless ?allow= permits it. Other unknown fields are accepted with a warning, unless
// ?strict=true.
//
// If a document is well-formed but has values that no cluster can run, DecodeBody returns both the document and the
// error, so that the calling handler can still decide to accept the document (see allowStored in package documents).
func DecodeBody[T any](rq Request, decode func([]byte, model.Format) (T, []string, error)) (T, error) {
	var none T
	format, err := rq.BodyFormat()
	if err != nil {
		return none, err
	}
	strict, _, err := rq.QueryBool("strict")
	if err != nil {
		return none, err
	}
	body := rq.Ctx.PostBody()
	if len(bytes.TrimSpace(body)) == 0 {
		return none, InvalidField("body", "a body is required")
	}
	turn, err := rq.AcquireDecodeSlot(format)
	if err != nil {
		return none, err
	}
	defer turn.Release()
	doc, unknown, err := decode(body, format)
	if err != nil && model.Unrunnable(err) == nil {
		return none, err
	}
	if len(unknown) > 0 && strict {
		problems := make([]model.Problem, len(unknown))
		for i, path := range unknown {
			problems[i] = model.Problem{Path: path, Message: "unknown field" + model.FieldHint[T](path)}
		}
		return none, model.Invalid(problems)
	}
	if refused := AllowedMistakes(rq).Refuse(model.CodeInvalid, manifest.MisspelledFields(manifest.UnknownFieldsOf[T](unknown))...); refused != nil {
		return none, refused
	}
	rq.WarnUnknown("field", unknown, model.FieldHint[T])
	return doc, err
}

// beginsAsYAML matches a comment, a dash or an unquoted key. No JSON document begins that way.
var beginsAsYAML = regexp.MustCompile(`^\s*(#|-|\w+:)`)

// BodyFormat chooses the decoder: JSON or YAML. No content type means JSON.
func (rq Request) BodyFormat() (model.Format, error) {
	header := &rq.Ctx.Request.Header
	if encoding := header.ContentEncoding(); len(encoding) > 0 && string(encoding) != "identity" {
		return model.JSON, model.Errorf(CodeUnsupportedMediaType, "header Content-Encoding: %s is not supported", Printable(encoding))
	}
	if string(header.ContentType()) == ContentTypeJSON && bytes.HasPrefix(rq.Ctx.PostBody(), []byte("{")) {
		return model.JSON, nil // the common case, without a copy
	}
	full := string(header.ContentType())
	kind, _, _ := strings.Cut(full, ";")
	kind = strings.ToLower(strings.TrimSpace(kind))
	switch kind {
	case "", "application/json", "text/json":
		if beginsAsYAML.Match(rq.Ctx.PostBody()) {
			return model.JSON, InvalidField("body", "the body is not JSON: for YAML, send the header Content-Type: application/yaml")
		}
		return model.JSON, nil
	case "application/yaml", "application/x-yaml", "text/yaml", "text/x-yaml", "text/vnd.yaml":
		return model.YAML, nil
	}
	if rest, ok := strings.CutPrefix(kind, "application/"); ok {
		if strings.HasSuffix(rest, "+json") {
			return model.JSON, nil
		}
		if strings.HasSuffix(rest, "+yaml") {
			return model.YAML, nil
		}
	}
	return model.JSON, model.Errorf(CodeUnsupportedMediaType,
		"header Content-Type: %s is not supported; send application/json or application/yaml", Printable([]byte(full)))
}

// WarnUnknown adds a Warning header for each unknown field or query parameter of a request; what says which of the two
// they are. suggest returns a hint at the name that was probably meant, which is appended to the warning.
func (rq Request) WarnUnknown(what string, unknown []string, suggest func(name string) string) {
	for i, path := range unknown {
		if i == MaxWarnings {
			rq.Warn("further unknown " + what + "s")
			return
		}
		rq.Warn("unknown " + what + " " + path[:min(len(path), maxWarningBytes)] + suggest(path))
	}
}

// WarnFunctionMistakes warns about mistakes in a document's use of functions.
func (rq Request) WarnFunctionMistakes(m model.Manifest) {
	var functions manifest.FunctionChecker
	functions.Add(m)
	rq.warnMistakes(functions.Problems())
}

// WarnUndefinedFunctions warns about functions that a deployment names but its package doesn't define. Call it after
// the deployment was stored or planned: this node's local state then has the package, so a stale read is enough.
func (rq Request) WarnUndefinedFunctions(d model.Deployment) {
	if len(d.Functions) == 0 && len(d.EnvOverrides) == 0 {
		return
	}
	var functions manifest.FunctionChecker
	functions.Add(model.Manifest{Deployments: []model.Deployment{d}})
	// An error of the read is ignored, because it only costs the client a warning.
	_, _ = rq.ViewWithoutHeaders(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		part, err := storage.DecodePackageFor(r, &d)
		if part != nil && functions.HasProblemsWith(part) { // the warning lists functions of the whole package
			rq.warnMistakes(functions.StoredProblems(context.Background(), StoredDocuments{r}))
		}
		return err
	})
}

func (rq Request) warnMistakes(problems []model.Problem) {
	for i, p := range problems {
		if i == MaxWarnings {
			rq.Warn("further mistakes about functions")
			return
		}
		_, where, _ := strings.Cut(p.Path, ": ")
		rq.Warn(where + ": " + strings.ReplaceAll(p.Message, `"`, "'")) // a header can't contain double quotes
	}
}

// WarnIneffective warns about fields that are stored but have no effect.
func (rq Request) WarnIneffective(texts []string) {
	for _, text := range texts {
		rq.Warn(text)
	}
}

// warningsKey is the key under which a request keeps its warnings in their original wording. The copies in the Warning
// headers may be altered, because a header allows only ASCII.
type warningsKey struct{}

// WithWarnings adds the request's warnings to answer, which must be a JSON object, as the member "warnings". They are
// also sent as Warning headers, but few programs read headers.
func (rq Request) WithWarnings(answer []byte) []byte {
	warnings, _ := rq.Ctx.UserValue(warningsKey{}).([]string)
	for _, name := range rq.UnknownParameters() {
		warnings = append(warnings, "unknown query parameter "+Printable([]byte(name)))
	}
	if len(warnings) == 0 {
		return answer
	}
	answer = append(answer[:bytes.LastIndexByte(answer, '}')], `,"warnings":[`...)
	for _, text := range warnings {
		answer = append(AppendJSONString(answer, strings.ToValidUTF8(text, ""), false), ',')
	}
	return append(answer[:len(answer)-1], "]}\n"...)
}

// Warn adds a warning to the response, to tell the client that a part of its request is ignored.
func (rq Request) Warn(text string) {
	before, _ := rq.Ctx.UserValue(warningsKey{}).([]string)
	rq.Ctx.SetUserValue(warningsKey{}, append(before, text))
	rq.Ctx.Response.Header.Add(HeaderWarning, `299 - "`+HeaderSafe(text)+`"`)
}

// HeaderSafe makes text safe inside a quoted string of a header.
func HeaderSafe(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' || r == '"' || r == '\\' {
			return '?'
		}
		return r
	}, text)
}

// RequireMatchingName checks that the name in the document matches the name in the path.
func RequireMatchingName(field, inBody, inPath string) error {
	if inBody == inPath {
		return nil
	}
	return InvalidField(field, "is %q, but the path names %q", inBody, inPath)
}

// DecodeOptionalBody reads an optional JSON object into v, and rejects unknown members.
func (rq Request) DecodeOptionalBody(v any) error {
	turn, err := rq.AcquireDecodeSlot(model.JSON)
	if err != nil {
		return err
	}
	defer turn.Release()
	body, err := model.Text(rq.Ctx.PostBody())
	if err != nil {
		return err
	}
	if body = bytes.TrimSpace(body); len(body) == 0 {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(v); err != nil {
		return InvalidField("body", "the body is not the expected JSON object: %v", err)
	}
	if _, err := decoder.Token(); err != io.EOF {
		return InvalidField("body", "the body holds more than one JSON object")
	}
	return nil
}
