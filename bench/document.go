package bench

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

const (
	// minDocumentBytes is the size needed for a package with a class and a function.
	minDocumentBytes = 3 << 9
	maxDocumentBytes = 1 << 20

	// Every package has the tag allTag. One in tenthOf also has tenthTag.
	allTag   = "bench"
	tenthTag = "tenth"
	tenthOf  = 10

	// sequenceMark precedes a document's version number. The number has a fixed width, so all
	// versions have the same length and differ only there.
	sequenceMark  = "version "
	sequenceWidth = 12
)

// template is a package document whose versions can be generated and recognized without encoding or
// decoding JSON.
type template struct {
	name string
	// body is version 0 as it is sent; seq is the offset of its version number.
	body []byte
	seq  int
	// stored is version 0 as a server returns it, from the member "name" on. storedSeq is the
	// offset of the version number in it (see learn).
	stored    []byte
	storedSeq int
}

// newTemplate builds a package document that is exactly size bytes as sent. It has the common tag
// and the given tags.
func newTemplate(name string, size int, tags ...string) (*template, error) {
	if size < minDocumentBytes || size > maxDocumentBytes {
		return nil, fmt.Errorf("document size is %d bytes, must be %d to %d", size, minDocumentBytes, maxDocumentBytes)
	}
	values := make([]int, 1+size/fillingBytes)
	body, err := encodePackage(name, values, tags)
	if err != nil {
		return nil, err
	}
	for i, missing := 0, size-len(body); i < len(values); i++ {
		values[i] = min(max(missing, 0), fillingBytes)
		missing -= values[i]
	}
	if body, err = encodePackage(name, values, tags); err != nil {
		return nil, err
	}
	seq := sequenceAt(body)
	if seq < 0 || len(body) != size {
		return nil, fmt.Errorf("make document: has %d bytes, want %d", len(body), size)
	}
	return &template{name: name, body: body, seq: seq}, nil
}

// sequenceAt returns the offset of the version number, or -1.
func sequenceAt(document []byte) int {
	at := bytes.Index(document, []byte(sequenceMark))
	if at < 0 || at+len(sequenceMark)+sequenceWidth > len(document) {
		return -1
	}
	return at + len(sequenceMark)
}

// encodePackage encodes the package with configuration values of the lengths
// given.
func encodePackage(name string, values []int, tags []string) ([]byte, error) {
	p := benchPackage(name, values)
	p.Metadata.Tags = append(p.Metadata.Tags, tags...)
	p.SetDefaults()
	if problems := p.Validate(); len(problems) > 0 {
		return nil, fmt.Errorf("make document: %w", model.Invalid(problems))
	}
	members, err := model.EncodePackage(p)
	if err != nil {
		return nil, fmt.Errorf("make document: %w", err)
	}
	return slices.Concat([]byte("{"), members, []byte("}")), nil
}

// benchPackage returns a typical package: one class with two functions, and configuration that
// takes up most of the space.
func benchPackage(name string, values []int) model.Package {
	version, description := "1.0.0", sequenceMark+fmt.Sprintf("%0*d", sequenceWidth, 0)
	image, port := "registry.local/bench/record:1.0.0", uint16(8080)
	cpu, memory := model.Quantity("250m"), model.Quantity("128Mi")
	function := func(key string, config map[string]string) model.Function {
		return model.Function{Key: key, Config: config, ProvisionConfig: &model.ProvisionConfig{
			ContainerImage: &image, Port: &port, CPURequest: &cpu, MemoryRequest: &memory,
		}}
	}
	binding := func(name, key string) model.FunctionBinding {
		return model.FunctionBinding{Name: name, FunctionKey: key, AccessModifier: model.AccessPublic}
	}
	return model.Package{
		Name: name, Version: &version,
		Metadata: model.PackageMetadata{Description: &description, Tags: []string{allTag}},
		Classes: []model.Class{{
			Key:              "Record",
			StateSpec:        &model.StateSpecification{ConsistencyModel: model.ConsistencyStrong},
			FunctionBindings: []model.FunctionBinding{binding("echo", "Record.echo"), binding("random", "Record.random")},
		}},
		Functions: []model.Function{
			function("Record.echo", map[string]string{"HTTP_PORT": "8080", "LOG_LEVEL": "info"}),
			function("Record.random", filling(values)),
		},
	}
}

// fillingBytes bounds one configuration value.
const fillingBytes = 32 << 10

// filling is configuration with values of the lengths given.
func filling(values []int) map[string]string {
	config := make(map[string]string, len(values))
	for i, length := range values {
		config[fmt.Sprintf("FILL_%03d", i)] = strings.Repeat("x", length)
	}
	return config
}

// appendVersion appends version seq of the document.
func (t *template) appendVersion(dst []byte, seq uint64) []byte {
	at := len(dst) + t.seq
	dst = append(dst, t.body...)
	putSequence(dst[at:at+sequenceWidth], seq)
	return dst
}

func putSequence(digits []byte, seq uint64) {
	for i := len(digits) - 1; i >= 0; i-- {
		digits[i] = byte('0' + seq%10)
		seq /= 10
	}
}

// learn records how the server encodes the document, from a response that holds it. The response
// must be equivalent to what was sent, but the server chooses the encoding (a newer server may have
// more fields).
func (t *template) learn(answer []byte) error {
	start := t.nameAt(answer)
	if start < 0 {
		return fmt.Errorf("does not hold package %s: %s", t.name, Excerpt(answer))
	}
	at := sequenceAt(answer[start:])
	if at < 0 {
		return fmt.Errorf("package %s has lost its version: %s", t.name, Excerpt(answer))
	}
	got, err := model.ParsePackage(answer)
	if err != nil {
		return fmt.Errorf("package %s: %w", t.name, err)
	}
	stored := bytes.Clone(answer[start:])
	putSequence(stored[at:at+sequenceWidth], 0)
	seq, err := sequenceOf(answer[start+at:])
	if err != nil {
		return fmt.Errorf("package %s: %w", t.name, err)
	}
	sent, err := model.ParsePackage(t.appendVersion(nil, seq))
	if err != nil {
		return err
	}
	got.Meta = model.Meta{}
	if !reflect.DeepEqual(got, sent) {
		return fmt.Errorf("package %s is not what was sent: %s", t.name, Excerpt(answer))
	}
	t.stored, t.storedSeq = stored, at
	return nil
}

// expectVerbatim is learn for etcd, which returns exactly what it was sent.
func (t *template) expectVerbatim() {
	start := t.nameAt(t.body)
	t.stored, t.storedSeq = bytes.Clone(t.body[start:]), t.seq-start
}

// recognise returns the version of the document that a response holds. It ignores the fields that
// the server adds before the name (resource version, times); from the name on, every byte must
// match. learn must have been called.
func (t *template) recognise(answer []byte) (uint64, error) {
	start := t.nameAt(answer)
	if start < 0 {
		return 0, fmt.Errorf("does not hold package %s: %s", t.name, Excerpt(answer))
	}
	got, at, end := answer[start:], t.storedSeq, t.storedSeq+sequenceWidth
	if len(got) != len(t.stored) {
		return 0, fmt.Errorf("package %s has %d bytes, want %d: %s", t.name, len(got), len(t.stored), Excerpt(answer))
	}
	if !bytes.Equal(got[:at], t.stored[:at]) || !bytes.Equal(got[end:], t.stored[end:]) {
		return 0, fmt.Errorf("package %s is not what was stored: %s", t.name, Excerpt(answer))
	}
	return sequenceOf(got[at:])
}

// sequenceOf reads a version number.
func sequenceOf(digits []byte) (uint64, error) {
	seq, err := strconv.ParseUint(string(digits[:sequenceWidth]), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("read version: %w", err)
	}
	return seq, nil
}

// nameAt returns the offset of the member "name", the first member that the user wrote.
func (t *template) nameAt(answer []byte) int {
	const member = `"name":"`
	at := bytes.Index(answer, []byte(member))
	if at < 0 || !bytes.HasPrefix(answer[at+len(member):], []byte(t.name+`"`)) {
		return -1
	}
	return at
}

// Excerpt returns the beginning of a body, for an error message.
func Excerpt(body []byte) string {
	const most = 160
	if len(body) > most {
		return fmt.Sprintf("%.160q…", body)
	}
	return fmt.Sprintf("%q", body)
}
