package relay

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

var (
	errNoClient = errors.New("this node has no client for it")
	errBusy     = errors.New("too many queries to it are waiting")
)

// These are the values of model.ClusterFailure.Class that the relay assigns itself, instead of taking them from a
// failed CRM call.
const (
	classNoClient = "no_client"
	classBusy     = "busy"
	// classCircuitOpen: the cluster was skipped because it did not answer earlier.
	classCircuitOpen = "circuit_open"
	classTimeout     = "timeout"
	classTruncated   = "truncated"
)

// Failure converts a failed call to a cluster's CRM into an error for API clients.
func Failure(cluster string, err error) *model.ClusterFailure {
	f := &model.ClusterFailure{Cluster: cluster, Code: model.CodeClusterUnavailable, Message: "its CRM did not answer", Err: err}
	var known *model.ClusterFailure
	var call *crm.CallError
	switch {
	case errors.As(err, &known):
		return known
	case errors.Is(err, errNoClient):
		f.Class, f.Message = classNoClient, errNoClient.Error()
	case errors.Is(err, errBusy):
		f.Class, f.Message = classBusy, errBusy.Error()
	case errors.As(err, &call):
		f.Class, f.Message = string(call.Class), call.Message
		f.Code = codeOf(call)
		if cluster == "" {
			f.Cluster = call.Cluster // the default cluster
		}
	case timedOut(err):
		f.Code, f.Message = model.CodeClusterTimeout, "no answer in time"
	}
	if f.Code == model.CodeClusterTimeout {
		f.Class = classTimeout
	}
	if f.Class == "" {
		f.Class = string(crm.ClassOf(err))
	}
	return f
}

func codeOf(call *crm.CallError) model.Code {
	switch {
	case call.Class == crm.ClassNotSupported:
		return model.CodeClusterFailed
	case call.NotSent:
		return model.CodeClusterUnavailable
	case call.Reason == crm.ReasonTimedOut, call.Status == 0 && timedOut(call.Err):
		return model.CodeClusterTimeout
	case call.Status == 0 && call.Class == crm.ClassRetryable, call.Class == crm.ClassCanceled:
		return model.CodeClusterUnavailable
	}
	return model.CodeClusterFailed
}

func timedOut(err error) bool {
	var timeout net.Error
	return errors.Is(err, context.DeadlineExceeded) || errors.As(err, &timeout) && timeout.Timeout()
}

func unknownCluster(name string) error {
	return model.Invalid([]model.Problem{{Path: "cluster", Message: fmt.Sprintf("there is no cluster %q", name)}})
}
