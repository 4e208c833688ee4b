package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/model"
)

// List selects the pages to read.
type List struct {
	// Limit is how many packages a page holds.
	Limit int
	// Tag, if not empty, filters the listed packages.
	Tag string
	// Consistency is one of Consistencies.
	Consistency string
}

// maxPages limits the memory for pages. If the list has more, a run reads a random sample of this
// many.
const maxPages = 128

// NewList returns a read-only workload that reads random pages of the list. It first reads the
// whole list once, and every later response must match.
func NewList(ctx context.Context, docs *Documents, l List) (*Workload, error) {
	query, err := consistencyQuery(l.Consistency)
	if err != nil {
		return nil, err
	}
	expected := docs.tagged(l.Tag)
	if l.Limit < 1 || l.Limit > expected {
		return nil, fmt.Errorf("a page of %d documents needs as many, there are %d", l.Limit, expected)
	}
	uri := packagesPath + "?limit=" + strconv.Itoa(l.Limit) + strings.Replace(query, "?", "&", 1)
	if l.Tag != "" {
		uri += "&tags=" + url.QueryEscape(l.Tag)
	}
	c := NewConnection(docs.addrs[0], docs.timeout)
	defer c.Close()
	pages := &pages{list: l, random: newRand(0)}
	if err := pages.read(ctx, c, uri); err != nil {
		return nil, fmt.Errorf("read list: %w", err)
	}
	if pages.packages < expected {
		return nil, fmt.Errorf("read list: %w", Wrongf("GET "+uri, "all pages together hold %d packages, want at least %d", pages.packages, expected))
	}
	return &Workload{
		Name: "list", Consistency: l.Consistency,
		open: func(client int) operation {
			return &listOperation{pages: pages.kept, random: newRand(client)}
		},
		answers: func() []answer { return pages.kept },
	}, nil
}

// pages holds the pages of a list.
type pages struct {
	list   List
	random *rand.Rand
	// kept is a sample of the full pages. full counts all full pages, and packages counts the
	// packages in all pages.
	kept     []answer
	full     int
	packages int
}

// read reads the list from the page at uri to its end.
func (p *pages) read(ctx context.Context, c *Connection, uri string) error {
	last := ""
	for uri != "" {
		body, err := c.Call(ctx, fasthttp.MethodGet, uri, nil)
		if err != nil {
			return err
		}
		var n int
		if n, last, err = checkPage(uri, body, p.list, last); err != nil {
			return err
		}
		p.packages += n
		if n == p.list.Limit {
			p.keep(captureAnswer(uri, &c.resp))
		}
		if uri, err = nextPage(uri, &c.resp); err != nil {
			return err
		}
	}
	return nil
}

// keep samples a page, so that every page has the same chance of being kept.
func (p *pages) keep(page answer) {
	p.full++
	if len(p.kept) < maxPages {
		p.kept = append(p.kept, page)
	} else if at := p.random.IntN(p.full); at < maxPages {
		p.kept[at] = page
	}
}

// nextPage returns the link to the next page from a response, or "".
func nextPage(uri string, resp *fasthttp.Response) (string, error) {
	link := string(resp.Header.Peek(fasthttp.HeaderLink))
	if link == "" {
		return "", nil
	}
	target, rest, found := strings.Cut(strings.TrimPrefix(link, "<"), ">")
	if !found || !strings.Contains(rest, `rel="next"`) || !strings.HasPrefix(target, "/") || target == uri {
		return "", Wrongf("GET "+uri, "link %q does not say where the list goes on", link)
	}
	return target, nil
}

type listOperation struct {
	pages  []answer
	random *rand.Rand
	page   *answer
}

func (o *listOperation) next(req *fasthttp.Request) {
	o.page = &o.pages[o.random.IntN(len(o.pages))]
	req.Header.SetRequestURI(o.page.URI)
}

func (o *listOperation) check(resp *fasthttp.Response) error {
	if resp.StatusCode() != fasthttp.StatusOK {
		return refusal("GET "+o.page.URI, resp)
	}
	if !bytes.Equal(resp.Body(), o.page.Body) {
		return Wrongf("GET "+o.page.URI, "not the page that is stored: %s", Excerpt(resp.Body()))
	}
	return nil
}

// checkPage checks that body is a page of l, with packages that are sorted by name and come after
// last. It returns their number and the last name.
func checkPage(uri string, body []byte, l List, last string) (count int, _ string, err error) {
	var page []json.RawMessage
	if err := json.Unmarshal(body, &page); err != nil {
		return 0, "", Wrongf("GET "+uri, "not a list: %v", err)
	}
	if len(page) > l.Limit {
		return 0, "", Wrongf("GET "+uri, "holds %d packages, want at most %d", len(page), l.Limit)
	}
	for _, item := range page {
		p, err := model.ParsePackage(item)
		if err != nil {
			return 0, "", Wrongf("GET "+uri, "%v", err)
		}
		if p.Name <= last {
			return 0, "", Wrongf("GET "+uri, "package %s comes after %s", p.Name, last)
		}
		if l.Tag != "" && !slices.Contains(p.Metadata.Tags, l.Tag) {
			return 0, "", Wrongf("GET "+uri, "package %s does not have tag %s", p.Name, l.Tag)
		}
		last = p.Name
	}
	return len(page), last, nil
}
