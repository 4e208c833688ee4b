package client

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// ErrMethodFailed means that a method answered with a status other than OKAY.
var ErrMethodFailed = errors.New("the method failed")

// Invoke runs a method of a deployment, and returns its answer. If the method fails, the error is
// [ErrMethodFailed], and the result has its status and payload.
//
// The call is never repeated once it may have arrived. If the answer is lost, the error has the code
// model.CodeUnknownOutcome. The method has model.MaxCallTime, in addition to Config.Timeout.
func (s Deployments) Invoke(ctx context.Context, key string, c model.Call) (model.CallResult, error) {
	response, err := s.c.do(ctx, call{Request: core.InvokeRequest(key, c)}, nil)
	if err != nil {
		return model.CallResult{}, err
	}
	result, err := response.CallResult()
	if err == nil && result.Status != model.CallOkay {
		err = fmt.Errorf("%w with %s: %s", ErrMethodFailed, result.Status, result.Message())
	}
	return result, err
}

// Methods returns the methods of a deployment's class, and where to call each of them at the platform's gateway.
func (s Deployments) Methods(ctx context.Context, key string, opts ...Option) ([]model.Method, error) {
	answer, err := get[model.Methods](ctx, s.c, read(url.Values{"view": {"methods"}}, core.Deployments, key), opts)
	return answer.Methods, err
}
