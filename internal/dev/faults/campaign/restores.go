//go:build linux

package campaign

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	ledgerKey = "ledger"
	// restoreLimit is how long one step of a restore may take. It is long enough for the step to be hit by all faults
	// between two fault-free periods.
	restoreLimit = 2 * siteLimit
	// importTimeout is the client's timeout for an import of objects. It is longer than a node's own wait for a leader.
	// An import has no idempotency key, so an import that the client has given up on could still be applied later, and
	// overwrite the next import.
	importTimeout = 45 * time.Second
)

// restorer is a test client for the deployment named ledgerKey, which keeps its objects on a volume at one site. In a
// loop, the client backs the objects up, overwrites them, and restores the backup. Its first error is kept in the field
// fault, which load.verify reads while all clients are paused.
type restorer struct {
	load   *load
	site   *site
	random *rand.Rand
	fault  error
	// done counts the restores that were checked.
	done atomic.Int64
}

func (r *restorer) run(ctx context.Context) {
	for round := 0; ctx.Err() == nil && r.fault == nil; round++ {
		r.load.open.RLock()
		if round == 0 {
			r.fault = r.deploy(ctx)
		} else if r.fault = r.restoreOnce(ctx, round); r.fault == nil {
			r.done.Add(1)
		}
		r.load.open.RUnlock()
		wait.For(ctx, time.Duration(r.random.IntN(1000))*time.Millisecond)
	}
}

func (r *restorer) deploy(ctx context.Context) error {
	_, err := r.load.writeWithRetry(ctx, r.random, http.MethodPut, "/api/v1/packages/"+ledgerKey, ledgerKey, persistentPackage(ledgerKey))
	if err == nil {
		_, err = r.load.writeWithRetry(ctx, r.random, http.MethodPost, "/api/v1/deployments", ledgerKey+"-deployment", fmt.Sprintf(
			`{"key":%[1]q,"package_name":%[1]q,"class_key":"A","target_envs":[%[2]q],"functions":[{"function_key":"A.f","provision_config":{"container_image":"example.com/f:1"}}]}`,
			ledgerKey, r.site.name))
	}
	return err
}

// call retries a request at random servers until the request succeeds and accept returns nil for the response body.
func (r *restorer) call(ctx context.Context, method, path, key, body string, accept func(body []byte) error) error {
	return r.callWithin(ctx, requestTimeout, method, path, key, body, accept)
}

// callWithin is call with another timeout for each attempt.
func (r *restorer) callWithin(ctx context.Context, timeout time.Duration, method, path, key, body string, accept func(body []byte) error) error {
	c := r.load.cluster
	return until(ctx, restoreLimit, method+" "+path+" of "+ledgerKey, func() error {
		a, err := c.sendWithin(ctx, timeout, c.servers[r.random.IntN(len(c.servers))], method, "/api/v1/deployments/"+ledgerKey+"/"+path, key, body)
		if err != nil || !a.ok() {
			return errors.Join(err, fmt.Errorf("status %d: %s", a.status, a.body))
		}
		r.load.operations.Add(1)
		return accept(a.body)
	})
}

// export requests an export of objects, and retries until it gets one that is not truncated.
func (r *restorer) export(ctx context.Context, path string) (file string, err error) {
	err = r.call(ctx, http.MethodPost, path, "", "", func(body []byte) error {
		if file = string(body); !strings.Contains(file, "\n"+`{"count":`) {
			return fmt.Errorf("the export is not whole: %s", body)
		}
		return nil
	})
	return file, err
}

func (r *restorer) restoreOnce(ctx context.Context, round int) error {
	var made model.BackupProgress
	var restore []model.ObjectRestore
	var good, spoilt, saved string
	write := func(value string) func() error {
		lines := fmt.Sprintf(`{"id":"total","entries":{"v":"%[1]s-%[2]d"}}`+"\n"+`{"id":"%[1]s-%[2]d"}`, value, round)
		return func() error {
			return r.callWithin(ctx, importTimeout, http.MethodPost, "import?overwrite=true", "", lines, func([]byte) error { return nil })
		}
	}
	for _, step := range []func() error{
		write("good"),
		func() error {
			return r.call(ctx, http.MethodPost, "backups", "", "", func(body []byte) error {
				lines := bytes.Split(bytes.TrimSpace(body), []byte("\n"))
				if err := json.Unmarshal(lines[len(lines)-1], &made); err != nil || made.Backup == nil {
					return fmt.Errorf("there is no backup: %s", body)
				}
				return nil
			})
		},
		func() (err error) { good, err = r.export(ctx, "export"); return err },
		write("spoilt"),
		func() (err error) { spoilt, err = r.export(ctx, "export"); return err },
		func() error {
			return r.call(ctx, http.MethodPost, "restores?backup="+made.Backup.ID, fmt.Sprint("restore-", round), "", func([]byte) error { return nil })
		},
		func() error {
			return r.call(ctx, http.MethodGet, "restores", "", "", func(body []byte) error {
				if restore = nil; json.Unmarshal(body, &restore) != nil || len(restore) != 1 || !restore[0].Step.HasEnded() {
					return fmt.Errorf("the restore has not ended: %s", body)
				}
				return nil
			})
		},
	} {
		if err := step(); err != nil {
			return err
		}
	}
	if restore[0].SavedAs == "" || restore[0].Backup.ID != made.Backup.ID {
		return fmt.Errorf("restore %d of backup %s ended as %+v", round, made.Backup.ID, restore[0])
	}
	served, err := r.export(ctx, "export")
	if err == nil {
		saved, err = r.export(ctx, "backups/"+restore[0].SavedAs+"/export")
	}
	if err == nil && (served != good || saved != spoilt) {
		err = fmt.Errorf("after restore %d, the class serves\n%s\nwant\n%s\nand the replaced objects are\n%s\nwant\n%s", round, served, good, saved, spoilt)
	}
	return err
}
