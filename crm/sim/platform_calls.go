package sim

import (
	"errors"
	"net/http"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/oprc/oprc-pm/crm/sim/platform"
	"github.com/oprc/oprc-pm/model"
)

// callStatuses are the statuses of a method by their numbers.
var callStatuses = []model.CallStatus{model.CallOkay, model.CallInvalidRequest, model.CallAppError, model.CallSystemError}

// serveCall runs a method in the data grid of a pod. The journal has an entry for each execution.
// caller is who opened the port-forward. errCut means that the port-forward must end.
func (s *Sim) serveCall(pod string, caller shown, request []byte, stream grpc.ServerStream) error {
	collection, call, err := readCall(request)
	if err != nil {
		return err
	}
	id, _ := s.platform.GridOf(pod) // the call fails if the pod is gone
	unit, _ := s.platform.Unit(id)
	var result model.CallResult
	x := &exchange{call: Call{Name: callInvoke, Protocol: protocolKube, Unit: id, Object: "pods/" + pod}, shown: caller}
	x.do = func(*Call) (_ answer, err error) {
		if text := s.faults.get().of(&unit.Unit).MethodsThrow; text != "" {
			result = platform.Failed(model.CallAppError, text)
		} else {
			result, err = s.platform.Call(pod, collection, call)
		}
		if refused, is := errors.AsType[*platform.Refusal](err); is {
			err = &refusal{refused.Status, refused.Reason, refused.Message}
		}
		return answer{status: http.StatusOK}, err
	}
	_, _, err = s.run(stream.Context(), x)
	if refused, is := errors.AsType[*refusal](err); is {
		code := codes.Internal
		switch refused.status {
		case http.StatusNotFound:
			code = codes.NotFound
		case http.StatusBadGateway, http.StatusServiceUnavailable:
			code = codes.Unavailable
		}
		return status.Errorf(code, "%s (%s)", refused.message, platform.Simulated)
	}
	if err == nil {
		err = s.faults.hang(stream.Context(), callInvoke, func(f Faults) bool { return f.of(&unit.Unit).MethodsHang })
	}
	if err != nil {
		return err
	}
	reply := protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), result.Payload)
	reply = protowire.AppendVarint(protowire.AppendTag(reply, 2, protowire.VarintType), uint64(slices.Index(callStatuses, result.Status)))
	return stream.SendMsg(&reply)
}

// readCall decodes the request of InvokeFn or InvokeObj.
func readCall(request []byte) (collection string, call model.Call, _ error) {
	for len(request) > 0 {
		number, _, length := protowire.ConsumeField(request)
		if length < 0 {
			return "", call, status.Error(codes.InvalidArgument, "the request is damaged")
		}
		value := request[protowire.SizeTag(number):length]
		request = request[length:]
		text, _ := protowire.ConsumeBytes(value)
		switch number {
		case 1:
			partition, _ := protowire.ConsumeVarint(value)
			call.Partition = uint32(partition)
		case 3:
			collection = string(text)
		case 4:
			call.Method = string(text)
		case 6:
			call.Payload = text
		case 7:
			call.Object = string(text)
		}
	}
	return collection, call, nil
}
