package bench

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
)

// Connection is one keep-alive HTTP/1.1 connection with at most one request in flight. It replaces
// fasthttp's client, which would hide a lost connection by resending the request. It is not safe
// for concurrent use.
type Connection struct {
	addr    string
	timeout time.Duration
	// authorization is sent with each request, unless it is "".
	authorization string

	conn net.Conn
	// release stops the watcher that closes conn when its context is done.
	release func() bool
	br      *bufio.Reader
	bw      *bufio.Writer
	// armed is when the deadline of conn was set.
	armed time.Time

	req  fasthttp.Request
	resp fasthttp.Response
}

const connectionBuffer = 16 << 10

// withToken embeds a token in server addresses. NewConnection extracts it again.
func withToken(token string, addrs []string) []string {
	if token == "" {
		return addrs
	}
	with := make([]string, len(addrs))
	for i, addr := range addrs {
		with[i] = token + "@" + addr
	}
	return with
}

// withoutToken splits the token off an address. Addresses are compared and printed without it.
func withoutToken(addr string) (plain, token string) {
	token, plain, found := strings.Cut(addr, "@")
	if !found {
		return addr, ""
	}
	return plain, token
}

// NewConnection returns a connection to addr (HOST:PORT), with the timeout of one request. It does
// no I/O.
func NewConnection(addr string, timeout time.Duration) *Connection {
	addr, authorization := withoutToken(addr)
	if authorization != "" {
		authorization = "Bearer " + authorization
	}
	return &Connection{
		addr: addr, timeout: timeout, authorization: authorization,
		br: bufio.NewReaderSize(nil, connectionBuffer),
		bw: bufio.NewWriterSize(nil, connectionBuffer),
	}
}

// roundTrip sends c.req and reads c.resp, which is valid until the next call. It dials if there is
// no connection. After an error the connection is closed, and it is unknown whether the server
// acted on the request.
func (c *Connection) roundTrip(ctx context.Context, now time.Time) error {
	if c.conn == nil {
		if err := c.dial(ctx); err != nil {
			return err
		}
	}
	if err := c.exchange(now); err != nil {
		c.Close()
		if cause := context.Cause(ctx); cause != nil {
			return cause
		}
		return err
	}
	if c.resp.ConnectionClose() {
		c.Close()
	}
	return nil
}

func (c *Connection) exchange(now time.Time) error {
	// Moving the deadline costs about as much as sending a request, so it is
	// moved in larger steps; an operation has at least half of the timeout.
	if now.Sub(c.armed) > c.timeout/2 {
		if err := c.conn.SetDeadline(now.Add(c.timeout)); err != nil {
			return fmt.Errorf("set deadline: %w", err)
		}
		c.armed = now
	}
	if c.authorization != "" {
		c.req.Header.Set(fasthttp.HeaderAuthorization, c.authorization)
	}
	if err := c.req.Write(c.bw); err != nil {
		return fmt.Errorf("encode request: %w", err)
	}
	if err := c.bw.Flush(); err != nil {
		return fmt.Errorf("send request: %w", err)
	}
	if err := c.resp.Read(c.br); err != nil {
		return fmt.Errorf("read response: %w", err)
	}
	return nil
}

// dial connects. The connection is closed when ctx is done, even if it is blocked.
func (c *Connection) dial(ctx context.Context) error {
	dialer := net.Dialer{Timeout: c.timeout}
	conn, err := dialer.DialContext(ctx, "tcp", c.addr)
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	c.conn = conn
	c.release = context.AfterFunc(ctx, func() { _ = conn.Close() })
	c.br.Reset(conn)
	c.bw.Reset(conn)
	c.armed = time.Time{}
	return nil
}

// Close may be called more than once; the next roundTrip dials again.
func (c *Connection) Close() {
	if c.conn == nil {
		return
	}
	c.release()
	_ = c.conn.Close() // Nothing is in flight that could be lost.
	c.conn = nil
}
