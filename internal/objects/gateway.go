package objects

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

const (
	// tries and firstPause are chosen so that the retries of one request last longer than the restart of a data grid.
	tries, firstPause = 8, 50 * time.Millisecond
	requestTimeout    = time.Minute
	maxAnswer         = 64 << 20
	// pageSize is the maximum number of objects that the gateway lists in one response.
	pageSize = "1000"
)

// Gateway is a client for the object API of the platform's HTTP gateway.
type Gateway struct {
	URL    string
	Client *http.Client
}

// Partition is one partition of a collection.
type Partition struct {
	Collection string
	Number     uint32
}

func (p Partition) path() string {
	return fmt.Sprintf("/api/class/%s/%d/objects", url.PathEscape(p.Collection), p.Number)
}

var errNotFound = errors.New("the gateway answers 404")

// call sends a request, and retries after a temporary failure. All requests here are idempotent.
func (g Gateway) call(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	for try := 1; ; try++ {
		status, answer, err := g.send(ctx, method, path, body)
		switch {
		case err != nil:
		case status == http.StatusNotFound && bytes.Contains(answer, []byte("NO_QUERYABLE")):
			// The gateway could not ask any data grid, so the object may well exist.
			status, err = 0, errors.New("the gateway reaches no data grid")
		case status == http.StatusNotFound, status == http.StatusBadRequest && bytes.Contains(answer, []byte("INVALID_OBJECT_ID")):
			err = errNotFound
		case status/100 != 2:
			err = fmt.Errorf("the gateway answers %d %.200q", status, answer)
		default:
			return answer, nil
		}
		passes := status == 0 || status >= http.StatusInternalServerError || status == http.StatusTooManyRequests
		if !passes || try == tries || !wait.For(ctx, wait.Backoff(try-1, firstPause, time.Minute)) {
			return nil, fmt.Errorf("%s %s: %w", method, path, err)
		}
	}
}

func (g Gateway) send(ctx context.Context, method, path string, body []byte) (status int, answer []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, strings.TrimRight(g.URL, "/")+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	request.Header.Set("Accept", "application/json")
	request.Header.Set("Content-Type", "application/json")
	response, err := g.Client.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	if answer, err = io.ReadAll(io.LimitReader(response.Body, maxAnswer)); len(answer) == maxAnswer {
		err = fmt.Errorf("the answer is larger than %d MiB", maxAnswer>>20)
	}
	return response.StatusCode, answer, err
}

// page lists one page of ids, starting at a cursor. next is empty at the end.
//
// If no data grid replies to a listing, the gateway returns an empty list; it returns 502 only for requests for a
// single object. An outage therefore looks like the end of the listing. So before page accepts a last page, it checks
// that the partition responds, and lists the page again.
func (g Gateway) page(ctx context.Context, p Partition, cursor string) (ids []string, next string, err error) {
	if ids, next, err = g.list(ctx, p, cursor); err != nil || next != "" {
		return ids, next, err
	}
	if err := g.probe(ctx, p); err != nil {
		return nil, "", err
	}
	more, next, err := g.list(ctx, p, cursor)
	return append(ids, more...), next, err
}

// probe checks that a partition answers, by reading an id that is very unlikely to exist.
func (g Gateway) probe(ctx context.Context, p Partition) error {
	if _, err := g.read(ctx, p.path()+"/oprc-pm-probe"); err != nil {
		return fmt.Errorf("partition %d of %s does not answer: %w", p.Number, p.Collection, err)
	}
	return nil
}

func (g Gateway) list(ctx context.Context, p Partition, cursor string) (ids []string, next string, err error) {
	query := url.Values{"limit": {pageSize}}
	if cursor != "" {
		query.Set("cursor", cursor)
	}
	answer, err := g.call(ctx, http.MethodGet, p.path()+"?"+query.Encode(), nil)
	if err != nil {
		return nil, "", err
	}
	var list struct {
		Objects []struct {
			ID string `json:"object_id"`
		} `json:"objects"`
		Next string `json:"next_cursor"`
	}
	if json.Unmarshal(answer, &list) != nil || list.Objects == nil || cursor != "" && list.Next == cursor {
		return nil, "", fmt.Errorf("GET %s: %.80q is not the next page of objects", p.path(), answer)
	}
	for _, object := range list.Objects {
		ids = append(ids, object.ID)
	}
	return ids, list.Next, nil
}

// read returns an object's JSON without its "metadata" member, which says where the object is stored, and with sorted
// members, so that equal objects have equal bytes. It returns nil if the object does not exist.
func (g Gateway) read(ctx context.Context, path string) ([]byte, error) {
	answer, err := g.call(ctx, http.MethodGet, path, nil)
	if errors.Is(err, errNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var object map[string]any
	decoder := json.NewDecoder(bytes.NewReader(answer))
	decoder.UseNumber()
	if err := decoder.Decode(&object); err != nil {
		return nil, fmt.Errorf("GET %s: decode the object: %w", path, err)
	}
	delete(object, "metadata")
	return json.Marshal(object)
}
