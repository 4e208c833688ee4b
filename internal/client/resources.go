package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// The path segments of the API's resource collections.
const (
	Packages          = "packages"
	Deployments       = "deployments"
	Classes           = "classes"
	Functions         = "functions"
	Clusters          = "clusters"
	RuntimeStates     = "runtime-states"
	Members           = "members"
	Events            = "events"
	Revisions         = "revisions"
	Units             = "units"
	DeploymentRecords = "deployment-records"
	ClassRuntimes     = "class-runtimes"
)

var apiPrefix = []string{"api", "v1"}

// APIPath returns the path below /api/v1 that the segments name.
func APIPath(segments ...string) string {
	return JoinPath(append(append([]string(nil), apiPrefix...), segments...)...)
}

// Meta is the metadata of a response.
type Meta struct {
	// Index is the log index of the read or write.
	Index uint64
	// ResourceVersion is the document's version, from the ETag; 0 if there is none.
	ResourceVersion uint64
	RequestID       string
	// Warnings are the texts of the Warning headers, for example about unknown fields.
	Warnings []string
	// FailedClusters lists the clusters whose CRM did not respond, for lists that query CRMs.
	FailedClusters []FailedCluster
	// FailedCount is the number of failed clusters. It may exceed len(FailedClusters), whose last entry may stand for
	// several clusters.
	FailedCount int
	// LastContact is, for a stale read, how long ago the responding node heard from the leader, or negative if it never
	// did. It is 0 for reads that the leader confirmed as current.
	LastContact time.Duration
}

// MetaOf reads the metadata from response headers.
func MetaOf(header http.Header) Meta {
	m := Meta{RequestID: header.Get("X-Request-Id")}
	m.Index, _ = strconv.ParseUint(header.Get("X-Oprc-Index"), 10, 64)
	// A compressing proxy turns the ETag into a weak one.
	m.ResourceVersion, _ = strconv.ParseUint(strings.Trim(strings.TrimPrefix(header.Get("ETag"), "W/"), `"`), 10, 64)
	for _, value := range header.Values("Warning") {
		m.Warnings = append(m.Warnings, warningText(value))
	}
	m.FailedClusters = failedClusters(header)
	if m.FailedCount = len(m.FailedClusters); m.FailedCount > 0 {
		if count, err := strconv.Atoi(header.Get("X-Oprc-Failed-Count")); err == nil {
			m.FailedCount = max(m.FailedCount, count)
		}
	}
	// Parse only 32 bits, so that an absurdly large value can't overflow the time.Duration.
	if ms, err := strconv.ParseInt(header.Get("X-Oprc-Last-Contact-Ms"), 10, 32); err == nil {
		m.LastContact = time.Duration(ms) * time.Millisecond
	}
	return m
}

// warningText extracts the text from a Warning header: 299 - "text".
func warningText(value string) string {
	if _, rest, ok := strings.Cut(value, `"`); ok {
		if end := strings.LastIndexByte(rest, '"'); end >= 0 {
			return strings.ReplaceAll(rest[:end], `\"`, `"`)
		}
	}
	return value
}

// GetRaw reads one document as the server sends it.
func (c *Client) GetRaw(ctx context.Context, path string, query url.Values) (json.RawMessage, Meta, error) {
	response, err := c.Do(ctx, Request{Method: http.MethodGet, Path: path, Query: query})
	if err != nil {
		return nil, Meta{}, err
	}
	return response.Body, MetaOf(response.Header), nil
}

// List is a page of documents, or several joined.
type List struct {
	Items []json.RawMessage
	Meta
	// More is true if the collection has more documents than the requested limit.
	More bool
}

// ListRaw reads a collection, following its pages until limit (0: all).
func (c *Client) ListRaw(ctx context.Context, path string, query url.Values, limit int) (List, error) {
	var list List
	query = clone(query)
	for {
		if limit > 0 {
			query.Set("limit", strconv.Itoa(limit-len(list.Items)))
		}
		response, err := c.Do(ctx, Request{Method: http.MethodGet, Path: path, Query: query})
		if err != nil {
			return List{}, err
		}
		page, next, err := pageOf(response)
		if err != nil {
			return List{}, err
		}
		list.Items, list.Meta = append(list.Items, page.Items...), page.Meta
		if next == nil || len(page.Items) == 0 || limit > 0 && len(list.Items) >= limit {
			list.More = next != nil
			return list, nil
		}
		query = next
	}
}

// nextPage returns the query of the next page from a Link header.
func nextPage(header http.Header) url.Values {
	for _, value := range header.Values("Link") {
		for link := range strings.SplitSeq(value, ",") {
			target, rest, ok := strings.Cut(strings.TrimSpace(link), ">")
			if !ok || !strings.HasPrefix(target, "<") || !strings.Contains(rest, `rel="next"`) && !strings.Contains(rest, "rel=next") {
				continue
			}
			if u, err := url.Parse(target[1:]); err == nil {
				return u.Query()
			}
		}
	}
	return nil
}

func clone(query url.Values) url.Values {
	copied := make(url.Values, len(query))
	for name, values := range query {
		copied[name] = append([]string(nil), values...)
	}
	return copied
}

// Get reads one document into a T.
func Get[T any](ctx context.Context, c *Client, path string, query url.Values) (T, error) {
	var value T
	raw, _, err := c.GetRaw(ctx, path, query)
	if err != nil {
		return value, err
	}
	if err := json.Unmarshal(raw, &value); err != nil {
		return value, fmt.Errorf("decode %s: %w", path, err)
	}
	return value, nil
}

// DoAndDecode sends a request and decodes its response into a T.
func DoAndDecode[T any](ctx context.Context, c *Client, r Request) (answer T, _ error) {
	response, err := c.Do(ctx, r)
	if err == nil {
		err = response.Decode(&answer)
	}
	return answer, err
}

// ListAll reads a whole collection, and decodes each document into a T.
func ListAll[T any](ctx context.Context, c *Client, path string, query url.Values) ([]T, error) {
	list, err := c.ListRaw(ctx, path, query, 0)
	if err != nil {
		return nil, err
	}
	return decodeItems[T](list, path)
}

func decodeItems[T any](list List, path string) ([]T, error) {
	values := make([]T, len(list.Items))
	for i, raw := range list.Items {
		if err := json.Unmarshal(raw, &values[i]); err != nil {
			return nil, fmt.Errorf("decode %s[%d]: %w", path, i, err)
		}
	}
	return values, nil
}

// GetPackage reads a package.
func (c *Client) GetPackage(ctx context.Context, name string) (model.Package, error) {
	return Get[model.Package](ctx, c, APIPath(Packages, name), nil)
}

// ListPackages reads the packages that query selects (name_pattern, tags, …).
func (c *Client) ListPackages(ctx context.Context, query url.Values) ([]model.Package, error) {
	return ListAll[model.Package](ctx, c, APIPath(Packages), query)
}

// GetDeployment reads a deployment.
func (c *Client) GetDeployment(ctx context.Context, key string) (model.Deployment, error) {
	return Get[model.Deployment](ctx, c, APIPath(Deployments, key), nil)
}

// ListDeployments reads the deployments that query selects (package_name,
// class_key, target_env, …).
func (c *Client) ListDeployments(ctx context.Context, query url.Values) ([]model.Deployment, error) {
	return ListAll[model.Deployment](ctx, c, APIPath(Deployments), query)
}

// ListUnits reads the units of a deployment.
func (c *Client) ListUnits(ctx context.Context, key string) ([]model.UnitStatus, error) {
	return ListAll[model.UnitStatus](ctx, c, APIPath(Deployments, key, "units"), nil)
}

// ListClusters reads the configured clusters with their health.
func (c *Client) ListClusters(ctx context.Context) ([]model.ClusterInfo, error) {
	return ListAll[model.ClusterInfo](ctx, c, APIPath(Clusters), nil)
}

// WriteResult is the response to a write.
type WriteResult struct {
	ID string `json:"id"`
	// Status is created, updated, unchanged, deleted, or the action that was done.
	Status  string `json:"status"`
	Message string `json:"message"`
	// Revision is the revision that a rollback leads to; 0 for other writes.
	Revision uint64 `json:"revision"`
	// Generation is the generation of the deployment that was written; 0 for other writes.
	Generation uint64 `json:"generation"`
	// Group and Members are set if the write has acted on the rollout that a group of deployments shares. They name the
	// group and its deployments.
	Group   string   `json:"group"`
	Members []string `json:"members"`
	// Deployments holds the results for the deployments that were stored together with a package.
	Deployments []WriteResult `json:"deployments"`
	// Effects describes the consequences of a write to a cluster.
	Effects model.ClusterEffects `json:"effects"`
	// StillInProgress is true if the server answered 202 Accepted, because it stopped waiting before the work was
	// finished.
	StillInProgress bool `json:"-"`
	Meta            `json:"-"`
}

// WriteOptions are the options of a write.
type WriteOptions struct {
	// IfMatch, if not 0, is the resource version that the stored document must have.
	IfMatch uint64
	// Cascade deletes a package's deployments with it.
	Cascade bool
	// Force allows a write that loses something, such as deployed classes or unit records.
	Force bool
	// Allow overrides checks with which the server refuses likely mistakes. Each item is the reason that the server
	// gives for one such refusal.
	Allow []string
	// Cluster limits a delete to one cluster.
	Cluster string
	// PreparedImage is, for a restart, the image that PrepareRestart returned.
	PreparedImage string
	// IdempotencyKey identifies the write across retries. If it is empty, a random key is used.
	IdempotencyKey string
	// Wait asks the server to wait up to this long for the outcome before it responds.
	Wait time.Duration
}

// PutPackage creates or replaces a package. Its deployments are not sent: they are separate
// resources.
func (c *Client) PutPackage(ctx context.Context, p model.Package, o WriteOptions) (WriteResult, error) {
	p.Deployments = nil
	body, err := WrapInBraces(model.EncodePackage(p))
	if err != nil {
		return WriteResult{}, err
	}
	return c.write(ctx, http.MethodPut, APIPath(Packages, p.Name), body, o)
}

// PutDeployment creates or replaces a deployment.
func (c *Client) PutDeployment(ctx context.Context, d model.Deployment, o WriteOptions) (WriteResult, error) {
	body, err := WrapInBraces(model.EncodeDeployment(d))
	if err != nil {
		return WriteResult{}, err
	}
	return c.write(ctx, http.MethodPut, APIPath(Deployments, d.Key), body, o)
}

// DeletePackage removes a package.
func (c *Client) DeletePackage(ctx context.Context, name string, o WriteOptions) (WriteResult, error) {
	return c.write(ctx, http.MethodDelete, APIPath(Packages, name), nil, o)
}

// DeleteDeployment asks for the removal of a deployment, from one cluster or
// from all.
func (c *Client) DeleteDeployment(ctx context.Context, key string, o WriteOptions) (WriteResult, error) {
	return c.write(ctx, http.MethodDelete, APIPath(Deployments, key), nil, o)
}

// WrapInBraces turns the result of a model.Encode function, which is JSON members without the enclosing braces, into a
// JSON object.
func WrapInBraces(members []byte, err error) ([]byte, error) {
	if err != nil {
		return nil, fmt.Errorf("encode document: %w", err)
	}
	object := make([]byte, 0, len(members)+2)
	return append(append(append(object, '{'), members...), '}'), nil
}

func (c *Client) write(ctx context.Context, method, path string, body []byte, o WriteOptions) (WriteResult, error) {
	r := Request{Method: method, Path: path, Body: body, Header: http.Header{}, Query: url.Values{},
		IdempotencyKey: o.IdempotencyKey, ExtraTimeout: o.Wait}
	if o.IfMatch != 0 {
		r.Header.Set("If-Match", strconv.Quote(strconv.FormatUint(o.IfMatch, 10)))
	}
	if o.Cascade {
		r.Query.Set("cascade", "true")
	}
	if o.Force {
		r.Query.Set("force", "true")
	}
	if len(o.Allow) > 0 {
		r.Query["allow"] = o.Allow
	}
	if o.PreparedImage != "" {
		r.Query.Set("prepared", o.PreparedImage)
	}
	if o.Cluster != "" {
		r.Query.Set("cluster", o.Cluster)
	}
	if o.Wait > 0 {
		r.Query.Set("wait", o.Wait.String())
	}
	response, err := c.Do(ctx, r)
	if err != nil {
		return WriteResult{}, err
	}
	result := WriteResult{Meta: MetaOf(response.Header), StillInProgress: response.Status == http.StatusAccepted}
	if len(response.Body) > 0 {
		if err := response.Decode(&result); err != nil {
			return WriteResult{}, err
		}
	}
	return result, nil
}
