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
	// maxWarnings bounds the Warning headers of one answer.
	maxWarnings = 8
	// maxWarningBytes bounds the field name in each.
	maxWarningBytes = 96
)

// decodeBody decodes and validates the body as its content type says. Fields
// that the model does not know are accepted with a warning, unless ?strict=true.
//
// A document with values that no cluster can run is returned beside the error that says so,
// see allowStored.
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

// beginsAsYAML matches a comment, a dash or a key without quotes: no JSON document begins so.
var beginsAsYAML = regexp.MustCompile(`^\s*(#|-|\w+:)`)

// bodyFormat chooses the decoder: JSON or YAML. No content type means JSON.
func (rq request) bodyFormat() (model.Format, error) {
	header := &rq.ctx.Request.Header
	if encoding := header.ContentEncoding(); len(encoding) > 0 && string(encoding) != "identity" {
		return model.JSON, model.Errorf(codeUnsupportedMediaType, "header Content-Encoding: %s is not supported", printable(encoding))
	}
	if string(header.ContentType()) == contentJSON && bytes.HasPrefix(rq.ctx.PostBody(), []byte("{")) {
		return model.JSON, nil // without a copy of what nearly everybody sends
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

// warnUnknown names what of a request has no effect in Warning headers. suggest ends each
// sentence with what was probably meant.
func (rq request) warnUnknown(what string, unknown []string, suggest func(name string) string) {
	for i, path := range unknown {
		if i == maxWarnings {
			rq.warn("further unknown " + what + "s")
			return
		}
		rq.warn("unknown " + what + " " + path[:min(len(path), maxWarningBytes)] + suggest(path))
	}
}

// warnFunctions tells of mistakes about functions that a document shows.
func (rq request) warnFunctions(m model.Manifest) {
	var functions manifest.Functions
	functions.Add(m)
	rq.warnMistakes(functions.Problems())
}

// warnNamed tells of functions that a deployment names and its package doesn't have. This node has
// seen the package by now: the deployment was stored, or planned.
func (rq request) warnNamed(d model.Deployment) {
	if len(d.Functions) == 0 {
		return
	}
	var functions manifest.Functions
	functions.Add(model.Manifest{Deployments: []model.Deployment{d}})
	// An error costs no more than the warning.
	_, _ = rq.look(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		rq.warnMistakes(functions.StoredProblems(context.Background(), storedIn{r}))
		return nil
	})
}

func (rq request) warnMistakes(problems []model.Problem) {
	for i, p := range problems {
		if i == maxWarnings {
			rq.warn("further mistakes about functions")
			return
		}
		_, where, _ := strings.Cut(p.Path, ": ")
		rq.warn(where + ": " + strings.ReplaceAll(p.Message, `"`, "'")) // a header can't hold them
	}
}

// warnIneffective tells of fields that are stored and that nothing heeds.
func (rq request) warnIneffective(texts []string) {
	for _, text := range texts {
		rq.warn(text)
	}
}

// warningsKey holds the warnings of a request as they were worded: a header takes ASCII only.
type warningsKey struct{}

// withWarnings repeats the Warning headers so far in an answer, which is a JSON object: few
// programs look at headers.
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

// warn tells of something that the request asks for and that is not done.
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

// requireName checks that the document names what the path names.
func requireName(field, inBody, inPath string) error {
	if inBody == inPath {
		return nil
	}
	return invalidField(field, "is %q, but the path names %q", inBody, inPath)
}
