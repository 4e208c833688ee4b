package sim

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/model"
)

// callStatuses lists the result statuses of a method call, indexed by their number on the wire.
var callStatuses = []model.CallStatus{model.CallOkay, model.CallInvalidRequest, model.CallAppError, model.CallSystemError}

// throwsByTag returns the error with which a unit's methods fail if one of its images has the tag "throws", or "". This
// lets a reader of the documentation try a bad release without injecting a fault.
func throwsByTag(unit *model.DeploymentUnit) string {
	for _, f := range unit.Functions {
		if c := f.ProvisionConfig; c != nil && c.ContainerImage != nil && strings.HasSuffix(*c.ContainerImage, ":throws") {
			return "the simulator fails each call of an image with the tag throws"
		}
	}
	return ""
}

// serveCall runs a class's method in the data grid that the port-forward f leads to. Each execution is recorded in the
// simulator's journal of calls. The error errCut means that the port-forward must end.
func (s *Sim) serveCall(ctx context.Context, f forward, encoded []byte) ([]message, error) {
	var err error
	request := fields{encoded, &err}
	collection := request.one(3).text()
	call := model.Call{Partition: request.number(1), Method: request.one(4).text(), Payload: request.one(6).encoded, Object: request.one(7).text()}
	if err != nil {
		return nil, err
	}
	unit, _ := s.platform.Unit(f.grid.Unit)
	var result model.CallResult
	x := &exchange{call: Call{Name: callInvoke, Protocol: protocolKube, Unit: f.grid.Unit, Object: "pods/" + f.pod}, shown: f.caller}
	x.do = func(*Call) (_ answer, err error) {
		if text := cmp.Or(s.faults.get().of(&unit.Unit).MethodsThrow, throwsByTag(&unit.Unit)); text != "" {
			result = platform.FailedResult(model.CallAppError, text)
		} else {
			result, err = f.grid.Call(collection, call)
		}
		if errors.Is(err, platform.ErrEnded) {
			err = errCut
		} else if refused, is := errors.AsType[*platform.Refusal](err); is {
			err = &refusal{refused.Status, refused.Reason, refused.Message}
		}
		return answer{status: http.StatusOK}, err
	}
	_, _, err = s.run(ctx, x)
	if refused, is := errors.AsType[*refusal](err); is {
		code := codes.Internal
		switch refused.status {
		case http.StatusNotFound:
			code = codes.NotFound
		case http.StatusBadGateway, http.StatusServiceUnavailable:
			code = codes.Unavailable
		}
		return nil, status.Errorf(code, "%s (%s)", refused.message, platform.SimulatedNotice)
	}
	if err == nil {
		err = s.faults.hang(ctx, callInvoke, func(faults Faults) bool { return faults.of(&unit.Unit).MethodsHang })
	}
	return []message{message{}.bytes(1, result.Payload).optional(2, uint64(slices.Index(callStatuses, result.Status)))}, err
}
