package sim

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"time"
)

// platformListener is the gRPC listener of a CRM that simulates the real platform. It also accepts plain HTTP and
// responds like the real CRM's libraries: "ok" on the health path, and 200 with grpc-status 12 (UNIMPLEMENTED) on all
// other paths.
type platformListener struct{ net.Listener }

// greetingTimeout limits the wait for the first bytes of a connection. Other connections are
// blocked meanwhile, which is acceptable for a simulator.
const greetingTimeout = time.Second

// Accept returns the next gRPC connection.
func (l platformListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		greeted := &greetedConn{Conn: conn, reader: bufio.NewReader(conn)}
		_ = conn.SetDeadline(time.Now().Add(greetingTimeout)) // it fails when the connection is gone
		if first, _ := greeted.reader.Peek(3); len(first) < 3 || bytes.Equal(first, []byte("PRI")) || !isMethod(first) {
			_ = conn.SetDeadline(time.Time{})
			return greeted, nil
		}
		answerPlain(greeted)
	}
}

// isMethod reports whether the first bytes of a connection look like an HTTP method, and so not like TLS.
func isMethod(first []byte) bool {
	return !bytes.ContainsFunc(first, func(r rune) bool { return r < 'A' || r > 'Z' })
}

// answerPlain answers the request of a connection and closes it.
func answerPlain(conn *greetedConn) {
	defer conn.Close()
	request, err := http.ReadRequest(conn.reader)
	if err != nil {
		return
	}
	_, _ = io.Copy(io.Discard, request.Body)
	answer := http.Response{StatusCode: http.StatusOK, ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{}, Close: true}
	if request.URL.Path == "/health" || request.URL.Path == "/healthz" {
		answer.Body, answer.ContentLength = io.NopCloser(bytes.NewReader([]byte("ok"))), 2
	} else {
		answer.Header.Set("Content-Type", "application/grpc")
		answer.Header.Set("Grpc-Status", "12")
	}
	_ = answer.Write(conn.Conn) // a caller that disconnected needs no response
}

// greetedConn is a connection whose first bytes were peeked at.
type greetedConn struct {
	net.Conn
	reader *bufio.Reader
}

// Read implements net.Conn.
func (c *greetedConn) Read(into []byte) (int, error) { return c.reader.Read(into) }
