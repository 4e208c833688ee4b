package secretfile

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/testtls"
)

// However two certificates were saved, both are trusted: the libraries skip what they don't
// know without a word.
func TestPEMInEveryForm(t *testing.T) {
	t.Parallel()
	one, two := testtls.NewCA(t).PEM(), testtls.NewCA(t).PEM()
	want := x509.NewCertPool()
	want.AppendCertsFromPEM([]byte(one + two))
	wide := "\xff\xfe"
	for _, c := range one + two {
		wide += string(c) + "\x00"
	}
	for name, text := range map[string]string{
		"plain":            one + two,
		"mark":             "\ufeff" + one + "\ufeff" + two,
		"UTF-16":           wide,
		"Windows":          strings.ReplaceAll(one+two, "\n", "\r\n"),
		"joined":           strings.TrimSpace(one) + two,
		"indented":         "  " + strings.ReplaceAll(one+two, "\n", "\n  "),
		"words before":     "# the first\n" + one + "# and the second\n" + two,
		"without line end": strings.TrimSpace(one + two),
	} {
		got := x509.NewCertPool()
		got.AppendCertsFromPEM(PEM([]byte(text)))
		if !got.Equal(want) {
			t.Errorf("%s: not both certificates are read", name)
		}
	}
	block, _ := pem.Decode([]byte(one))
	if got := PEM(block.Bytes); !bytes.Equal(got, []byte(one)) {
		t.Errorf("DER: got\n%s\nwant\n%s", got, one)
	}
}
