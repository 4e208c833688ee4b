package kube

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/oprc/oprc-pm/crm/gridwire"
	"github.com/oprc/oprc-pm/model"
)

// Shard is a partition of a collection of objects.
type Shard struct {
	Collection string
	Partition  uint32
}

// Objects maps object ids to versions. A version counts the object's changes.
type Objects map[string]uint64

// These are the gRPC methods that describe a data grid's contents. The numbers are protobuf field numbers. Stats
// returns a list (1) of all shards, each with collection (1), partition (2), id (3) and number of objects (4).
// ListObjects takes a collection (1), partition (2), id prefix (3), limit (4) and cursor (5), and returns objects with
// id (1), version (2), number of entries (3) and next cursor (4).
const (
	statsMethod = "/oprc.DataService/Stats"
	listMethod  = "/oprc.DataService/ListObjects"
	// listPage is the page size for listing objects.
	listPage = 1000
)

// DataGrid queries the contents of a unit's data grid over one connection.
type DataGrid struct {
	// link is the connection to the data grid. It is nil if there is no data grid, or if the dial failed. In the second
	// case, undialed is the error.
	link     *link
	undialed error
	// probeTimeout is how long the data grid may take to say whether a shard is open. It includes the duration of the
	// dial, because a slow dial means a slow network.
	probeTimeout time.Duration
}

// DataGrid finds the data grid of a unit. The caller must close the result. If the unit has no
// running data grid, the result reports no objects. If the port-forward fails, each query says why.
func (n *Namespace) DataGrid(ctx context.Context, id string) (*DataGrid, error) {
	grids, err := n.gridPods(ctx, baseName(runtimeName(id)))
	if err != nil {
		return nil, err
	}
	return n.dataGridAmong(ctx, grids)
}

// dataGridAmong is DataGrid for a caller that has just listed the data grid's pods.
func (n *Namespace) dataGridAmong(ctx context.Context, grids []pod) (*DataGrid, error) {
	g := &DataGrid{}
	name := gridOf(grids).Pod
	for i := range grids {
		if grids[i].Metadata.Name != name {
			continue
		}
		if !grids[i].ready() {
			return nil, notYet("the unit's data grid is not ready")
		}
		began := time.Now()
		g.link, g.undialed = n.dialLink(ctx, model.RunningGrid{Pod: name, Port: grids[i].Spec.gridPort()})
		g.probeTimeout = shardProbeTimeout + time.Since(began)
	}
	return g, nil
}

// refused returns the error of the port-forward, or nil if the port-forward has not failed. gRPC's own error would keep
// only the text of that error.
func (g *DataGrid) refused() error {
	if g.link == nil {
		return g.undialed
	}
	return g.link.refused()
}

// Close closes the connection.
func (g *DataGrid) Close() {
	if g.link != nil {
		g.link.close()
	}
}

// Shards returns the shards of the data grid with the number of their objects.
func (g *DataGrid) Shards(ctx context.Context) (map[Shard]uint64, error) {
	if g.link == nil {
		return map[Shard]uint64{}, g.undialed
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var request, answer []byte
	if err := g.link.Invoke(ctx, statsMethod, &request, &answer, grpc.ForceCodec(bytesCodec{})); err != nil {
		return nil, g.explain(err)
	}
	return readStats(answer)
}

// Objects returns the objects of a shard whose ids begin with prefix. The parameter most limits their number; 0 means
// no limit.
func (g *DataGrid) Objects(ctx context.Context, of Shard, prefix string, most int) (Objects, error) {
	objects := Objects{}
	if g.link == nil {
		return objects, g.undialed
	}
	most = cmp.Or(most, math.MaxInt)
	var cursor []byte
	for {
		next, err := g.page(ctx, of, prefix, cursor, min(listPage, most-len(objects)), objects)
		if err != nil || len(next) == 0 || len(objects) >= most {
			return objects, err
		}
		cursor = next
	}
}

// page adds a page of objects to into and returns the cursor of the next page, or nil if there is
// none.
func (g *DataGrid) page(ctx context.Context, of Shard, prefix string, cursor []byte, limit int, into Objects) (next []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	page, next, err := listObjects(ctx, g.link.ClientConn, of, prefix, cursor, limit)
	if err != nil && status.Code(err) != codes.NotFound { // it has no such shard
		return nil, g.explain(err)
	}
	for _, o := range page {
		into[o.ID] = o.Version
	}
	return next, nil
}

// listObjects returns a whole page and the cursor of the next one, or an error of gRPC.
func listObjects(ctx context.Context, conn *grpc.ClientConn, of Shard, prefix string, cursor []byte, limit int) (page []model.ObjectSummary, next []byte, err error) {
	request := of.request()
	if prefix != "" {
		request = gridwire.AppendText(request, 3, prefix)
	}
	request = gridwire.AppendNumber(request, 4, uint64(limit))
	if len(cursor) > 0 {
		request = gridwire.AppendText(request, 5, cursor)
	}
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, listMethod, grpc.ForceCodec(bytesCodec{}))
	if err != nil {
		return nil, nil, err
	}
	// If the stream has ended already, SendMsg gives io.EOF, and only RecvMsg gives the cause.
	if err := stream.SendMsg(&request); err != nil && !errors.Is(err, io.EOF) {
		return nil, nil, err
	}
	for err = stream.CloseSend(); err == nil; {
		var answer []byte
		var o model.ObjectSummary
		if err = stream.RecvMsg(&answer); err == nil {
			o, next, err = readSummary(answer)
		}
		if o != (model.ObjectSummary{}) { // not just a cursor; a module can write an empty id
			page = append(page, o)
		}
	}
	if !errors.Is(err, io.EOF) {
		return nil, nil, err
	}
	return page, next, nil
}

func (g *DataGrid) explain(err error) error {
	if why := g.refused(); why != nil {
		return why
	}
	return &Error{Kind: ErrTemporary, Message: "cannot query the data grid for its contents", Err: err}
}

// gridPort returns the port on which a data grid answers queries about itself, which is its first
// port.
func (s *podSpec) gridPort() int64 {
	return cmp.Or(s.firstPort(), defaultGridPort)
}

const defaultGridPort = 8080
