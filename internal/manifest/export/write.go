package export

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"regexp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// The marker and comment lines that frame the documents of an export.
const (
	beginMark = "---"
	endMark   = "..."
	// endMarkNotice states that documents end with endMark. Exports of earlier releases lack it.
	endMarkNotice = `# Each document ends with "...", and the export with their number.`
	// closingFormat takes the number of documents with its noun, such as "1 document".
	closingFormat = "# end of export: %s"
)

var (
	headerLine  = regexp.MustCompile(`^# cluster \S* at index \d+$`)
	closingLine = regexp.MustCompile(`^# end of export: (\d+) documents?$`)
)

// ClosingLine returns the last line of an export of n documents.
func ClosingLine(n int) string { return fmt.Sprintf(closingFormat, model.Counted(n, "document")) }

// Write writes documents as an export. h is the header of the backup that they came from.
func Write(w io.Writer, h backup.Header, documents *Documents) error {
	out := bufio.NewWriterSize(w, 1<<16) // keeps the first error
	_, _ = fmt.Fprintf(out, "# cluster %s at index %d\n%s\n", h.ClusterID, h.Index, endMarkNotice)
	write := func(label string, document any) error {
		yaml, err := model.MarshalYAML(document)
		if err != nil {
			return fmt.Errorf("write %s: %w", label, err)
		}
		_, _ = out.WriteString(beginMark + "\n")
		_, _ = out.Write(yaml)
		_, err = out.WriteString(endMark + "\n")
		return err
	}
	for _, p := range documents.Projects {
		if err := write("project/"+p.Name, map[string]any{"projects": []model.DescribedProject{p}}); err != nil {
			return err
		}
	}
	for _, kind := range Kinds {
		for _, e := range documents.Entries(kind) {
			text, err := documents.Text(e)
			if err == nil {
				err = write(Label(kind, e.Name), documents.exported(kind, e, text))
			}
			if err != nil {
				return err
			}
		}
	}
	_, _ = out.WriteString(ClosingLine(documents.Len()) + "\n")
	return out.Flush()
}

// exported returns a document as an export has it. It states a missing pin or protection wherever an import would
// otherwise keep or infer one.
func (d *Documents) exported(kind storage.Kind, e Entry, text json.RawMessage) any {
	switch {
	case kind == storage.KindRuntimeState:
		return map[string]any{"runtime_states": []json.RawMessage{text}}
	case kind == storage.KindVersion:
		return map[string]any{"stored_version": text}
	case kind == storage.KindCluster && d.hasProtectedCluster:
		guards := storage.ClusterGuards(text)
		guards.StatesProtected = true
		return json.RawMessage(guards.Into(text))
	case kind == storage.KindDeployment && d.versioned[e.RequiredPackages[0]]:
		guards := storage.DeploymentGuards(text)
		guards.Version, guards.StatesProtected = cmp.Or(guards.Version, model.Latest), true
		return json.RawMessage(guards.Into(text))
	}
	return text
}
