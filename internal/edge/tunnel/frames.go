package tunnel

import "net"

// CheckFrames shows the header of each frame that a site sends to check, before the reader gets the whole of it.
// check returns the length of the frame's payload, or an error that ends the connection.
func CheckFrames(conn net.Conn, headerBytes int, check func(header []byte) (payload int, err error)) net.Conn {
	return &frames{Conn: conn, header: make([]byte, headerBytes), check: check}
}

type frames struct {
	net.Conn
	check func([]byte) (int, error)
	// header has the first filled bytes of the next frame's header. skip is the rest of the current payload.
	header       []byte
	filled, skip int
}

func (f *frames) Read(p []byte) (int, error) {
	n, err := f.Conn.Read(p)
	for rest := p[:n]; len(rest) > 0; {
		skipped := min(f.skip, len(rest))
		copied := copy(f.header[f.filled:], rest[skipped:])
		f.skip, f.filled, rest = f.skip-skipped, f.filled+copied, rest[skipped+copied:]
		if f.filled < len(f.header) {
			break
		}
		payload, refusal := f.check(f.header)
		if refusal != nil {
			_ = f.Close()
			return 0, refusal
		}
		f.filled, f.skip = 0, payload
	}
	return n, err
}
