package etcd_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
)

// relay forwards requests to an etcd member, and can hang like a member that waits for its disk: it
// then accepts connections and requests, but answers only transport pings.
type relay struct {
	listener net.Listener
	member   *grpc.ClientConn

	mu sync.Mutex // guards healthy
	// healthy is closed while the relay does not hang.
	healthy chan struct{}
}

// newRelay starts a relay before target, which stops when the test ends.
func newRelay(t testing.TB, target string) *relay {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	member, err := grpc.NewClient("passthrough:///"+target, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(asIs{})))
	if err != nil {
		t.Fatal(err)
	}
	r := &relay{listener: l, member: member, healthy: make(chan struct{})}
	r.Heal()
	server := grpc.NewServer(grpc.UnknownServiceHandler(r.pass), grpc.ForceServerCodec(asIs{}))
	done := make(chan error, 1)
	go func() { done <- server.Serve(l) }()
	t.Cleanup(func() {
		server.Stop()
		if err := <-done; err != nil {
			t.Errorf("serve the relay: %v", err)
		}
		if err := member.Close(); err != nil {
			t.Errorf("close the relay: %v", err)
		}
	})
	return r
}

// Addr is where clients of the relay connect to.
func (r *relay) Addr() string { return r.listener.Addr().String() }

// Freeze makes the relay hang.
func (r *relay) Freeze() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.healthy = make(chan struct{})
}

// Heal lets everything through again, also what waited.
func (r *relay) Heal() {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.healthy)
}

// wait returns an error if a request ends before the relay is healthy.
func (r *relay) wait(ctx context.Context) error {
	r.mu.Lock()
	healthy := r.healthy
	r.mu.Unlock()
	select {
	case <-healthy:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// pass is one request, of any kind: messages both ways.
func (r *relay) pass(_ any, client grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(client)
	md, _ := metadata.FromIncomingContext(client.Context())
	ctx, cancel := context.WithCancel(metadata.NewOutgoingContext(client.Context(), md))
	defer cancel()
	if err := r.wait(ctx); err != nil {
		return err
	}
	member, err := r.member.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err != nil {
		return err
	}
	// It ends with the request.
	go func() {
		if r.copy(ctx, member, client) == nil {
			_ = member.CloseSend() // the answer tells
		}
	}()
	err = r.copy(ctx, client, member)
	client.SetTrailer(member.Trailer())
	return err
}

// stream is either end of a request.
type stream interface {
	SendMsg(m any) error
	RecvMsg(m any) error
}

// copy passes messages on until there are no more.
func (r *relay) copy(ctx context.Context, to, from stream) error {
	for {
		var message []byte
		err := from.RecvMsg(&message)
		if held := r.wait(ctx); held != nil {
			return held
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		if err := to.SendMsg(&message); err != nil {
			return err
		}
	}
}

// asIs is a codec that leaves messages as they are.
type asIs struct{}

// Marshal implements encoding.Codec.
func (asIs) Marshal(v any) ([]byte, error) {
	message, ok := v.(*[]byte)
	if !ok {
		return nil, fmt.Errorf("cannot pass on a %T", v)
	}
	return *message, nil
}

// Unmarshal implements encoding.Codec.
func (asIs) Unmarshal(data []byte, v any) error {
	message, ok := v.(*[]byte)
	if !ok {
		return fmt.Errorf("cannot pass on as a %T", v)
	}
	*message = bytes.Clone(data)
	return nil
}

// Name implements encoding.Codec. The other ends speak protocol buffers.
func (asIs) Name() string { return "proto" }
