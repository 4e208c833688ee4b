package classes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// This file lists and reads the objects of a deployment. As with method calls, the node that gets the request asks the
// data grids itself.

// defaultObjectPage is the size of a page if the request names none.
const defaultObjectPage = 100

// headerCluster is the response header that names the cluster from which an object was read. A client needs it to call
// the object's methods, because a call must go to a cluster that holds the object's partition.
const headerCluster = "X-Oprc-Cluster"

// objectsDeadline returns a context with the timeout for listing one page, reading one object or importing one batch.
func objectsDeadline(rq web.Request) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(rq.Node.Base, model.MaxObjectsTime,
		model.Errorf(model.CodeClusterTimeout, "the data grid took more than %s; try again, or with fewer objects at a time", model.MaxObjectsTime))
}

// keepPrivate sets the headers of a response with user-supplied content. The response must not be cached. It comes from
// our origin, so a browser must never run it as a page.
func keepPrivate(rq web.Request, contentType string) {
	h := &rq.Ctx.Response.Header
	h.Set(fasthttp.HeaderCacheControl, "no-store")
	h.Set(fasthttp.HeaderContentSecurityPolicy, SandboxCSP)
	h.SetContentType(contentType)
}

// idPrefix reads the query parameter "prefix", and converts it to lower case, as the data grid does with ids.
func idPrefix(rq web.Request) (string, error) {
	prefix, _, err := rq.Query("prefix")
	if err != nil || prefix == "" {
		return "", err
	}
	if prefix, err = model.ObjectID(prefix); err != nil {
		return "", web.InvalidField("prefix", "a prefix has up to 160 letters, digits or characters of ._:-, and there are no wildcards")
	}
	return prefix, nil
}

func objectQuery(rq web.Request) (q model.ObjectQuery, err error) {
	if q.Cluster, err = rq.QueryName("cluster"); err != nil {
		return q, err
	}
	if q.Collection, _, err = rq.Query("collection"); err != nil {
		return q, err
	}
	if q.Cursor, _, err = rq.Query("cursor"); err != nil {
		return q, err
	}
	if q.Prefix, err = idPrefix(rq); err != nil {
		return q, err
	}
	partition, given, err := rq.QueryCount("partition")
	if err != nil {
		return q, err
	}
	if given {
		q.Partition = new(uint32(partition))
	}
	switch q.Limit, given, err = rq.QueryCount("limit"); {
	case err != nil:
		return q, err
	case !given:
		q.Limit = defaultObjectPage
	case q.Limit > model.MaxObjectsPerRequest:
		return q, web.InvalidField("limit", "must be from 0 to %d", model.MaxObjectsPerRequest)
	}
	return q, rq.CheckSpelling()
}

// ListObjects returns a page of objects, which may span several shards.
func (h *Handlers) ListObjects(rq web.Request) error {
	q, err := objectQuery(rq)
	if err != nil {
		return err
	}
	ctx, cancel := objectsDeadline(rq)
	defer cancel()
	// A client that imports objects first sends a listing with limit 0, to learn the collections. Such a listing must
	// therefore reach the same data grids as a write.
	m, err := h.findGrids(ctx, rq, &h.readSlots, q.Cluster, q.Limit == 0)
	if err != nil {
		return err
	}
	defer m.Close()
	first, err := findCollection(m, q.Collection)
	if err != nil {
		return err
	}
	listed := m.Collections
	if q.Collection != "" {
		listed = []model.ObjectCollection{first}
	}
	if err := plans.CheckCollections(rq, &m.Deployment, grids.CollectionNames(listed)...); err != nil {
		return err
	}
	shards := grids.ShardsOf(listed, q.Partition)
	if len(shards) == 0 {
		return noPartition(first.Name, first.Partitions, *q.Partition)
	}
	page, err := listPage(ctx, m, shards, q)
	if err != nil {
		return m.ExplainError(ctx, err)
	}
	keepPrivate(rq, web.ContentTypeJSON)
	return rq.AnswerValue(page)
}

// listPage fills a page from shards, starting at the query's cursor.
func listPage(ctx context.Context, m *grids.Map, shards []grids.ShardName, q model.ObjectQuery) (model.ObjectPage, error) {
	page := model.ObjectPage{Objects: []model.ObjectSummary{}, Collections: m.Collections}
	shards, from, err := skipTo(q.Cursor, shards, q.Prefix)
	var shard *grids.ShardHandle
	for err == nil && len(shards) > 0 {
		at := shards[0]
		if len(page.Objects) == q.Limit {
			page.Cursor = objectCursor(at, from, q.Prefix)
			break
		}
		if shard == nil {
			if shard, err = m.OpenPreferred(ctx, at); err != nil {
				break
			}
		}
		var found []model.ObjectSummary
		found, from, err = shard.List(ctx, q.Prefix, from, q.Limit-len(page.Objects))
		for _, o := range found {
			o.Collection, o.Partition = at.Collection, at.Partition
			page.Objects = append(page.Objects, o)
		}
		if from == nil {
			shards, shard = shards[1:], nil
		}
	}
	return page, err
}

// objectCursor encodes a position in a shard as a cursor, which consists of the partition, a checksum and the position.
// The checksum also covers the collection and the prefix, so the cursor is valid only for the same listing.
func objectCursor(at grids.ShardName, position []byte, prefix string) string {
	sum := crc32.ChecksumIEEE(fmt.Appendf(nil, "%q %d %q %s", at.Collection, at.Partition, prefix, position))
	head := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, at.Partition), sum)
	return base64.RawURLEncoding.EncodeToString(append(head, position...))
}

// skipTo decodes a cursor. It returns the shards that remain to be listed, and the position in the first of them.
func skipTo(cursor string, shards []grids.ShardName, prefix string) ([]grids.ShardName, []byte, error) {
	const head = 8
	if cursor == "" {
		return shards, nil, nil
	}
	if raw, err := base64.RawURLEncoding.DecodeString(cursor); err == nil && len(raw) >= head {
		partition, position := binary.BigEndian.Uint32(raw), raw[head:]
		if at := slices.IndexFunc(shards, func(s grids.ShardName) bool {
			return s.Partition == partition && objectCursor(s, position, prefix) == cursor
		}); at >= 0 {
			return shards[at:], position, nil
		}
	}
	return nil, nil, web.InvalidField("cursor", "the cursor is not from this listing, or the collections have changed; list again from the start")
}

func objectRef(rq web.Request) (ref model.ObjectRef, err error) {
	if err := rq.RefuseEmpty("cluster", "collection", "id"); err != nil {
		return ref, err
	}
	if ref.Cluster, err = rq.QueryName("cluster"); err != nil {
		return ref, err
	}
	ref.Collection, _, _ = rq.Query("collection") // RefuseEmpty has returned the error
	partition, _, err := rq.QueryCount("partition")
	if err != nil {
		return ref, err
	}
	ref.Partition = uint32(partition)
	if ref.ID, _, err = rq.Query("id"); err != nil {
		return ref, err
	}
	if err := model.CheckExactID(ref.ID); err != nil {
		return ref, web.InvalidField("id", "%v", err)
	}
	return ref, rq.CheckSpelling()
}

// GetObject returns one object, as a line of JSON in the format that exports use.
func (h *Handlers) GetObject(rq web.Request) error {
	asText, _, badSwitch := rq.QueryBool("as_text")
	ref, err := objectRef(rq)
	if err := cmp.Or(err, badSwitch); err != nil {
		return err
	}
	ctx, cancel := objectsDeadline(rq)
	defer cancel()
	m, err := h.findGrids(ctx, rq, &h.readSlots, ref.Cluster, false)
	if err != nil {
		return err
	}
	o, err := readObject(ctx, rq, m, ref)
	if err != nil {
		m.Close()
		return err
	}
	encode := o.AppendJSON
	if asText {
		encode = o.AppendJSONAsText
	}
	line := append(encode(nil), '\n')
	keepPrivate(rq, web.ContentTypeJSON)
	rq.Ctx.Response.Header.Set(headerCluster, m.UsedGrids[0].Unit.Cluster)
	body := &download{ReadCloser: heldLine{bytes.NewReader(line), m}, conn: rq.Ctx.Conn(), writeTimeout: rq.Node.Config.WriteTimeout, end: time.Now().Add(grids.LargeTransferTimeout)}
	rq.Ctx.Response.SetBodyStream(body, len(line))
	return nil
}

// heldLine is a response body that holds the request's concurrency slots until the body has been sent.
type heldLine struct {
	*bytes.Reader
	m *grids.Map
}

// Close implements io.Closer.
func (l heldLine) Close() error {
	l.m.Close()
	return nil
}

func readObject(ctx context.Context, rq web.Request, m *grids.Map, ref model.ObjectRef) (o model.Object, _ error) {
	c, err := findCollection(m, ref.Collection)
	if err != nil {
		return o, err
	}
	if ref.Partition >= c.Partitions {
		return o, noPartition(c.Name, c.Partitions, ref.Partition)
	}
	if err := plans.CheckCollections(rq, &m.Deployment, c.Name); err != nil {
		return o, err
	}
	o, found, err := m.Get(ctx, grids.ShardName{Collection: c.Name, Partition: ref.Partition}, ref.ID)
	switch {
	case err != nil:
		return o, m.ExplainError(ctx, err)
	case !found && (len(m.Collections) > 1 || c.Partitions > 1):
		list := "oprc-pm objects list " + shell.Quote(m.Deployment.Key)
		if prefix, err := model.ObjectID(ref.ID); err == nil {
			list += " --prefix " + prefix
		}
		if m.Cluster != "" {
			list += " --cluster " + shell.Quote(m.Cluster)
		}
		return o, model.Errorf(model.CodeNotFound, "object %q does not exist in partition %d of collection %s; to search all partitions, run %s", ref.ID, ref.Partition, c.Name, list)
	case !found:
		return o, model.Errorf(model.CodeNotFound, "object %q does not exist", ref.ID)
	}
	if o.Partition = ref.Partition; c.Name != m.Collections[0].Name {
		o.Collection = c.Name
	}
	return o, nil
}
