package fleet

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"sync"
)

// This file answers kubectl's WebSocket pings on behalf of the site. An API server closes a WebSocket as soon as the
// last bytes are in its socket buffer. On a slow link, kubectl's next ping arrives before those bytes have been sent.
// The kernel then resets the connection, and kubectl cp loses the end of its file. The node parses only the frame
// boundaries (RFC 6455, section 5.2), and forwards all frames other than pings.

const (
	pingFrame, pongFrame = 0x89, 0x8a
	maskedBit, maskBytes = 0x80, 4
	// These values of a frame's length field mean that the real length follows in two or in eight bytes.
	lengthIn2, lengthIn8 = 126, 127
)

// pingAnswerer relays both directions of one WebSocket, and answers the client's pings itself.
type pingAnswerer struct {
	// writing is held while a frame is written to the client, so that a pong never lands in the middle of another
	// frame.
	writing sync.Mutex
	client  io.Writer
}

func (p *pingAnswerer) copyToClient(site io.Reader) error {
	for {
		_, frame, err := nextFrame(site)
		if err == nil {
			err = p.send(frame)
		}
		if err != nil {
			return err
		}
	}
}

func (p *pingAnswerer) copyToSite(site io.Writer, client io.Reader) error {
	for {
		header, frame, err := nextFrame(client)
		switch {
		case err != nil:
		case header[0] == pingFrame && len(header) == 2+maskBytes:
			err = p.answer(frame)
		default:
			_, err = io.Copy(site, frame)
		}
		if err != nil {
			return err
		}
	}
}

func (p *pingAnswerer) answer(frame io.Reader) error {
	ping, err := io.ReadAll(frame)
	if err != nil {
		return err
	}
	pong, mask := []byte{pongFrame, ping[1] &^ maskedBit}, ping[2:2+maskBytes]
	for i, b := range ping[2+maskBytes:] {
		pong = append(pong, b^mask[i%maskBytes])
	}
	return p.send(bytes.NewReader(pong))
}

func (p *pingAnswerer) send(frame io.Reader) error {
	p.writing.Lock()
	defer p.writing.Unlock()
	_, err := io.Copy(p.client, frame)
	return err
}

// nextFrame reads the header of a frame, and returns a reader of the whole frame.
func nextFrame(r io.Reader) (header []byte, frame io.Reader, _ error) {
	header = make([]byte, 2, 2+8+maskBytes)
	if _, err := io.ReadFull(r, header); err != nil {
		return nil, nil, err
	}
	length := uint64(header[1] &^ maskedBit)
	header = header[:2+map[uint64]int{lengthIn2: 2, lengthIn8: 8}[length]+int(header[1]/maskedBit)*maskBytes]
	_, err := io.ReadFull(r, header[2:])
	switch length {
	case lengthIn2:
		length = uint64(binary.BigEndian.Uint16(header[2:]))
	case lengthIn8:
		length = binary.BigEndian.Uint64(header[2:])
	}
	return header, io.MultiReader(bytes.NewReader(header), io.LimitReader(r, int64(min(length, math.MaxInt64)))), err
}
