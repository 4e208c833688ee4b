package objects

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"

	"github.com/oprc/oprc-pm/model"
)

// exportVersion is the format of the exports that this release writes and reads.
const exportVersion = 1

// Header is the first line of an export. It has no time, cluster or release, so that equal objects
// give equal files.
type Header struct {
	Version     int      `json:"oprc_pm_export"`
	Deployment  string   `json:"deployment"`
	Collections []string `json:"collections"`
	// Prefix is set if the export contains only the objects whose ids begin with this string.
	Prefix string `json:"prefix,omitempty"`
}

// Writer writes an export. It buffers its output until Flush, Finish or Fail.
type Writer struct {
	out           *bufio.Writer
	first, prefix string
	count         int
}

// NewWriter starts an export of a deployment that has these collections.
func NewWriter(w io.Writer, deployment string, collections []string) *Writer {
	return NewPrefixWriter(w, deployment, collections, "")
}

// NewPrefixWriter is NewWriter for the objects whose ids begin with a prefix.
func NewPrefixWriter(w io.Writer, deployment string, collections []string, prefix string) *Writer {
	writer := &Writer{out: bufio.NewWriterSize(w, 32<<10), prefix: prefix}
	if len(collections) > 0 {
		writer.first = collections[0]
	}
	// A bufio.Writer keeps its first error, and returns it from every later call.
	_ = json.NewEncoder(writer.out).Encode(Header{exportVersion, deployment, collections, prefix})
	return writer
}

// Write adds an object to the export. The collection name is omitted from the line if it is the export's first
// collection.
func (w *Writer) Write(o model.Object) error {
	if o.Collection == w.first {
		o.Collection = ""
	}
	line := o.AppendJSON(w.out.AvailableBuffer())
	if len(line) > model.MaxObjectLineBytes {
		return model.Errorf(model.CodeTooLarge, "the object %q needs a line of more than %d MiB", o.ID, model.MaxObjectLineBytes>>20)
	}
	w.count++
	_, err := w.out.Write(append(line, '\n'))
	return err
}

// WriteLine adds an already encoded object to the export. The callback write must write the object's whole line.
func (w *Writer) WriteLine(write func(io.Writer) error) error {
	w.count++
	return write(w.out)
}

// Flush sends the lines so far.
func (w *Writer) Flush() error { return w.out.Flush() }

// Prefix returns the id prefix that is recorded in the export's header.
func (w *Writer) Prefix() string { return w.prefix }

// Count is the number of objects so far.
func (w *Writer) Count() int { return w.count }

// Finish ends a complete export by writing the object count as its last line.
func (w *Writer) Finish() error {
	_, _ = fmt.Fprintf(w.out, "{\"count\":%d}\n", w.count) // Flush returns the error
	return w.out.Flush()
}

// Fail ends an incomplete export by writing an error line. The client sees the text of cause.
func (w *Writer) Fail(cause error) error {
	_ = json.NewEncoder(w.out).Encode(map[string]string{"error": cause.Error()}) // Flush returns the error
	return w.out.Flush()
}
