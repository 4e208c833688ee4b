package model_test

import (
	"encoding/binary"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"github.com/oprc/oprc-pm/model"
)

// encoded writes a text in units of two or four bytes.
func encoded(text string, width int, order binary.ByteOrder) string {
	var out []byte
	if width == 4 {
		for _, r := range text {
			var unit [4]byte
			order.PutUint32(unit[:], uint32(r))
			out = append(out, unit[:]...)
		}
		return string(out)
	}
	for _, unit := range utf16.Encode([]rune(text)) {
		var pair [2]byte
		order.PutUint16(pair[:], unit)
		out = append(out, pair[:]...)
	}
	return string(out)
}

// encodings are the ways in which one text comes from editors, shells and programs.
func encodings(text string) map[string]string {
	const mark = "\uFEFF"
	return map[string]string{
		"plain":        text,
		"mark":         mark + text,
		"marks":        mark + mark + text,
		"utf16_little": encoded(mark+text, 2, binary.LittleEndian),
		"utf16_big":    encoded(mark+text, 2, binary.BigEndian),
	}
}

func TestDocumentsInEveryEncoding(t *testing.T) {
	t.Parallel()
	const asYAML, asJSON = "name: shop\r\nversion: 1.10\r\nmetadata: {author: Zoë 📚}\r\n", `{"name":"shop","version":"1.10","metadata":{"author":"Zoë 📚"}}`
	for _, f := range []struct {
		format model.Format
		text   string
	}{{model.YAML, asYAML}, {model.YAML, asJSON}, {model.JSON, asJSON}} {
		for name, body := range encodings(f.text) {
			p, unknown, err := model.DecodePackage([]byte(body), f.format)
			if err != nil || unknown != nil || *p.Version != "1.10" || *p.Metadata.Author != "Zoë 📚" {
				t.Errorf("format %d, %s: got %v, unknown %v, error %v", f.format, name, p, unknown, err)
			}
			found, err := model.DecodeManifests([]byte(body), f.format)
			if err != nil || len(found) != 1 || *found[0].Package.Metadata.Author != "Zoë 📚" {
				t.Errorf("format %d, %s: got manifests %v, error %v", f.format, name, found, err)
			}
		}
	}
}

func TestTextReader(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "a", "a\uFFFD", "a\uFEFFb", "a\nZoë 📚\n" + strings.Repeat("xé📚", 9000)} {
		for name, body := range encodings(text) {
			got, err := io.ReadAll(model.NewTextReader(iotest.OneByteReader(strings.NewReader(body))))
			whole, wholeErr := model.Text([]byte(body))
			if err != nil || wholeErr != nil || string(got) != text || string(whole) != text {
				t.Errorf("%s of %.9q: got %.20q, %v from the reader, and %.20q, %v from Text", name, text, got, err, whole, wholeErr)
			}
		}
	}
}

func TestANamedEncoding(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		charset    encoding.Encoding
		body, want string
	}{
		{charmap.Windows1250, "Mas\xb3o", "Masło"},
		{charmap.Windows1250, "\uFEFFMasło", "Masło"},
		{charmap.Windows1250, encoded("\uFEFFMasło", 2, binary.LittleEndian), "Masło"},
		{unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), encoded("Masło", 2, binary.LittleEndian), "Masło"},
		{unicode.UTF8, "Mas\xb3o", "not valid UTF-8 at line 1, column 4 (the byte 0xb3): save it as UTF-8"},
	} {
		text, err := io.ReadAll(model.NewTextReaderIn(strings.NewReader(tt.body), tt.charset))
		if err != nil {
			text = []byte(err.Error())
		}
		if string(text) != tt.want {
			t.Errorf("%q as %v: got %q, want %q", tt.body, tt.charset, text, tt.want)
		}
	}
}

func TestTextProblems(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ body, want string }{
		"windows_1252":      {"a: 1\nb: Zo\xeb\n", "not valid UTF-8 at line 2, column 6 (the byte 0xeb): save it as UTF-8"},
		"after_a_mark":      {"\uFEFFé\xeb", "not valid UTF-8 at line 1, column 2"},
		"cut_character":     {"a\n\xc3", "not valid UTF-8 at line 2, column 1"},
		"far_down":          {strings.Repeat("é\n", 9000) + "\xeb", "not valid UTF-8 at line 9001, column 1"},
		"utf16_little_bare": {encoded("a: 1", 2, binary.LittleEndian), "a zero byte at line 1, column 2"},
		"utf16_big_bare":    {encoded("a: 1", 2, binary.BigEndian), "a zero byte at line 1, column 1"},
		"utf32_little":      {encoded("\uFEFFa: 1", 4, binary.LittleEndian), "a zero byte at line 1, column 1"},
		"utf32_big":         {encoded("\uFEFFa: 1", 4, binary.BigEndian), "a zero byte at line 1, column 1"},
	} {
		if text, err := model.Text([]byte(tt.body)); model.ReasonOf(err) != model.ReasonWrongEncoding || !strings.HasPrefix(err.Error(), tt.want) {
			t.Errorf("%s: got %.20q, error %v, want %s", name, text, err, tt.want)
		}
	}
}
