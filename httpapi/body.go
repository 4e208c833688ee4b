package httpapi

import (
	"bytes"
	"context"
	"regexp"
	"strings"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// maxWarnings limits the Warning headers of one response.
	maxWarnings = 8
	// maxWarningBytes limits the field name in each warning.
	maxWarningBytes = 96
)

// decodeBody decodes and validates the body according to its content type. Unknown fields are
// accepted with a warning, unless ?strict=true.
//
// If a document has values that no cluster can run, decodeBody returns both the document and the
// error, see allowStored.
func decodeBody[T any](rq request, decode func([]byte, model.Format) (T, []string, error)) (T, error) {
	var none T
	format, err := rq.bodyFormat()
	if err != nil {
		return none, err
	}
	strict, _, err := rq.queryBool("strict")
	if err != nil {
		return none, err
	}
	body := rq.ctx.PostBody()
	if len(bytes.TrimSpace(body)) == 0 {
		return none, invalidField("body", "a body is required")
	}
	turn, err := rq.awaitTurn(format)
	if err != nil {
		return none, err
	}
	defer turn.end()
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
	rq.warnUnknown("field", unknown, model.FieldHint[T])
	return doc, err
}

// beginsAsYAML matches a comment, a dash or an unquoted key. No JSON document begins that way.
var beginsAsYAML = regexp.MustCompile(`^\s*(#|-|\w+:)`)

// bodyFormat chooses the decoder: JSON or YAML. No content type means JSON.
func (rq request) bodyFormat() (model.Format, error) {
	header := &rq.ctx.Request.Header
	if encoding := header.ContentEncoding(); len(encoding) > 0 && string(encoding) != "identity" {
		return model.JSON, model.Errorf(codeUnsupportedMediaType, "header Content-Encoding: %s is not supported", printable(encoding))
	}
	if string(header.ContentType()) == contentJSON && bytes.HasPrefix(rq.ctx.PostBody(), []byte("{")) {
		return model.JSON, nil // the common case, without a copy
	}
	full := string(header.ContentType())
	kind, _, _ := strings.Cut(full, ";")
	kind = strings.ToLower(strings.TrimSpace(kind))
	switch kind {
	case "", "application/json", "text/json":
		if beginsAsYAML.Match(rq.ctx.PostBody()) {
			return model.JSON, invalidField("body", "the body is not JSON: for YAML, send the header Content-Type: application/yaml")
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
	return model.JSON, model.Errorf(codeUnsupportedMediaType,
		"header Content-Type: %s is not supported; send application/json or application/yaml", printable([]byte(full)))
}

// warnUnknown adds Warning headers for the parts of a request that have no effect. suggest appends
// what was probably meant to each warning.
func (rq request) warnUnknown(what string, unknown []string, suggest func(name string) string) {
	for i, path := range unknown {
		if i == maxWarnings {
			rq.warn("further unknown " + what + "s")
			return
		}
		rq.warn("unknown " + what + " " + path[:min(len(path), maxWarningBytes)] + suggest(path))
	}
}

// warnFunctions warns about mistakes in a document's use of functions.
func (rq request) warnFunctions(m model.Manifest) {
	var functions manifest.Functions
	functions.Add(m)
	rq.warnMistakes(functions.Problems())
}

// warnNamed warns about functions that a deployment names but its package doesn't define. This node
// has the package by now, because the deployment was stored or planned.
func (rq request) warnNamed(d model.Deployment) {
	if len(d.Functions) == 0 && len(d.EnvOverrides) == 0 {
		return
	}
	var functions manifest.Functions
	functions.Add(model.Manifest{Deployments: []model.Deployment{d}})
	// On an error, only the warning is lost.
	_, _ = rq.look(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		part, err := storage.DecodePackageFor(r, &d)
		if part != nil && functions.Misses(part) { // the warning lists functions of the whole package
			rq.warnMistakes(functions.StoredProblems(context.Background(), storedIn{r}))
		}
		return err
	})
}

func (rq request) warnMistakes(problems []model.Problem) {
	for i, p := range problems {
		if i == maxWarnings {
			rq.warn("further mistakes about functions")
			return
		}
		_, where, _ := strings.Cut(p.Path, ": ")
		rq.warn(where + ": " + strings.ReplaceAll(p.Message, `"`, "'")) // a header can't contain double quotes
	}
}

// warnIneffective warns about fields that are stored but have no effect.
func (rq request) warnIneffective(texts []string) {
	for _, text := range texts {
		rq.warn(text)
	}
}

// warningsKey holds a request's warnings in their original wording, because a header allows only
// ASCII.
type warningsKey struct{}

// withWarnings copies the Warning headers set so far into the response, which is a JSON object. Few
// programs read headers.
func (rq request) withWarnings(answer []byte) []byte {
	warnings, _ := rq.ctx.UserValue(warningsKey{}).([]string)
	for _, name := range rq.unknownParameters() {
		warnings = append(warnings, "unknown query parameter "+printable([]byte(name)))
	}
	if len(warnings) == 0 {
		return answer
	}
	answer = append(answer[:bytes.LastIndexByte(answer, '}')], `,"warnings":[`...)
	for _, text := range warnings {
		answer = append(appendText(answer, strings.ToValidUTF8(text, ""), false), ',')
	}
	return append(answer[:len(answer)-1], "]}\n"...)
}

// warn reports a part of the request that is ignored.
func (rq request) warn(text string) {
	before, _ := rq.ctx.UserValue(warningsKey{}).([]string)
	rq.ctx.SetUserValue(warningsKey{}, append(before, text))
	rq.ctx.Response.Header.Add(headerWarning, `299 - "`+headerSafe(text)+`"`)
}

// headerSafe makes text safe inside a quoted string of a header.
func headerSafe(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' || r == '"' || r == '\\' {
			return '?'
		}
		return r
	}, text)
}

// requireName checks that the name in the document matches the name in the path.
func requireName(field, inBody, inPath string) error {
	if inBody == inPath {
		return nil
	}
	return invalidField(field, "is %q, but the path names %q", inBody, inPath)
}
