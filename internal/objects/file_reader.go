package objects

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strconv"

	"github.com/oprc/oprc-pm/model"
)

// plainFileHint tells how to import a part of an export on purpose.
const plainFileHint = `jq -c 'select(.id)' gives a plain file, which is imported as it is`

// Reader reads the objects of an export, or of a plain file (objects without an export's header and count lines). It
// holds one object in memory at a time.
type Reader struct {
	split splitter
	// header is nil for a plain file.
	header *Header
	// at is the position in the file of the most recently read object.
	at    place
	count int
	// counted is true once the export's last line, which holds the object count, has been read.
	counted bool
}

// NewReader returns a reader of JSON Lines or of a JSON array, in UTF-8. It converts no character encoding, so that our
// own files are read exactly as they were written. Pass a user's file through model.NewTextReader first.
func NewReader(r io.Reader) *Reader { return &Reader{split: newSplitter(r)} }

// Header returns the first line of an export once Next has passed it, or nil for a plain file.
func (r *Reader) Header() *Header { return r.header }

// Next returns the next object, with the collection that its line names. It returns io.EOF only at
// the end of a whole file. A fault of the file has the code invalid, and its message names the line.
func (r *Reader) Next() (model.Object, error) { return r.next(0) }

// next is like Next, but avoids parsing where it can: it returns an empty object for each line in Writer's format that
// is shorter than skipBelow bytes. It always parses the line of an object that the data grid's API can't show (see
// model.Object.IsMarked).
func (r *Reader) next(skipBelow int) (model.Object, error) {
	for {
		text, at, err := r.split.next()
		if errors.Is(err, io.EOF) {
			err = r.end()
		}
		if err != nil {
			return model.Object{}, err
		}
		var o model.Object
		if len(text) >= skipBelow || !bytes.HasPrefix(text, []byte(`{"id":`)) || bytes.HasSuffix(bytes.TrimSpace(text), []byte(`:true}`)) {
			err = o.UnmarshalJSON(text)
		}
		if err != nil {
			if err := r.readOther(text, at, err); err != nil {
				return model.Object{}, err
			}
			continue
		}
		if r.counted {
			return model.Object{}, at.errorf("an object follows the count, which ends an export; %s", plainFileHint)
		}
		r.at = at
		r.count++
		return o, nil
	}
}

// end returns io.EOF if the file may end here.
func (r *Reader) end() error {
	switch {
	case r.header == nil && r.count == 0:
		return model.Errorf(model.CodeInvalid, "the file is empty; an export that has failed can leave such a file")
	case r.header != nil && !r.counted:
		return r.at.errorf("the export is cut off after %s: its last line, the count, is missing", model.Counted(r.count, "object"))
	}
	return io.EOF
}

// readOther handles text that did not parse as an object; noObject is that parse error. If the text is the first or the
// last line of an export, readOther processes it. Otherwise it returns noObject with the line number.
func (r *Reader) readOther(text []byte, at place, noObject error) error {
	var other struct {
		ID      json.RawMessage `json:"id"`
		Version json.RawMessage `json:"oprc_pm_export"`
		Count   json.RawMessage `json:"count"`
		Error   json.RawMessage `json:"error"`
	}
	switch unreadable := json.Unmarshal(text, &other) != nil; {
	case unreadable, other.ID != nil:
	case other.Version != nil:
		return r.readHeader(text, string(other.Version), at)
	case other.Error != nil:
		message := string(other.Error)
		_ = json.Unmarshal(other.Error, &message) // what is no string is shown as it is
		return at.errorf("the export has failed after %s: %.1000q", model.Counted(r.count, "object"), message)
	case other.Count != nil && !bytes.ContainsRune(text, ','): // it has no other member
		return r.readCount(string(other.Count), at)
	}
	if refusal, ok := errors.AsType[*model.Error](noObject); ok && len(refusal.Problems) > 0 && refusal.Problems[0].Line > 1 {
		at = place{line: at.line + uint32(refusal.Problems[0].Line) - 1}
	}
	return at.errorf("%v", noObject)
}

func (r *Reader) readHeader(text []byte, version string, at place) error {
	if r.header != nil || r.count > 0 {
		return at.errorf("another export begins here; import each file by itself")
	}
	if n, _ := strconv.Atoi(version); n > exportVersion {
		return at.errorf("the export has format %d, and this release reads format %d; use a newer oprc-pm", n, exportVersion)
	}
	r.header, r.at = &Header{}, at
	if json.Unmarshal(text, r.header) != nil || r.header.Version != exportVersion {
		return at.errorf(`the first line of an export must be like {"oprc_pm_export":%d,"deployment":"KEY","collections":["NAME"]}`, exportVersion)
	}
	return nil
}

func (r *Reader) readCount(count string, at place) error {
	switch {
	case r.header == nil:
		return at.errorf(`a count without "id" ends an export, but the first line of that export is missing; %s`, plainFileHint)
	case r.counted:
		return at.errorf("the export has a second count")
	case count != strconv.Itoa(r.count):
		return at.errorf("the export has %s, but its count is %.20q. If you have added or removed objects, correct the count, or drop it: %s",
			model.Counted(r.count, "object"), count, plainFileHint)
	}
	r.counted = true
	return nil
}
