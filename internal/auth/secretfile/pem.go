package secretfile

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"strings"
)

// PEM normalizes certificates and keys, however they were saved, so that Go's crypto packages can read them. Those
// packages skip a PEM block that does not start a line: the first block after a byte order mark, the second of two
// files joined without a line break, or an indented block. A skipped certificate authority would not be trusted. A
// certificate in DER, as Windows exports it, is converted to PEM.
func PEM(data []byte) []byte {
	if certificate, err := x509.ParseCertificate(data); err == nil {
		return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw})
	}
	text := strings.ReplaceAll(decode(data), "\ufeff", "")
	text = strings.ReplaceAll(text, "----------BEGIN ", "-----\n-----BEGIN ")
	var out bytes.Buffer
	for line := range strings.Lines(text) {
		out.WriteString(strings.TrimLeft(line, " \t\u00a0"))
	}
	return out.Bytes()
}

// PEM returns the content as normalized certificates and keys.
func (c *Content) PEM() []byte { return PEM(c.Data) }
