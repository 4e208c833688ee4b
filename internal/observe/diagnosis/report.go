package diagnosis

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"
)

// Part is a file of a report.
type Part struct {
	Name string
	// Write writes the content. Output written before an error is kept.
	Write func(ctx context.Context, w io.Writer) error
}

// problemsName is the file that lists the missing and incomplete parts.
const problemsName = "problems.txt"

// binary reports whether the part with the given name is binary, as a profile is. Secrets are not masked in such parts.
// They contain no text from outside the program, so they can't contain any.
func binary(name string) bool { return strings.HasSuffix(name, ".pprof") }

// Report writes the parts, one after another, into a tar archive. mask hides the secrets that the
// caller knows. A failed part is noted in the report; only the end of ctx is an error.
func Report(ctx context.Context, mask func(text string) string, parts []Part) ([]byte, error) {
	var out bytes.Buffer
	archive := tar.NewWriter(&out)
	var problems strings.Builder
	add := func(name string, data []byte) error {
		header := &tar.Header{Name: name, Mode: 0o600, Size: int64(len(data)), ModTime: time.Now(), Format: tar.FormatPAX}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		_, err := archive.Write(data)
		return err
	}
	for _, part := range parts {
		var data bytes.Buffer
		if err := part.Write(ctx, &data); err != nil {
			fmt.Fprintf(&problems, "%s: %v\n", part.Name, err)
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		content := data.Bytes()
		if !binary(part.Name) {
			content = []byte(maskTokens(mask(data.String())))
		}
		if err := add(part.Name, content); err != nil {
			return nil, fmt.Errorf("add %s to the report: %w", part.Name, err)
		}
	}
	if problems.Len() > 0 {
		if err := add(problemsName, []byte(maskTokens(mask(problems.String())))); err != nil {
			return nil, fmt.Errorf("add %s to the report: %w", problemsName, err)
		}
	}
	if err := archive.Close(); err != nil {
		return nil, fmt.Errorf("end the report: %w", err)
	}
	return out.Bytes(), nil
}

// credentials matches this program's tokens and any Authorization value.
var credentials = regexp.MustCompile(`\b(oprc[_][0-9a-z]+_)[0-9A-Za-z]{20,}|(?i)\b((?:bearer|basic) )[-A-Za-z0-9._~+/=]{8,}`)

func maskTokens(text string) string { return credentials.ReplaceAllString(text, "$1$2********") }
