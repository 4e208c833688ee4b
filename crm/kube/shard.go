package kube

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	grpcmetadata "google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/oprc/oprc-pm/crm/gridwire"
	"github.com/oprc/oprc-pm/model"
)

// These are the data grid's gRPC methods for one object. The numbers are protobuf field numbers. All take a collection
// (1) and a partition (2). Get takes an id (4) and returns an object (1). Set takes an object (4) and an id (5).
// BatchSetValues takes an id (4) and the keys to delete (6).
const (
	getMethod   = "/oprc.DataService/Get"
	setMethod   = "/oprc.DataService/Set"
	batchMethod = "/oprc.DataService/BatchSetValues"
)

const (
	// listTimeout is long because a data grid reads the rest of the shard several times for each page.
	listTimeout = 5 * time.Minute
	// A call for one object gets objectTimeout, and a second more for every slowRate bytes that it may
	// carry. Many such calls share a port-forward, and a listing can hold them up.
	objectTimeout = time.Minute
	slowRate      = 256 << 10
)

// OpenedShard reads and writes the objects of a shard in one process of a data grid. It implements
// objects.Shard, which describes its methods.
type OpenedShard struct {
	of       Shard
	link     *link
	release  func()
	listings *listings
}

// OpenShard connects to a shard that a data grid has opened. The caller must close the result.
func (n *Namespace) OpenShard(ctx context.Context, grid model.RunningGrid, collection string, partition uint32) (*OpenedShard, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	of := Shard{collection, partition}
	l, err := n.openShard(ctx, grid, of)
	if err != nil {
		return nil, err
	}
	return &OpenedShard{of: of, link: l, listings: &n.links.listings, release: sync.OnceFunc(func() { n.links.release(l) })}, nil
}

// Close releases the connection.
func (s *OpenedShard) Close() { s.release() }

// List returns a page of objects and the cursor of the next one.
func (s *OpenedShard) List(ctx context.Context, prefix string, cursor []byte, limit int) (page []model.ObjectSummary, next []byte, err error) {
	err = s.listings.runExclusive(ctx, s.link.process, func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, listTimeout)
		defer cancel()
		if page, next, err = listObjects(ctx, s.link.ClientConn, s.of, prefix, cursor, limit); err != nil {
			return s.explain(err, status.Code(err) != codes.Unavailable && ctx.Err() == nil)
		}
		return nil
	})
	return page, next, err
}

// Get returns an object whose Size is at most maxBytes.
func (s *OpenedShard) Get(ctx context.Context, id string, maxBytes int) (o model.Object, found bool, err error) {
	// Allow a response that is somewhat larger than maxBytes, because it holds the object's triggers in addition to its
	// entries.
	answer, err := s.call(ctx, getMethod, gridwire.AppendText(s.of.request(), 4, id), maxBytes+maxBytes/4+4096)
	if err == nil {
		if o, err = gridwire.ReadObject(answer, maxBytes); err != nil && !errors.Is(err, gridwire.ErrTooManyEntries) {
			return model.Object{}, false, &model.Error{Code: model.CodeClusterFailed, Message: "the data grid's answer cannot be read", Err: err}
		}
	}
	switch {
	case o.Size() > maxBytes, model.CodeOf(err) == model.CodeTooLarge:
		return model.Object{}, false, model.Errorf(model.CodeTooLarge, "the object has more than %d bytes; each entry counts %d beside its key and value", maxBytes, model.ObjectItemBytes)
	case errors.Is(err, errNoObject):
		return model.Object{}, false, nil
	case err != nil:
		return model.Object{}, false, err
	}
	o.ID = id
	return o, true, nil
}

// Set writes the entries and triggers of an object in one call.
func (s *OpenedShard) Set(ctx context.Context, o model.Object) error {
	// Field 4, the object, must be present even if it is empty, or the data grid panics.
	request := gridwire.AppendText(gridwire.AppendText(s.of.request(), 5, o.ID), 4, gridwire.EncodeObject(o))
	_, err := s.call(ctx, setMethod, request, 4096)
	return err
}

// DeleteEntries deletes entries of an object.
func (s *OpenedShard) DeleteEntries(ctx context.Context, id string, keys []string) error {
	request := gridwire.AppendText(s.of.request(), 4, id)
	for _, key := range keys {
		request = gridwire.AppendText(request, 6, key)
	}
	_, err := s.call(ctx, batchMethod, request, 4096)
	return err
}

var errNoObject = errors.New("object not found")

func (s *OpenedShard) call(ctx context.Context, method string, request []byte, maxAnswer int) (answer []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, objectTimeout+time.Duration((len(request)+maxAnswer)/slowRate)*time.Second)
	defer cancel()
	var trailer grpcmetadata.MD
	err = s.link.Invoke(ctx, method, &request, &answer, grpc.MaxCallRecvMsgSize(maxAnswer), grpc.Trailer(&trailer))
	if err == nil {
		return answer, nil
	}
	if said := status.Convert(err); method == getMethod && said.Code() == codes.NotFound && lacksObject(said.Message()) {
		return nil, errNoObject
	}
	return nil, s.explain(err, len(trailer) > 0)
}

// explain converts the gRPC error of a call. answered is true if the error came from the data grid, and not from the
// connection.
func (s *OpenedShard) explain(err error, answered bool) error {
	code, message := model.CodeClusterUnavailable, "the connection to the data grid ended"
	switch said := status.Convert(err); {
	case said.Code() == codes.DeadlineExceeded, said.Code() == codes.Canceled && answered: // the data grid's own timer
		code, message = model.CodeClusterTimeout, "the data grid did not answer in time"
	case said.Code() == codes.ResourceExhausted, said.Code() == codes.OutOfRange: // our limit, and the data grid's
		code, message = model.CodeTooLarge, "the call is too large: "+oneLine(said.Message())
	case !answered:
	case said.Code() == codes.NotFound, said.Code() == codes.Unavailable:
		message = fmt.Sprintf("the data grid no longer serves partition %d of %s", s.of.Partition, s.of.Collection)
	default:
		code, message = model.CodeClusterFailed, "the data grid refused the call: "+oneLine(said.Message())
	}
	return &model.Error{Code: code, Message: message, Err: err}
}
