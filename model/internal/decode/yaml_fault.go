package decode

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// faultPosition returns where the parser failed, or 0 if the error has no position.
func faultPosition(err error) (line, column int) {
	if fault, ok := errors.AsType[*yaml.LoadError](err); ok {
		return fault.Mark.Line, fault.Mark.Column
	}
	return 0, 0
}

// explain converts a parser error into a readable one.
func (r *yamlReader) explain(err error) error {
	if r.asJSON != nil {
		return r.asJSON
	}
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal
	}
	line, fault := locateYAMLFault(r.text, err)
	return errorAt(line, "malformed YAML: %s", fault)
}

// locateYAMLFault describes an error of the YAML parser in the user's terms. It also returns the line, or 0.
func locateYAMLFault(text []byte, err error) (int, string) {
	var fault *yaml.LoadError
	if !errors.As(err, &fault) {
		return 0, strings.TrimPrefix(err.Error(), "yaml: ")
	}
	line, column := faultPosition(err)
	message := fault.Message
	if line == 0 { // a character that is not allowed anywhere
		at := bytes.IndexFunc(text, isControl)
		if at < 0 {
			return 0, message
		}
		line, column = PositionOf(text, at)
		message = fmt.Sprintf("control characters are not allowed, got %s", Quote(string(text[at:at+1])))
	}
	if hint := faultHint(message, restOfLine(text, line, column)); hint != "" {
		message = hint
	}
	if len(bytes.TrimSpace(textFrom(text, line))) == 0 {
		line, column = PositionOf(text, len(bytes.TrimRight(text, " \t\r\n")))
		message = "the text ends too early"
	}
	if start := fault.ContextMark.Line; start > 0 && start != line && strings.Contains(fault.ContextMsg, "quoted") {
		message += fmt.Sprintf(": the quotation mark of line %d, column %d is not closed", start, fault.ContextMark.Column)
	}
	space := oddSpaceHint(text, line)
	if space == "" && strings.Contains(fault.ContextMsg, "simple key") {
		// The parser only notices at the next line, or at the end.
		message += fmt.Sprintf(": put a colon and a space after the name that line %d begins with, or indent that line if it continues the text above", fault.ContextMark.Line)
	}
	return line, fmt.Sprintf("line %d, column %d: %s%s", line, column, message, space)
}

func isControl(c rune) bool {
	return c < ' ' && c != '\t' && c != '\n' && c != '\r' || c == 0xfffe || c == 0xffff
}

// textFrom returns text from the given 1-based line on.
func textFrom(text []byte, line int) []byte {
	for ; line > 1; line-- {
		_, text, _ = bytes.Cut(text, []byte{'\n'})
	}
	return text
}

// restOfLine returns a line from the given column on. line and column are as positionOf returns
// them.
func restOfLine(text []byte, line, column int) string {
	one, _, _ := bytes.Cut(textFrom(text, line), []byte{'\n'})
	for ; column > 1 && len(one) > 0; column-- {
		_, size := utf8.DecodeRune(one)
		one = one[size:]
	}
	return string(bytes.TrimRight(one, "\r"))
}

// faultHint suggests a fix for a syntax error, or returns "" if the parser's message is clear
// enough. rest is the text at which the parser failed.
func faultHint(message, rest string) string {
	switch {
	case strings.HasPrefix(rest, "\t"), strings.Contains(message, "tab character"):
		return "a tab stands where the indentation is: put spaces in its place"
	case strings.HasPrefix(rest, "```"):
		return "``` belongs to the page that this was copied from: remove such lines"
	case strings.Contains(message, "cannot start any token") && rest != "":
		return quoteHint(rest[:1])
	case strings.Contains(message, "unknown anchor"):
		return quoteHint("*")
	case strings.Contains(message, "mapping values are not allowed"):
		return `a ":" is not expected here: put a text that holds ": " in quotes, and indent a field like those beside it`
	case strings.Contains(message, "did not find expected '-'") && strings.HasPrefix(rest, "-"):
		return message + `: indent the "-" like the others of its list`
	case strings.Contains(message, "did not find expected key"), strings.Contains(message, "did not find expected '-'"):
		return message + ": indent the line like those beside it"
	}
	return ""
}

// quoteHint suggests a fix for a string that begins with a special character.
func quoteHint(first string) string {
	return fmt.Sprintf("a text that begins with %q must be in quotes", first)
}
