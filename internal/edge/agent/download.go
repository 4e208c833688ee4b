package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/wait"
)

// A download is aborted, and later resumed, if receiving downloadStep bytes takes longer than stallTimeout.
const downloadStep, stallTimeout = 32 << 10, 30 * time.Second

var (
	errStalled  = errors.New("the download has stalled")
	errNoModule = errors.New("the control plane answers with status 404")
)

// download implements downloader: it appends the missing rest of a module to the file part. It uses a connection of its
// own, so that it does not delay the requests in the agent's tunnel to the control plane.
func (a *agent) download(ctx context.Context, id string, part *os.File, progress func(percent int)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(stallTimeout, func() { cancel(errStalled) })
	defer stalled.Stop()
	have, err := part.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	server := a.server()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimRight(server, "/")+"/api/v1/artifacts/"+id, http.NoBody)
	if err != nil {
		return err
	}
	have = max(0, have-1) // a range must not be empty, even if the file is whole
	request.Header.Set("Range", fmt.Sprintf("bytes=%d-", have))
	response, err := a.trust.transport(server).RoundTrip(request) // it follows no redirect
	if err != nil {
		return err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusPartialContent:
	case http.StatusOK: // a proxy has dropped the range
		have = 0
	case http.StatusRequestedRangeNotSatisfiable:
		return nil // the file is too long, and its hash will get it removed
	case http.StatusNotFound:
		return errNoModule
	default:
		return fmt.Errorf("the control plane answers with status %d", response.StatusCode)
	}
	size, body := have+response.ContentLength, io.LimitReader(response.Body, modules.MaxSize-have)
	for err = part.Truncate(have); err == nil; have += downloadStep {
		stalled.Reset(stallTimeout)
		if size > have {
			progress(int(100 * have / size))
		}
		_, err = io.CopyN(part, body, downloadStep)
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// WaitForModule returns when an agent serves the module at a URL, or when ctx ends.
func WaitForModule(ctx context.Context, url string, logger *slog.Logger) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodHead, url, http.NoBody)
	if err != nil {
		return err
	}
	client := &http.Client{Timeout: dialTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	for attempt := 0; ; attempt++ {
		response, err := client.Do(request)
		if err == nil {
			if _ = response.Body.Close(); response.StatusCode == http.StatusOK {
				return nil
			}
			err = errors.New("the agent does not have it yet")
		}
		if attempt%60 == 0 {
			logger.Info("waiting for a module", "url", url, "err", err)
		}
		if !wait.For(ctx, time.Second) {
			return ctx.Err()
		}
	}
}
