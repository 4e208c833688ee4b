package bench

import (
	"bytes"
	"context"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"net/url"

	"github.com/valyala/fasthttp"
)

// pages returns a read-only workload that reads a random page of the first count packages,
// optionally filtered by tag. Every page must match the one from an initial read of the whole list.
func (b *bulk) pages(ctx context.Context, h *Host, addr string, count, limit int, tag string) (*Workload, error) {
	query, step := url.Values{"limit": {fmt.Sprint(limit)}}, 1
	if tag != "" {
		query.Set("tags", tag)
		step = bulkFifth
	}
	c := NewConnection(addr, h.Timeout())
	defer c.Close()
	var pages []listPage
	next := 0
	for uri := packagesPath + "?" + query.Encode(); uri != ""; {
		body, err := c.Call(ctx, fasthttp.MethodGet, uri, nil)
		if err != nil {
			return nil, fmt.Errorf("read page: %w", err)
		}
		found, err := b.checkPage(uri, body, next, step)
		if err != nil {
			return nil, err
		}
		next += found * step
		// The last page may be shorter.
		if found == limit {
			pages = append(pages, listPage{uri: uri, sum: crc32.Checksum(body, pageSums), size: len(body)})
		}
		if uri, err = nextPage(uri, &c.resp); err != nil {
			return nil, err
		}
	}
	if next < count || len(pages) == 0 {
		return nil, Wrongf("GET "+packagesPath, "the list ends before package %d of %d", next, count)
	}
	return &Workload{Name: "list", Consistency: Consistencies[0], open: func(client int) operation {
		return &pageOperation{pages: pages, random: newRand(client)}
	}}, nil
}

// listPage is where a page is, and what it holds.
type listPage struct {
	uri  string
	sum  uint32
	size int
}

var pageSums = crc32.MakeTable(crc32.Castagnoli)

// checkPage checks that a page holds the packages numbered next, next+step and so on, and returns
// how many it holds.
func (b *bulk) checkPage(uri string, body []byte, next, step int) (found int, err error) {
	name := []byte(`"name":"` + b.prefix + "-")
	for rest := body; ; found++ {
		at := bytes.Index(rest, name)
		if at < 0 {
			return found, nil
		}
		rest = rest[at+len(name):]
		if want := fmt.Sprintf("%0*d\"", bulkWidth, next+found*step); !bytes.HasPrefix(rest, []byte(want)) {
			return 0, Wrongf("GET "+uri, "package %s comes where %s should: %s", Excerpt(rest[:min(len(rest), bulkWidth)]), want, Excerpt(body))
		}
	}
}

type pageOperation struct {
	pages  []listPage
	random *rand.Rand
	page   *listPage
}

func (o *pageOperation) next(req *fasthttp.Request) {
	o.page = &o.pages[o.random.IntN(len(o.pages))]
	req.SetRequestURI(o.page.uri)
}

func (o *pageOperation) check(resp *fasthttp.Response) error {
	if resp.StatusCode() != fasthttp.StatusOK {
		return refusal("GET "+o.page.uri, resp)
	}
	body := resp.Body()
	if len(body) != o.page.size || crc32.Checksum(body, pageSums) != o.page.sum {
		return Wrongf("GET "+o.page.uri, "not the page that is stored: %s", Excerpt(body))
	}
	return nil
}
