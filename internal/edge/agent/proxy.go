package agent

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
)

// The agent sends the CONNECT request to an HTTP proxy itself. The WebSocket library could do that, but it panics on a
// status line without a reason phrase, and its errors don't say that the response came from a proxy.

// maxProxyAnswer limits the size of the header of a proxy's response.
const maxProxyAnswer = 16 << 10

var proxyPorts = map[string]string{"http": "80", "https": "443"}

// useProxy makes a transport connect to server through the proxy that choose returns, if there is one.
func useProxy(t *http.Transport, server string, choose func(*http.Request) (*url.URL, error)) {
	target, err := url.Parse(server)
	if err != nil {
		return // the request fails with a better message
	}
	proxy, err := choose(&http.Request{URL: target})
	if err != nil || proxy == nil || proxyPorts[proxy.Scheme] == "" {
		t.Proxy = choose // the libraries report the error, or speak SOCKS
		return
	}
	dial, proxyAddr := t.DialContext, net.JoinHostPort(proxy.Hostname(), cmp.Or(proxy.Port(), proxyPorts[proxy.Scheme]))
	t.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, proxyAddr)
		if err != nil {
			return nil, fmt.Errorf("reach the proxy %s: %w", proxyAddr, err)
		}
		if proxy.Scheme == "https" {
			settings := t.TLSClientConfig.Clone()
			settings.ServerName = proxy.Hostname()
			conn = tls.Client(conn, settings)
		}
		if err := connectThrough(ctx, conn, proxy.User, addr); err != nil {
			_ = conn.Close() // it is of no use
			return nil, fmt.Errorf("the proxy %s does not connect to %s: %w", proxyAddr, addr, err)
		}
		return conn, nil
	}
}

// connectThrough asks the proxy at the other end of conn for a connection to addr.
func connectThrough(ctx context.Context, conn net.Conn, user *url.Userinfo, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: addr}, Host: addr, Header: http.Header{}}
	if user != nil {
		password, _ := user.Password()
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := request.Write(conn); err != nil {
		return err
	}
	// The target server sends nothing before the client does, so the buffered reader can't swallow any of the server's
	// bytes.
	answer, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxProxyAnswer)), request) //nolint:bodyclose // the body is the connection
	switch {
	case ctx.Err() != nil:
		return errors.New("it has not answered in time")
	case err != nil:
		return fmt.Errorf("its answer can't be read: %.200s", err.Error())
	case answer.StatusCode/100 != 2:
		return fmt.Errorf("it answers %.100q", answer.Status)
	}
	return nil
}
