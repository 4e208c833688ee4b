package guarded

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"

	"github.com/klauspost/compress/zstd"

	"github.com/oprc/oprc-pm/model"
)

// compression holds zstd settings. A larger window saves bytes on the link, but costs memory at both the sender and the
// receiver.
type compression struct {
	level  zstd.EncoderLevel
	window int
}

var (
	forTransfers = compression{zstd.SpeedDefault, history}
	// forChanges uses a small window to save memory on the leader, which reads changes from hundreds of sites at once.
	forChanges = compression{zstd.SpeedDefault, 32 << 10}
	// forRequests uses the least memory, and applies if Config.SmallRequestsOnly is set.
	forRequests = compression{zstd.SpeedFastest, zstd.MinWindowSize}
)

// wire sends and receives messages. One goroutine may send while another one receives.
type wire struct {
	to io.Writer
	// compression can be changed until the first message is sent.
	compression compression
	out         *zstd.Encoder
	flushedAt   time.Time
	in          *bufio.Reader
}

func newWire(from io.Reader, to io.Writer) *wire {
	// The options are valid. Without concurrency, the decoder has no goroutine, and does not need to be closed.
	in, _ := zstd.NewReader(bufio.NewReaderSize(from, 32<<10), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(history))
	return &wire{to: to, compression: forTransfers, flushedAt: time.Now(), in: bufio.NewReader(in)}
}

// encoder makes the encoder at its first use. Like the decoder, it does not need to be closed.
func (w *wire) encoder() *zstd.Encoder {
	if w.out == nil {
		w.out, _ = zstd.NewWriter(w.to, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(w.compression.level), zstd.WithWindowSize(w.compression.window),
			zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false), zstd.WithAllLitEntropyCompression(true)) // base64 has no repeats, and yet shrinks by a quarter
	}
	return w.out
}

// send writes a message, which may stay buffered until the next flush.
func (w *wire) send(kind byte, payload []byte) error {
	_, err := w.encoder().Write(binary.AppendUvarint([]byte{kind}, uint64(len(payload))))
	if err == nil {
		_, err = w.encoder().Write(payload)
	}
	if err == nil && time.Since(w.flushedAt) >= flushEvery {
		return w.flush()
	}
	return err
}

func (w *wire) sendJSON(kind byte, value any) error {
	payload, _ := json.Marshal(value) // our messages always encode
	return w.send(kind, payload)
}

// sendJSONAndFlush sends value as a JSON message, and flushes it immediately.
func (w *wire) sendJSONAndFlush(kind byte, value any) error {
	return cmp.Or(w.sendJSON(kind, value), w.flush())
}

func (w *wire) flush() error {
	err := w.encoder().Flush()
	w.flushedAt = time.Now()
	return err
}

// message is a received message whose payload has not been read yet.
type message struct {
	kind byte
	size uint64
	in   io.Reader
}

// next waits for a message of one of the given kinds. If the guard (the sidecar at the site's end of the session) sends
// a failure message instead, next returns it as an error.
func (w *wire) next(kinds ...byte) (m message, err error) {
	m.in = w.in
	if m.kind, err = w.in.ReadByte(); err == nil {
		m.size, err = binary.ReadUvarint(w.in)
	}
	switch {
	case err != nil, strings.IndexByte(string(kinds), m.kind) >= 0:
		return m, err
	case m.kind != kindFailure:
		return m, violation("a message of kind %q", m.kind)
	}
	var f failure
	if err := m.decode(&f); err != nil {
		return m, err
	}
	return m, f.asError()
}

// expect reads a message of one kind.
func (w *wire) expect(kind byte, most uint64) ([]byte, error) {
	m, err := w.next(kind)
	if err != nil {
		return nil, err
	}
	return m.read(most)
}

func (w *wire) expectJSON(kind byte, into any) error {
	m, err := w.next(kind)
	if err != nil {
		return err
	}
	return m.decode(into)
}

func (m message) read(most uint64) ([]byte, error) {
	if m.size > most {
		return nil, violation("a message of %d bytes", m.size)
	}
	payload := make([]byte, m.size)
	_, err := io.ReadFull(m.in, payload)
	return payload, err
}

func (m message) decode(into any) error { return m.decodeUpTo(maxMessage, into) }

func (m message) decodeUpTo(most uint64, into any) error {
	payload, err := m.read(most)
	if err == nil && json.Unmarshal(payload, into) != nil {
		return violation("an unreadable message of kind %q", m.kind)
	}
	return err
}

func violation(format string, args ...any) error {
	return model.Errorf(model.CodeClusterFailed, "the transfer with the guard has broken its protocol: "+format, args...)
}

// asError converts a guard's failure to an error. The site is not trusted, so only the error codes that blame the
// cluster are passed on; any other code becomes cluster_failed.
func (f failure) asError() error {
	err := &model.Error{Code: model.CodeClusterFailed, Message: printable(f.Message)}
	switch {
	case f.Unreadable:
		err.Err = ErrUnreadable
	case f.Code == model.CodeClusterUnavailable, f.Code == model.CodeClusterTimeout:
		err.Code = f.Code
	}
	return err
}

// printable shortens an untrusted text from a site, and replaces line breaks and other unprintable characters with
// spaces.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, fmt.Sprintf("%.500s", text))
}
