package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Result is the outcome of a write.
type Result struct {
	// ID is the name or key of the changed object.
	ID string `json:"id"`
	// Status is created, updated, unchanged, or the action taken, such as paused or cordoned. If the call had the
	// option [Wait], Status is the outcome instead: running, down, failed, replaced, deleted, or still deploying.
	Status  string `json:"status"`
	Message string `json:"message"`
	// Generation is the generation of the deployment, if one was written. Condition is set if the call waited.
	Generation uint64                    `json:"generation"`
	Condition  model.DeploymentCondition `json:"condition"`
	// Revision is the target revision of a rollback.
	Revision uint64 `json:"revision"`
	// Group and Members are set if the call has acted on a whole group of deployments that share one rollout.
	Group   string   `json:"group"`
	Members []string `json:"members"`
	// Effects describes the consequences of the write, if the document is a cluster.
	Effects model.ClusterEffects `json:"effects"`
	// Deployments lists the deployments that were stored with a package.
	Deployments []Result `json:"deployments"`
	// These fields are set when a deployment is deleted. Cluster is the cluster to which the call was limited, if any.
	// Clusters lists the clusters from which the deployment is deleted.
	Cluster  string   `json:"cluster"`
	Clusters []string `json:"deleted_envs"`
	// Pending is true if the change is stored, but the outcome that the option [Wait] waits for has not happened yet.
	Pending bool `json:"-"`
	Answer  `json:"-"`
}

// read is a call that changes nothing.
func read(query url.Values, path ...string) call {
	if query == nil {
		query = url.Values{}
	}
	return call{Request: core.Request{Method: http.MethodGet, Path: core.APIPath(path...), Query: query}, uses: useFresh}
}

// write is a call that may be retried: it has an idempotency key, or is idempotent by nature.
func write(method string, uses uses, body []byte, path ...string) call {
	return call{Request: core.Request{Method: method, Path: core.APIPath(path...), Body: body}, uses: uses}
}

// nonRetryable builds a POST call that must not be retried once it may have arrived.
func nonRetryable(body []byte, path ...string) call {
	k := write(http.MethodPost, 0, body, path...)
	k.AtMostOnce = true
	return k
}

func (c *Client) do(ctx context.Context, k call, opts []Option) (*core.Response, error) {
	if err := k.with(opts); err != nil {
		return nil, err
	}
	response, err := c.core.Do(ctx, k.Request)
	if err != nil {
		return nil, publicError(ctx, err)
	}
	k.answered(core.MetaOf(response.Header))
	return response, nil
}

// get makes a call that returns one document.
func get[T any](ctx context.Context, c *Client, k call, opts []Option) (T, error) {
	var value T
	response, err := c.do(ctx, k, opts)
	if err != nil {
		return value, err
	}
	return value, response.Decode(&value)
}

// text makes a call that returns text.
func (c *Client) text(ctx context.Context, k call, opts []Option) (string, error) {
	response, err := c.do(ctx, k, opts)
	if err != nil {
		return "", err
	}
	return string(response.Body), nil
}

// change makes a call that returns a Result.
func (c *Client) change(ctx context.Context, k call, opts []Option) (Result, error) {
	response, err := c.do(ctx, k, opts)
	if err != nil {
		return Result{}, err
	}
	result := Result{Pending: response.Status == http.StatusAccepted, Answer: answerOf(core.MetaOf(response.Header))}
	if len(response.Body) > 0 {
		err = response.Decode(&result)
	} else {
		result.ID, result.Status = k.subject(), "deleted"
	}
	return result, err
}

// errEnough stops reading a list when the caller wants no more items.
var errEnough = errors.New("enough is read")

// pages lists a collection of any length, page by page.
func pages[T any](ctx context.Context, c *Client, k call, opts []Option) iter.Seq2[T, error] {
	return list[T](ctx, k, opts, func(each func(core.List) error) error {
		_, err := c.core.EachPage(ctx, k.Path, k.Query, 0, each)
		return err
	})
}

// listUnpaged lists a collection that comes in one response.
func listUnpaged[T any](ctx context.Context, c *Client, k call, opts []Option) iter.Seq2[T, error] {
	return list[T](ctx, k, opts, func(each func(core.List) error) error {
		all, err := c.core.ListRaw(ctx, k.Path, k.Query, 0)
		if err != nil {
			return err
		}
		return each(all)
	})
}

func list[T any](ctx context.Context, k call, opts []Option, read func(each func(core.List) error) error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var none T
		told := false
		var last core.Meta
		err := k.with(opts)
		if err == nil {
			err = read(func(part core.List) error {
				if !told {
					told = true
					k.answered(part.Meta)
				}
				last = part.Meta
				for _, raw := range part.Items {
					var item T
					if err := json.Unmarshal(raw, &item); err != nil {
						return fmt.Errorf("decode a part of %s: %w", k.Path, err)
					}
					if !yield(item, nil) {
						return errEnough
					}
				}
				return nil
			})
		}
		switch {
		case errors.Is(err, errEnough):
		case err != nil:
			yield(none, publicError(ctx, err))
		case k.partial && last.FailedCount > 0:
			yield(none, partial(last))
		}
	}
}

func partial(m core.Meta) *PartialError {
	e := &PartialError{Clusters: map[string]string{}, Count: m.FailedCount}
	for _, f := range m.FailedClusters {
		if f.Class != "" { // entries without a class stand for clusters that are not named
			e.Clusters[f.Name] = f.Class
		}
	}
	return e
}

// set adds the non-empty parameters to a query. pairs is name, value, name, value.
func set(query url.Values, pairs ...string) url.Values {
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			query.Set(pairs[i], pairs[i+1])
		}
	}
	return query
}
