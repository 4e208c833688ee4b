package objects

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"

	"github.com/oprc/oprc-pm/model"
)

const encodingHelp = `A file is UTF-8, or UTF-16 with a byte order mark. Any other file is refused, because its
bytes do not tell which letters they mean; name its encoding with --encoding.`

// fileEncoding is the value of --encoding. The zero value means UTF-8.
type fileEncoding struct {
	name    string
	charset encoding.Encoding
}

func encodingFlag(cmd *cobra.Command, e *fileEncoding) {
	cmd.Flags().Var(e, "encoding", "`NAME` of the file's encoding, such as windows-1252; a byte order mark takes precedence (default: UTF-8)")
}

func (e *fileEncoding) String() string { return e.name }

func (e *fileEncoding) Type() string { return "string" }

// Set takes the names that browsers know.
func (e *fileEncoding) Set(name string) error {
	charset, err := htmlindex.Get(name)
	if err != nil {
		return errors.New("no encoding has that name; common ones are " + commonEncodings)
	}
	*e = fileEncoding{name: name, charset: charset}
	return nil
}

func (e *fileEncoding) decoded(file io.Reader) io.Reader {
	return model.NewTextReaderIn(file, e.charset)
}

const commonEncodings = "windows-1252 (Western Europe), windows-1250 (Central Europe), windows-1251 (Cyrillic) and utf-16le"

// withEncodingAdvice adds the flag to the error for a file that is not UTF-8.
func withEncodingAdvice(err error) error {
	if model.ReasonOf(err) == model.ReasonWrongEncoding {
		return fmt.Errorf("%w, or add --encoding NAME; common names are %s", err, commonEncodings)
	}
	return err
}
