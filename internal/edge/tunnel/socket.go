package tunnel

import (
	"errors"
	"io"
	"time"

	"github.com/gorilla/websocket"
)

// goodbyeTimeout is how long Close may take to send the WebSocket close message.
const goodbyeTimeout = time.Second

// Socket is a net.Conn that carries a byte stream in WebSocket messages. client-go has such a type, but its package
// links all core types of Kubernetes, which would make up a twentieth of the container image.
type Socket struct {
	*websocket.Conn
	// rest is the unread part of the current message, or nil.
	rest io.Reader
}

// Read implements net.Conn.
func (t *Socket) Read(p []byte) (n int, err error) {
	for n == 0 && err == nil && len(p) > 0 {
		if t.rest == nil {
			if _, t.rest, err = t.NextReader(); err != nil {
				break
			}
		}
		if n, err = t.rest.Read(p); errors.Is(err, io.EOF) {
			t.rest, err = nil, nil // the message ends here, but the stream goes on
		}
	}
	if websocket.IsCloseError(err, websocket.CloseNormalClosure) {
		return n, io.EOF
	}
	return n, err
}

// Write implements net.Conn.
func (t *Socket) Write(p []byte) (int, error) {
	if err := t.WriteMessage(websocket.BinaryMessage, p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Close sends a WebSocket close message before it closes the connection. A Kubernetes API server would otherwise log an
// error.
func (t *Socket) Close() error {
	_ = t.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""), time.Now().Add(goodbyeTimeout))
	return t.Conn.Close()
}

// SetDeadline implements net.Conn.
func (t *Socket) SetDeadline(at time.Time) error {
	return errors.Join(t.SetReadDeadline(at), t.SetWriteDeadline(at))
}
