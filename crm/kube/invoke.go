package kube

import (
	"context"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	grpcmetadata "google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/oprc/oprc-pm/crm/gridwire"
	"github.com/oprc/oprc-pm/model"
)

// These are the data grid's gRPC methods that invoke a method of a class. The numbers in parentheses are protobuf field
// numbers. Both take a partition (1), a collection (3), the name of the class's method (4) and a payload (6); the
// second also takes the id of an object (7). They return a payload (1) and a status (2).
const (
	invokeFunctionMethod = "/oprc.OprcFunction/InvokeFn"
	invokeObjectMethod   = "/oprc.OprcFunction/InvokeObj"
)

// callStatuses maps the status numbers in a data grid's response to our statuses.
var callStatuses = []model.CallStatus{model.CallOkay, model.CallInvalidRequest, model.CallAppError, model.CallSystemError}

// Invoke runs a method in a data grid, at most once. After an error with the code unknown_outcome
// the method may have run; after any other error it has not.
func (n *Namespace) Invoke(ctx context.Context, grid model.RunningGrid, collection string, call model.Call) (model.CallResult, error) {
	opening, cancel := context.WithTimeout(ctx, callTimeout)
	l, err := n.openShard(opening, grid, Shard{collection, call.Partition})
	cancel()
	if err != nil {
		return model.CallResult{}, err
	}
	defer n.links.release(l)

	method := invokeFunctionMethod
	request := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), uint64(call.Partition))
	request = protowire.AppendString(protowire.AppendTag(request, 3, protowire.BytesType), collection)
	request = protowire.AppendString(protowire.AppendTag(request, 4, protowire.BytesType), call.Method)
	request = protowire.AppendBytes(protowire.AppendTag(request, 6, protowire.BytesType), call.Payload)
	if call.Object != "" {
		method, request = invokeObjectMethod, protowire.AppendString(protowire.AppendTag(request, 7, protowire.BytesType), call.Object)
	}
	var answer []byte
	var trailer grpcmetadata.MD
	if err := l.Invoke(ctx, method, &request, &answer, grpc.Trailer(&trailer)); err != nil {
		return failedCall(err, len(trailer) > 0)
	}
	result := model.CallResult{Status: model.CallOkay}
	err = gridwire.EachField(answer, func(number protowire.Number, value uint64, text []byte) error {
		switch number {
		case 1:
			result.Payload = text
		case 2:
			result.Status = callStatuses[min(value, uint64(len(callStatuses)-1))]
		}
		return nil
	})
	if err != nil {
		return model.CallResult{}, lostAnswer("the answer cannot be read", err)
	}
	return result, nil
}

// failedCall converts the gRPC error of an invocation. answered is true if the error came from the data grid, and not
// from the connection.
func failedCall(err error, answered bool) (model.CallResult, error) {
	switch said := status.Convert(err); {
	case said.Code() == codes.DeadlineExceeded, said.Code() == codes.Canceled && answered: // the data grid's own timer
		return model.CallResult{}, lostAnswer("the method did not answer in time", err)
	case said.Code() == codes.ResourceExhausted:
		return model.CallResult{}, lostAnswer("the answer cannot be received: "+oneLine(said.Message()), err)
	case !answered:
		return model.CallResult{}, lostAnswer(model.ErrCallCut.Error(), errors.Join(model.ErrCallCut, err))
	case said.Code() == codes.Unavailable:
		return model.CallResult{}, lostAnswer("the data grid got no answer from the function: "+oneLine(said.Message()), err)
	default:
		// The data grid could not run the method: for example, a WebAssembly module is not loaded or has used up its
		// fuel (its CPU budget).
		return model.CallResult{Status: model.CallSystemError, Payload: []byte(said.Message())}, nil
	}
}

func lostAnswer(why string, err error) error {
	return &model.Error{Code: model.CodeUnknownOutcome, Message: why + "; the method may have run", Err: err}
}
