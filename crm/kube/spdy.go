package kube

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// A port-forward consists of two SPDY 3.1 streams: one for the kubelet's error, and one for the data. This file
// implements only that much of SPDY. We don't use the Kubernetes library, because it takes a megabyte and eight
// goroutines for each connection, and trusts its peer: it decompresses headers of any size, and accepts any number of
// streams.

const (
	spdyHeaderBytes = 8
	// The first four bytes of a control frame are spdyControl combined with the frame's type. In a data frame, they are
	// the stream id.
	spdyControl                                                      = 0x8003 << 16
	spdyOpen, spdyReply, spdyReset, spdyPing, spdyGoAway, spdyWindow = 1, 2, 3, 6, 7, 9
	// spdyLast is the flag of a stream's last frame.
	spdyLast = 1
	// maxSPDYData and maxSPDYReply limit the size of the frames that we read. spdyChunk limits the size of the frames
	// that we write.
	maxSPDYData, maxSPDYReply, spdyChunk = 256 << 10, 256, 32 << 10
	errorStream, dataStream              = 1, 3
	// zlibStart is the header of the zlib stream that carries all SPDY header blocks. It names SPDY's dictionary by its
	// checksum.
	zlibStart = "\x78\x20\xe3\xc6\xa7\xc2"

	// goodbyeTimeout is how long we wait for the API server when a port-forward ends.
	goodbyeTimeout = time.Second
)

// forwardNoise matches the ids and paths that come before the cause in a kubelet's error message.
var forwardNoise = regexp.MustCompile(`error forwarding port \d+ to pod \S+ uid \S*: |failed to execute portforward in network namespace \S+ `)

// podConn is a connection to a port of a pod. It has no goroutine, so it answers pings only during a Read.
type podConn struct {
	// streamConn is the connection to the API server.
	streamConn
	closing sync.Once
	// failure holds the kubelet's error message if the kubelet can't reach the pod's port.
	failure atomic.Pointer[Error]

	// writing guards frame.
	writing sync.Mutex
	frame   []byte

	// The fields below are used only by the reader. unread is how many bytes of the current data frame are left. end is
	// set once no more data can come.
	in              *bufio.Reader
	unread, replies int
	dataEnded, told bool
	end             error
}

func newPodConn(conn io.ReadWriteCloser) *podConn {
	return &podConn{streamConn: streamConn{conn}, in: bufio.NewReader(conn)}
}

// open opens the two streams to a port. It waits for the kubelet's reply to each, because a kubelet drops the frames of
// a stream that it has not replied to.
func (c *podConn) open(port int64) error {
	if err := c.openStream(errorStream, zlibStart, "error", port); err != nil {
		return err
	}
	if err := c.send(errorStream, spdyLast, nil); err != nil {
		return err
	}
	return c.openStream(dataStream, "", "data", port)
}

func (c *podConn) openStream(id uint32, prefix, kind string, port int64) error {
	fields := []string{"port", strconv.FormatInt(port, 10), "requestid", "0", "streamtype", kind}
	headers := binary.BigEndian.AppendUint32(nil, uint32(len(fields)/2))
	for _, text := range fields {
		headers = append(binary.BigEndian.AppendUint32(headers, uint32(len(text))), text...)
	}
	const noParentOrPriority = "\x00\x00\x00\x00\x00\x00"
	payload := append(binary.BigEndian.AppendUint32(nil, id), noParentOrPriority+prefix...)
	err := c.send(spdyControl|spdyOpen, 0, appendStored(appendStored(payload, headers), nil)) // the empty block flushes
	for before := c.replies; err == nil && c.replies == before; {
		if err = c.readFrame(); err == nil && (c.unread > 0 || c.dataEnded || c.told) {
			err = errors.New("the port-forward was refused")
		}
	}
	if failure := c.failure.Load(); failure != nil {
		return failure
	}
	return err
}

// appendStored appends a block of DEFLATE without compression.
func appendStored(to, data []byte) []byte {
	to = binary.LittleEndian.AppendUint16(append(to, 0), uint16(len(data)))
	return append(binary.LittleEndian.AppendUint16(to, ^uint16(len(data))), data...)
}

// keepAlive pings the server until a ping fails, as it does after Close.
func (c *podConn) keepAlive(interval time.Duration, id uint32) {
	time.AfterFunc(interval, func() {
		if c.send(spdyControl|spdyPing, 0, binary.BigEndian.AppendUint32(nil, id)) == nil {
			c.keepAlive(interval, id+2) // the ids of a client are odd
		}
	})
}

func (c *podConn) send(head uint32, flags byte, payload []byte) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.sendLocked(head, flags, payload)
}

// sendLocked writes a frame's header and payload in a single write, because each write becomes a packet. The caller
// holds c.writing.
func (c *podConn) sendLocked(head uint32, flags byte, payload []byte) error {
	c.frame = binary.BigEndian.AppendUint32(c.frame[:0], head)
	c.frame = append(binary.BigEndian.AppendUint32(c.frame, uint32(flags)<<24|uint32(len(payload))), payload...)
	_, err := c.streamConn.Write(c.frame)
	return err
}

// Write implements net.Conn. It does not wait for a send window, because the SPDY of Kubernetes has no flow control.
func (c *podConn) Write(p []byte) (n int, _ error) {
	for chunk := range slices.Chunk(p, spdyChunk) {
		if err := c.send(dataStream, 0, chunk); err != nil {
			return n, err
		}
		n += len(chunk)
	}
	return n, nil
}

// Read implements net.Conn.
func (c *podConn) Read(p []byte) (int, error) {
	for c.unread == 0 && c.end == nil {
		if c.dataEnded {
			c.awaitCause()
			c.end = io.EOF
		} else {
			c.end = c.readFrame()
		}
	}
	if c.end != nil {
		return 0, c.end
	}
	n, err := c.in.Read(p[:min(len(p), c.unread)])
	if c.unread -= n; errors.Is(err, io.EOF) && c.unread > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// awaitCause keeps reading briefly after the data stream has ended, because the kubelet sends its error only then.
func (c *podConn) awaitCause() {
	defer time.AfterFunc(goodbyeTimeout, func() { _ = c.Close() }).Stop()
	for !c.told && c.unread == 0 {
		if c.readFrame() != nil {
			return
		}
	}
}

// readFrame reads the next frame, but leaves the payload of the data stream unread.
func (c *podConn) readFrame() error {
	var header [spdyHeaderBytes]byte
	if _, err := io.ReadFull(c.in, header[:]); err != nil {
		return err
	}
	head, size := binary.BigEndian.Uint32(header[:]), int(binary.BigEndian.Uint32(header[4:])&0xffffff)
	if !c.expects(head, size) {
		return fmt.Errorf("the server has sent a frame that no port-forward has: %x", header)
	}
	if isData := head&spdyControl == 0; isData && header[4]&spdyLast != 0 {
		c.endStream(head)
	}
	if head == dataStream {
		c.unread = size
		return nil
	}
	payload := make([]byte, min(size, 1<<10))
	if _, err := io.ReadFull(c.in, payload); err != nil {
		return err
	}
	return c.take(head, payload)
}

// expects reports whether a genuine kubelet could send a frame with this header and size. We check this because a site
// is not trusted.
func (c *podConn) expects(head uint32, size int) bool {
	switch head {
	case errorStream, dataStream:
		return size <= maxSPDYData
	case spdyControl | spdyReply:
		return size > 4 && size <= maxSPDYReply && c.replies < 2
	case spdyControl | spdyPing:
		return size == 4
	case spdyControl | spdyReset, spdyControl | spdyGoAway, spdyControl | spdyWindow:
		return size == 8
	}
	return false
}

// take handles a control frame, or a frame of the error stream.
func (c *podConn) take(head uint32, payload []byte) error {
	switch head {
	case errorStream:
		if len(payload) > 0 { // any text means that the port is unreachable
			c.failure.Store(&Error{Kind: ErrTemporary, Message: "the port-forward fails: " + shorten(forwardNoise.ReplaceAllString(oneLine(string(payload)), ""))})
			return io.EOF
		}
	case spdyControl | spdyReply:
		c.replies++
	case spdyControl | spdyReset:
		c.endStream(binary.BigEndian.Uint32(payload))
	case spdyControl | spdyPing:
		// Reply to the server's ping, unless a write is in progress. That write may be blocked until we read further,
		// so waiting for it could deadlock.
		if isOfServer := payload[3]%2 == 0; isOfServer && c.writing.TryLock() {
			defer c.writing.Unlock()
			_ = c.sendLocked(head, 0, payload) // the data that has arrived is still to be read
		}
	}
	return nil
}

func (c *podConn) endStream(id uint32) {
	c.told, c.dataEnded = c.told || id == errorStream, c.dataEnded || id == dataStream
}

// Close closes the connection to the API server. If the server has stopped reading, Close returns after goodbyeTimeout,
// and the closing handshake of TLS or the WebSocket continues in the background.
func (c *podConn) Close() error {
	c.closing.Do(func() {
		closed := make(chan struct{})
		go func() {
			defer close(closed)
			_ = c.streamConn.Close()
		}()
		select {
		case <-closed:
		case <-time.After(goodbyeTimeout):
		}
	})
	return nil
}

// streamConn adapts a stream to net.Conn. It has no deadlines; gRPC and HTTP do not need them.
type streamConn struct{ io.ReadWriteCloser }

type podAddr struct{}

func (podAddr) Network() string { return "portforward" }
func (podAddr) String() string  { return "pod" }

func (streamConn) LocalAddr() net.Addr              { return podAddr{} }
func (streamConn) RemoteAddr() net.Addr             { return podAddr{} }
func (streamConn) SetDeadline(time.Time) error      { return nil }
func (streamConn) SetReadDeadline(time.Time) error  { return nil }
func (streamConn) SetWriteDeadline(time.Time) error { return nil }
