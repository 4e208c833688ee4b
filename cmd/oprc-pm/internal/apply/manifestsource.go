package apply

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/model"
)

const (
	// maxManifestBytes bounds one file of manifests.
	maxManifestBytes = 64 << 20
	// fetchTimeout bounds the reading of a file from a web server.
	fetchTimeout = 30 * time.Second
)

// manifestFiles lists the files that one -f value refers to.
func manifestFiles(path string) ([]string, error) {
	if path == "-" || isURL(path) {
		return []string{path}, nil
	}
	info, err := os.Stat(path)
	if err != nil {
		return nil, cli.Usagef("%v", err)
	}
	if !info.IsDir() {
		return []string{path}, nil
	}
	entries, err := os.ReadDir(path) // sorted by name
	if err != nil {
		return nil, cli.Usagef("%v", err)
	}
	var files []string
	for _, entry := range entries {
		if isManifestName(entry.Name()) && !entry.IsDir() {
			files = append(files, namedfile.Join(path, entry.Name()))
		}
	}
	if len(files) == 0 {
		return nil, cli.Usagef("%s holds no .yml, .yaml or .json file", path)
	}
	return files, nil
}

// isManifestName reports whether a file in a directory should be read. Hidden files are skipped:
// they are editor backups and locks, or files that the system adds.
func isManifestName(name string) bool {
	switch strings.ToLower(filepath.Ext(name)) {
	case ".yml", ".yaml", ".json":
		return name[0] != '.'
	}
	return false
}

func isURL(path string) bool {
	scheme, _, found := strings.Cut(path, "://")
	return found && (strings.EqualFold(scheme, "http") || strings.EqualFold(scheme, "https"))
}

// fileName names a source in messages. For a URL it removes the credentials, and the query, which
// may contain a secret.
func fileName(path string) string {
	if path == "-" {
		return "standard input"
	}
	if !isURL(path) {
		return path
	}
	u, err := url.Parse(path)
	if err != nil {
		return "the URL"
	}
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
}

func (p commands) readManifest(ctx context.Context, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	source, err := p.openManifest(ctx, path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = source.Close() }() // opened read-only
	data, err := io.ReadAll(io.LimitReader(source, maxManifestBytes+1))
	switch {
	case err != nil && isURL(path):
		return nil, fetchError(path, err)
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", fileName(path), err)
	case len(data) > maxManifestBytes:
		return nil, cli.Usagef("%s is larger than %d MiB: split it, or use oprc-pm import, which accepts files of any size", fileName(path), maxManifestBytes>>20)
	}
	return data, nil
}

// openManifest opens a file, standard input or a URL.
func (p commands) openManifest(ctx context.Context, path string) (io.ReadCloser, error) {
	switch {
	case path == "-":
		return io.NopCloser(p.In), nil
	case isURL(path):
		return fetchManifest(ctx, path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, cli.Usagef("%v", err)
	}
	return file, nil
}

// fetchManifest downloads a file from a web server.
func fetchManifest(ctx context.Context, address string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil {
		return nil, cli.Usagef("%s is not a valid URL", fileName(address))
	}
	request.Header.Set("Accept", "application/yaml, application/json, text/plain;q=0.9, */*;q=0.5")
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, ForceAttemptHTTP2: true}
	response, err := (&http.Client{Transport: transport, CheckRedirect: checkRedirect}).Do(request)
	if err != nil {
		return nil, fetchError(address, err)
	}
	kind, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	switch {
	case response.StatusCode != http.StatusOK:
		err = cli.Usagef("%s: the server answers %s", fileName(address), response.Status)
	case kind == "text/html":
		err = cli.Usagef("%s is a web page, not a YAML or JSON file: give the address of the raw file", fileName(address))
	default:
		return response.Body, nil
	}
	return nil, errors.Join(err, response.Body.Close())
}

// checkRedirect follows redirects, but not from https to http, where the content could be changed
// in transit.
func checkRedirect(next *http.Request, via []*http.Request) error {
	const most = 10
	if len(via) >= most {
		return fmt.Errorf("more than %d redirects", most)
	}
	if via[0].URL.Scheme == "https" && next.URL.Scheme != "https" {
		return errors.New("it redirects from https to http")
	}
	return nil
}

// fetchError explains why a URL could not be read, without quoting the raw URL.
func fetchError(address string, err error) error {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return cli.Timeoutf("%s did not answer in full within %v", fileName(address), fetchTimeout)
	}
	return cli.ExitWith(cli.ExitUnavailable, fmt.Errorf("%s: %w", fileName(address), err))
}

// formatOf returns strict JSON if the file name says JSON. Otherwise it returns YAML, which accepts
// both.
func formatOf(path string) model.Format {
	if isURL(path) {
		path = fileName(path)
	}
	if strings.EqualFold(filepath.Ext(path), ".json") {
		return model.JSON
	}
	return model.YAML
}
