package client

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/oprc/oprc-pm/model"
)

// InvokeRequest returns the request that runs a method of a deployment, at most once.
func InvokeRequest(key string, call model.Call) Request {
	query := withoutEmptyValues(url.Values{"object": {call.Object}, "cluster": {call.Cluster}})
	if call.Partition != 0 {
		query.Set("partition", strconv.FormatUint(uint64(call.Partition), 10))
	}
	return Request{
		Method: http.MethodPost, Path: APIPath(Deployments, key, "invoke", call.Method), Query: query, Body: call.Payload,
		Header: http.Header{"Content-Type": {"application/octet-stream"}}, ExtraTimeout: model.MaxCallTime, AtMostOnce: true, runsMethod: true,
	}
}

// refusedByNode reports whether an "unavailable" error comes from a node, and not from a proxy. A node puts the error
// code in the body or, if it is overloaded with connections, sends Retry-After and no body.
func refusedByNode(e *Error, body []byte) bool {
	return bytes.Contains(body, []byte(`"code":"`+model.CodeUnavailable+`"`)) || len(body) == 0 && e.RetryAfter > 0
}

// CallResult reads the response to an InvokeRequest.
func (r *Response) CallResult() (model.CallResult, error) {
	status := r.Header.Get(model.HeaderCallStatus)
	if status == "" {
		return model.CallResult{}, fmt.Errorf("the answer of %s lacks the header %s, so it is not from a method", r.Server, model.HeaderCallStatus)
	}
	return model.CallResult{Status: model.CallStatus(status), Payload: r.Body}, nil
}

// Methods returns the methods of a deployment.
func (c *Client) Methods(ctx context.Context, key string) ([]model.Method, error) {
	answer, err := Get[model.Methods](ctx, c, APIPath(Deployments, key), url.Values{"view": {"methods"}})
	return answer.Methods, err
}
