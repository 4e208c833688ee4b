package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// A list of any length is read in parts of bounded size, however large its documents are.
const (
	firstPage    = 100
	maxPageItems = 1000
	// pageBytes is the target size of a page. A page that is more than pageExcess times as large is dropped, and
	// requested again with fewer items.
	pageBytes  = 4 << 20
	pageExcess = 8
	// listStall is how long a server may be silent in the middle of sending a list.
	listStall = 30 * time.Second
)

// EachPage reads up to limit documents (0: all) of a collection and calls fn for each page, or once for an empty list.
// It reports whether the collection has more documents. No page reflects an older state of the store than the first
// page.
func (c *Client) EachPage(ctx context.Context, path string, query url.Values, limit int, fn func(List) error) (more bool, err error) {
	query = clone(query)
	size, read := firstPage, 0
	for {
		asked := size
		if limit > 0 {
			asked = min(asked, limit-read)
		}
		query.Set("limit", strconv.Itoa(asked))
		response, err := c.Do(ctx, Request{Method: http.MethodGet, Path: path, Query: query, maxAnswer: pageExcess * c.pageBytes})
		if asked > 1 && model.CodeOf(err) == model.CodeTooLarge {
			size = max(asked/8, 1)
			continue
		}
		if err != nil {
			return false, err
		}
		page, next, err := pageOf(response)
		if err != nil {
			return false, err
		}
		if read += len(page.Items); limit > 0 && read >= limit {
			page.More = next != nil
		}
		if err := fn(page); err != nil {
			return page.More, err
		}
		if next == nil || len(page.Items) == 0 || limit > 0 && read >= limit {
			return next != nil, nil
		}
		next.Set("min_index", strconv.FormatUint(page.Index, 10))
		query = next
		size = min(max(asked*c.pageBytes/max(len(response.Body), 1), 1), maxPageItems, 8*asked)
	}
}

// pageOf splits a response into its documents and the query for the next page.
func pageOf(response *Response) (List, url.Values, error) {
	page := List{Meta: MetaOf(response.Header)}
	if err := json.Unmarshal(response.Body, &page.Items); err != nil {
		return List{}, nil, fmt.Errorf("decode list of %s: %w", response.Server, err)
	}
	return page, nextPage(response.Header), nil
}

// EachUnpagedChunk is like EachPage, for collections that the server does not paginate. They come in one response,
// which is decoded as it arrives and passed to fn in chunks.
func (c *Client) EachUnpagedChunk(ctx context.Context, path string, query url.Values, fn func(List) error) error {
	response, err := c.Stream(ctx, Request{Method: http.MethodGet, Path: path, Query: query}, listStall)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }() // the body is only read
	broken := func(err error) error {
		return fmt.Errorf("the list was cut off: %w", &UnreachableError{Servers: []string{response.Request.URL.Host}, Err: err})
	}
	decoder := json.NewDecoder(response.Body)
	if _, err := decoder.Token(); err != nil {
		return broken(err)
	}
	part := List{Meta: MetaOf(response.Header)}
	size, told := 0, false
	for decoder.More() {
		var item json.RawMessage
		if err := decoder.Decode(&item); err != nil {
			return broken(err)
		}
		part.Items = append(part.Items, item)
		if size += len(item); size < c.pageBytes && len(part.Items) < maxPageItems {
			continue
		}
		if err := fn(part); err != nil {
			return err
		}
		part.Items, size, told = nil, 0, true
	}
	// Read the closing bracket too, to detect a truncated list.
	if _, err := decoder.Token(); err != nil {
		return broken(err)
	}
	if told && len(part.Items) == 0 {
		return nil
	}
	return fn(part)
}

// repeat calls its argument once, which makes one attempt of the request r, with each server in turn. After the last
// server it waits and starts over, until it gets a final response or ctx is done.
func (c *Client) repeat(ctx context.Context, r Request, once func(server string) error) error {
	first := int(c.preferred.Load())
	sent := false // a write may have arrived somewhere
	// heard is the latest error response from a server that is still reachable. Such a response explains the failure,
	// for example a missing leader. So if all attempts fail, repeat returns heard rather than a connection error or a
	// timeout.
	var heard *Error
	broke := "" // how a connection failed last, which a timeout must not hide either
	for attempt := 0; ; attempt++ {
		index := (first + attempt) % len(c.servers)
		err := once(c.servers[index])
		if err == nil {
			c.preferred.Store(int64(index))
			return nil
		}
		refused, late := notDialled(err), errors.Is(err, context.DeadlineExceeded)
		err = c.failure(err, r, &sent)
		if lost, is := errors.AsType[*UnreachableError](err); is && late && broke != "" {
			lost.Err = fmt.Errorf("%w; before that: %s", lost.Err, broke)
		} else if is && !late {
			broke = lost.Err.Error()
		}
		if answered, is := errors.AsType[*Error](err); is {
			heard = answered
		} else if heard != nil && heard.Server == c.servers[index] && !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			heard = nil
		}
		round, last := (attempt+1)/len(c.servers), (attempt+1)%len(c.servers) == 0
		mayGoOn := refused && !last && !r.AboutServer
		if r.NoRetry && !mayGoOn {
			return err
		}
		if !isRetryable(err) || r.AtMostOnce && model.CodeOf(err) == model.CodeUnknownOutcome {
			return err
		}
		if refused && last && round >= c.cfg.MaxRefusedRounds || last && !pause(ctx, backoff(round, err)) || ctx.Err() != nil && !r.tryEveryServer {
			if heard != nil && !errors.Is(ctx.Err(), context.Canceled) {
				return c.failure(heard, r, &sent)
			}
			return err
		}
	}
}

var errStalled = errors.New("no data in time")
