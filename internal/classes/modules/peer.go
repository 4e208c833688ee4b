package modules

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// The operations of the protocol between nodes. Each call has a connection of its own. A message is one line of JSON,
// and a module's raw bytes follow its message:
//
//	has  -> answer
//	get  -> answer with the size, module
//	put with the size -> answer; if that says "send": module -> answer

const (
	opHas = "has"
	opGet = "get"
	opPut = "put"

	// peerIdleTimeout is how long another node may be silent during a call.
	peerIdleTimeout = 30 * time.Second
	// peerSyncTimeout replaces peerIdleTimeout while another node syncs a module to its disk.
	peerSyncTimeout = 2 * time.Minute
)

// message is a request or an answer.
type message struct {
	Op   string `json:"op,omitempty"`
	ID   string `json:"id,omitempty"`
	Size int64  `json:"size,omitempty"`
	// Send, in the answer to a put, asks the caller to send the module's bytes.
	Send bool `json:"send,omitempty"`
	// Code and Error describe a failure.
	Code  model.Code `json:"code,omitempty"`
	Error string     `json:"error,omitempty"`
}

// Peer is another node.
type Peer struct {
	Name string
	// Voter is true if the node counts towards a majority.
	Voter bool
	// Dial connects to the node's Store.Serve. It is nil if the control plane stores its state in etcd, because the
	// nodes then have no node-to-node port.
	Dial func(ctx context.Context) (net.Conn, error)
	// Download fetches a module from the node if Dial is nil. It returns ErrMissing if the node lacks the module.
	Download func(ctx context.Context, id string) (module io.ReadCloser, size int64, err error)
}

// named adds the node's name to an error.
func (p Peer) named(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", p.Name, err)
}

// call connects to the node, sends a request and reads the first answer. It returns the open connection, which is
// closed when ctx is done.
func (p Peer) call(ctx context.Context, request message) (*link, message, error) {
	if p.Dial == nil {
		return nil, message{}, errors.New("it has no port for other nodes")
	}
	conn, err := p.Dial(ctx)
	if err != nil {
		return nil, message{}, err
	}
	l := newLink(ctx, conn)
	var answer message
	if err = l.send(request); err == nil {
		answer, err = l.receive()
	}
	if err != nil {
		return nil, message{}, errors.Join(err, l.Close())
	}
	return l, answer, nil
}

// has returns nil if the node has a module.
func (p Peer) has(ctx context.Context, id string) error {
	l, _, err := p.call(ctx, message{Op: opHas, ID: id})
	if err != nil {
		return err
	}
	return l.Close()
}

// open returns the node's copy of a module.
func (p Peer) open(ctx context.Context, id string) (io.ReadCloser, int64, error) {
	if p.Dial == nil {
		return p.Download(ctx, id)
	}
	l, answer, err := p.call(ctx, message{Op: opGet, ID: id})
	if err != nil {
		return nil, 0, err
	}
	return struct {
		io.Reader
		io.Closer
	}{io.LimitReader(l, answer.Size), l}, answer.Size, nil
}

// put sends a module to the node. It returns nil once the node has synced the module to its disk.
func (p Peer) put(ctx context.Context, id string, size int64, module io.Reader) error {
	l, answer, err := p.call(ctx, message{Op: opPut, ID: id, Size: size})
	if err != nil {
		return err
	}
	if answer.Send {
		if _, err = io.Copy(l, module); err == nil {
			l.idleTimeout = peerSyncTimeout
			_, err = l.receive()
		}
	}
	return errors.Join(err, l.Close())
}

// Serve answers one call from another node, and closes conn. The connection must already be authenticated.
func (s *Store) Serve(ctx context.Context, conn net.Conn) {
	l := newLink(ctx, conn)
	request, err := l.receive()
	if err == nil {
		err = s.answer(l, request)
	}
	if err = errors.Join(err, l.Close()); err != nil {
		s.deps.Logger.Debug("a call about a module broke off", "op", request.Op, "module", request.ID, "err", err)
	}
}

func (s *Store) answer(l *link, request message) error {
	if request.Op != opHas && request.Op != opGet && request.Op != opPut || !IsID(request.ID) || request.Size < 0 {
		return l.fail(model.Errorf(model.CodeInvalid, "the call is not understood"))
	}
	if request.Op != opGet {
		s.cfg.Folder.touch(request.ID) // see touchLocal
	}
	file, size, err := s.OpenLocal(request.ID)
	if err == nil {
		defer func() { _ = file.Close() }() // only read
		if err = l.send(message{Size: size}); err == nil && request.Op == opGet {
			_, err = io.Copy(l, file)
		}
		return err
	}
	if request.Op != opPut {
		if errors.Is(err, ErrDamaged) {
			s.named.check(request.ID)
		}
		return l.fail(err)
	}
	// quota.put reserves disk space before it starts to read. Its first read is from the invitation, so the other node
	// is asked to send the module only after the reservation has succeeded.
	if _, err := s.quota.put(request.ID, request.Size, io.MultiReader(invitation{l}, io.LimitReader(l, request.Size))); err != nil {
		return l.fail(err)
	}
	return l.send(message{})
}

// invitation is an empty reader. Reading it asks the other node to send the module.
type invitation struct{ l *link }

// Read implements io.Reader.
func (i invitation) Read([]byte) (int, error) {
	if err := i.l.send(message{Send: true}); err != nil {
		return 0, err
	}
	return 0, io.EOF
}

// link is a connection to another node, with an idle timeout but no limit on the total duration of a transfer.
type link struct {
	conn        net.Conn
	in          *bufio.Reader
	idleTimeout time.Duration
	release     func() bool
}

func newLink(ctx context.Context, conn net.Conn) *link {
	return &link{conn: conn, in: bufio.NewReader(conn), idleTimeout: peerIdleTimeout, release: context.AfterFunc(ctx, func() { conn.Close() })}
}

// Read implements io.Reader.
func (l *link) Read(p []byte) (int, error) {
	l.conn.SetReadDeadline(time.Now().Add(l.idleTimeout))
	return l.in.Read(p)
}

// Write implements io.Writer.
func (l *link) Write(p []byte) (int, error) {
	l.conn.SetWriteDeadline(time.Now().Add(l.idleTimeout))
	return l.conn.Write(p)
}

// Close implements io.Closer.
func (l *link) Close() error {
	if !l.release() {
		return nil // closed already
	}
	return l.conn.Close()
}

func (l *link) send(m message) error { return json.NewEncoder(l).Encode(m) }

// fail sends an error as the answer.
func (l *link) fail(err error) error {
	var known *model.Error
	switch {
	case errors.Is(err, ErrMissing):
		return l.send(message{Code: model.CodeNotFound})
	case errors.As(err, &known):
		return l.send(message{Code: known.Code, Error: known.Message})
	}
	return l.send(message{Code: model.CodeInternal, Error: err.Error()})
}

// receive reads a message. If the message reports a failure, receive returns that as an error.
func (l *link) receive() (m message, err error) {
	l.conn.SetReadDeadline(time.Now().Add(l.idleTimeout))
	line, err := l.in.ReadSlice('\n')
	if err == nil {
		err = json.Unmarshal(line, &m)
	}
	switch {
	case err != nil:
		return m, fmt.Errorf("read a message: %w", err)
	case m.Code == model.CodeNotFound:
		return m, ErrMissing
	case m.Code != "":
		return m, &model.Error{Code: m.Code, Message: m.Error}
	}
	return m, nil
}
