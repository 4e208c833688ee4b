package httpapi

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"io"
	"io/fs"
	"mime"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
)

// Config.StaticDir holds other web pages, such as the platform's own. They are served at / and at
// every path that matches no route, and the console moves to /console/. Nothing outside the
// directory is served, even through symbolic links.

const (
	indexPage = "index.html"
	// maxTagged is the size up to which a file is read in full to compute its ETag.
	maxTagged = 16 << 20
)

// hasPages reports whether dir has an index.html to serve instead of the built-in console. If it has none, the console
// stays at /.
func hasPages(dir string) bool {
	if dir == "" {
		return false
	}
	info, err := os.Stat(filepath.Join(dir, indexPage))
	return err == nil && info.Mode().IsRegular()
}

// answerPage responds with the file at the request's path, or with the index page and 404.
func answerPage(rq web.Request) error {
	raw := string(rq.Ctx.URI().PathOriginal())
	if raw == rq.Node.ConsoleBasePath() {
		return withSlash(rq, raw)
	}
	if text, ok := web.UnescapeSegment(raw); ok && !strings.ContainsRune(text, 0) {
		name := path.Clean("/" + text)
		file, err := openPage(rq.Node.StaticDir, name, strings.HasSuffix(text, "/"))
		switch {
		case errors.Is(err, errNeedsSlash):
			return withSlash(rq, name)
		case err == nil:
			return answerPageFile(rq, file, fasthttp.StatusOK)
		}
	}
	file, err := openPage(rq.Node.StaticDir, "/"+indexPage, false)
	if err != nil {
		return web.NoSuchPath([]byte(raw))
	}
	return answerPageFile(rq, file, fasthttp.StatusNotFound)
}

// errNeedsSlash means that the path names a directory. It needs a trailing slash, because the links
// in its page are relative.
var errNeedsSlash = errors.New("this is a directory")

// openPage opens a regular file below dir. name is clean and begins with a slash. folder is true if
// the path had a trailing slash.
func openPage(dir, name string, folder bool) (*os.File, error) {
	relative := "." + name
	file, err := os.OpenInRoot(dir, filepath.FromSlash(relative))
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	switch {
	case err != nil:
	case info.IsDir() && !folder && name != "/":
		err = errNeedsSlash
	case info.IsDir():
		_ = file.Close() // it was only read
		return openPage(dir, path.Join(name, indexPage), false)
	case folder || !info.Mode().IsRegular():
		err = fs.ErrNotExist
	}
	if err != nil {
		_ = file.Close()
		return nil, err
	}
	return file, nil
}

// withSlash redirects a browser that requested a directory without the trailing slash.
func withSlash(rq web.Request, name string) error {
	target := (&url.URL{Path: name + "/", RawQuery: string(rq.Ctx.URI().QueryString())}).String()
	rq.Ctx.Response.Header.Set(fasthttp.HeaderLocation, rq.PathPrefix()+target)
	rq.Ctx.SetStatusCode(fasthttp.StatusTemporaryRedirect)
	return nil
}

// answerPageFile responds with a file and closes it. The ETag comes from the content, because all
// files in a container image have the same modification time.
func answerPageFile(rq web.Request, file *os.File, status int) error {
	info, err := file.Stat()
	if err != nil {
		return errors.Join(err, file.Close())
	}
	h := &rq.Ctx.Response.Header
	h.SetContentType(typeOfPage(file.Name()))
	h.Set(fasthttp.HeaderCacheControl, "no-cache")
	rq.Ctx.SetStatusCode(status)
	if info.Size() > maxTagged {
		rq.Ctx.Response.SetBodyStream(file, int(info.Size()))
		return nil
	}
	body, err := io.ReadAll(file)
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	if status == fasthttp.StatusOK {
		sum := sha256.Sum256(body)
		tag := `W/"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`
		h.SetCanonical(web.HeaderETag, []byte(tag))
		if strings.Contains(string(rq.Ctx.Request.Header.Peek(fasthttp.HeaderIfNoneMatch)), tag) {
			rq.Ctx.SetStatusCode(fasthttp.StatusNotModified)
			return nil
		}
	}
	rq.Ctx.Response.SetBodyRaw(body)
	return nil
}

// pageTypes lists the content types that package mime does not know on a system without a MIME table.
var pageTypes = map[string]string{
	".ico": "image/x-icon", ".txt": "text/plain; charset=utf-8", ".map": web.ContentTypeJSON, ".woff": "font/woff", ".woff2": "font/woff2", ".webmanifest": "application/manifest+json",
}

// typeOfPage returns a file's content type, from its name. Browsers are told not to guess the type.
func typeOfPage(name string) string {
	extension := strings.ToLower(filepath.Ext(name))
	if known := pageTypes[extension]; known != "" {
		return known
	}
	return cmp.Or(mime.TypeByExtension(extension), "application/octet-stream")
}
