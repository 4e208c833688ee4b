package client

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// collection serves count documents of a size, page by page.
func collection(t *testing.T, count, size int, asked *[]string) string {
	t.Helper()
	text := strings.Repeat("x", size)
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		*asked = append(*asked, q.Get("cursor")+"/"+q.Get("limit")+"/"+q.Get("min_index"))
		from, _ := strconv.Atoi(q.Get("cursor"))
		limit, _ := strconv.Atoi(q.Get("limit"))
		until := min(from+limit, count)
		w.Header().Set("X-Oprc-Index", "9")
		if until < count {
			w.Header().Set("Link", fmt.Sprintf(`</x?cursor=%d&limit=%d>; rel="next"`, until, limit))
		}
		_, _ = io.WriteString(w, "[")
		separator := ""
		for i := from; i < until; i++ {
			_, err := fmt.Fprintf(w, `%s{"name":"p%d","text":"%s"}`, separator, i, text)
			if err != nil {
				return // the client has enough
			}
			separator = ","
		}
		_, _ = io.WriteString(w, "]")
	})
}

func TestPagesAreAsLongAsMemoryAllows(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		count, size, limit int
		// most is the largest page, in documents.
		want, most int
		more       bool
	}{
		"none":          {0, 10, 0, 0, 100, false},
		"small":         {2500, 10, 0, 2500, 1000, false},
		"limited":       {2500, 10, 300, 300, 300, true},
		"limit reached": {250, 10, 250, 250, 250, false},
		// 100 of them are more than an answer may have.
		"large": {120, 4_000, 0, 120, 12, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var asked []string
			c := newClient(t, nil, collection(t, test.count, test.size, &asked))
			c.pageBytes = 40_000
			got, most, calls := 0, 0, 0
			more, err := c.EachPage(t.Context(), "/x", nil, test.limit, func(page List) error {
				for _, item := range page.Items {
					if !strings.HasPrefix(string(item), fmt.Sprintf(`{"name":"p%d",`, got)) {
						t.Errorf("document %d is %.20s", got, item)
					}
					got++
				}
				most, calls = max(most, len(page.Items)), calls+1
				return nil
			})
			if err != nil || got != test.want || more != test.more || most > test.most || calls == 0 {
				t.Errorf("%d documents, at most %d in one of %d pages, more: %v, %v; want %+v", got, most, calls, more, err, test)
			}
			if len(asked) > 1 && calls > 1 && !strings.HasSuffix(asked[len(asked)-1], "/9") {
				t.Errorf("a later page may be of an earlier state: %q", asked)
			}
		})
	}
}

func TestPartsOfALongAnswer(t *testing.T) {
	t.Parallel()
	items := make([]string, 2500)
	for i := range items {
		items[i] = strconv.Itoa(i)
	}
	list := "[" + strings.Join(items, ", ") + "]\n"
	for name, test := range map[string]struct {
		body   string
		want   int
		broken bool
	}{
		"none": {"[]", 0, false}, "many": {list, 2500, false}, "cut between": {list[:len(list)-8], 0, true}, "cut at the end": {list[:len(list)-2], 0, true},
	} {
		c := newClient(t, nil, serve(t, func(w http.ResponseWriter, _ *http.Request) { answer(w, 200, test.body) }))
		var got []string
		parts := 0
		err := c.EachUnpagedChunk(t.Context(), "/x", nil, func(part List) error {
			parts++
			for _, item := range part.Items {
				got = append(got, string(item))
			}
			return nil
		})
		if (err != nil) != test.broken || !test.broken && (len(got) != test.want || parts == 0) || !slices.Equal(got, items[:len(got)]) {
			t.Errorf("%s: %d items in %d parts, %v", name, len(got), parts, err)
		}
		if test.broken && model.CodeOf(err) != model.CodeUnavailable {
			t.Errorf("%s: got code %q for %v", name, model.CodeOf(err), err)
		}
	}
}

// A stream is opened as patiently as anything else is asked.
func TestStreamIsTriedAgain(t *testing.T) {
	t.Parallel()
	calls := 0
	c := newClient(t, nil, serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if calls++; calls < 3 {
			answer(w, 503, `{"error":"no leader","code":"unavailable"}`)
			return
		}
		answer(w, 200, "[1]")
	}))
	if err := c.EachUnpagedChunk(t.Context(), "/x", nil, func(List) error { return nil }); err != nil || calls != 3 {
		t.Errorf("%d calls, %v", calls, err)
	}
}

// TestCredentialsDoNotShow looks into everything that a client says.
func TestCredentialsDoNotShow(t *testing.T) {
	t.Parallel()
	var user, password string
	host := strings.TrimPrefix(serve(t, func(w http.ResponseWriter, r *http.Request) {
		user, password, _ = r.BasicAuth()
		w.WriteHeader(http.StatusInternalServerError)
	}), "http://")
	c := newClient(t, nil, "http://me:s3cret%21@"+host)
	_, err := c.GetPackage(t.Context(), "p")
	var answered *Error
	if !errors.As(err, &answered) || user != "me" || password != "s3cret!" {
		t.Fatalf("got %v, user %q, password %q", err, user, password)
	}
	said := []string{err.Error(), answered.Server, strings.Join(c.Servers(), " ")}
	c = newClient(t, func(cfg *Config) { cfg.MaxRefusedRounds = 1 }, strings.Replace(refusing(t), "//", "//me:s3cret@", 1))
	_, err = c.GetPackage(t.Context(), "p")
	said = append(said, err.Error())
	for _, bad := range []string{"ftp://me:s3cret@a", "http://me:s3cret/x@a b", "http://me:s3cret@x@a:port", "me:s3cret@a:port"} {
		_, err := New(Config{Servers: []string{bad}})
		if err == nil {
			t.Errorf("%s is taken for a URL", bad)
			continue
		}
		said = append(said, err.Error())
	}
	for _, text := range said {
		if strings.Contains(text, "s3cret") {
			t.Errorf("the password shows: %s", text)
		}
	}
}

// notedBody is an endless body that tells whether somebody may still read it.
type notedBody struct{ closed atomic.Bool }

// Read implements io.Reader.
func (b *notedBody) Read(p []byte) (int, error) { return len(p), nil }

// Close implements io.Closer.
func (b *notedBody) Close() error { b.closed.Store(true); return nil }

// If an upload is refused partway, its body is no longer read, so the file can be resent at once.
func TestRefusedUploadReadsNoMore(t *testing.T) {
	t.Parallel()
	server := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		answer(w, 409, `{"error":"there are documents","code":"conflict"}`)
	})
	body := &notedBody{}
	_, err := newClient(t, nil, server).Upload(t.Context(), Request{Method: http.MethodPost, Path: "/x"}, "text/plain", 1<<40,
		func() (io.ReadCloser, error) { return body, nil })
	if model.CodeOf(err) != model.CodeConflict {
		t.Errorf("got %v", err)
	}
	if !body.closed.Load() {
		t.Error("the body is still read")
	}
}

// A streaming request tries every server, however long an earlier one stayed silent.
func TestStreamLeavesSilentServer(t *testing.T) {
	t.Parallel()
	silent := serve(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	working := serve(t, func(w http.ResponseWriter, _ *http.Request) { answer(w, 200, `[]`) })
	c := newClient(t, func(c *Config) { c.Timeout = 50 * time.Millisecond }, silent, working)
	response, err := c.Stream(t.Context(), Request{Method: http.MethodGet, Path: "/x"}, 200*time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	if err := response.Body.Close(); err != nil {
		t.Error(err)
	}
}
