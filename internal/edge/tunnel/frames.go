package tunnel

import "net"

// CheckFrames wraps a connection from a site, and calls check with the header of each incoming frame before the reader
// has received all of that header. check returns the length of the frame's payload, or an error that closes the
// connection.
func CheckFrames(conn net.Conn, headerBytes int, check func(header []byte) (payload int, err error)) net.Conn {
	return &frames{Conn: conn, header: make([]byte, headerBytes), check: check}
}

type frames struct {
	net.Conn
	check func([]byte) (int, error)
	// header is the buffer for the next frame's header, and filled is how many of its bytes have arrived. skip is how
	// many bytes of the current payload are still to come.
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
