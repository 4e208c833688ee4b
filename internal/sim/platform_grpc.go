package sim

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/oprc/oprc-pm/crm/crmpb"
	"github.com/oprc/oprc-pm/internal/sim/platform"
)

// platformService is the DeploymentService of a platform's CRM.
type platformService struct {
	crmpb.UnimplementedDeploymentServiceServer
	sim *Sim
}

// platformRefusal converts a *platform.Refusal into this package's error response. It returns other errors unchanged.
func platformRefusal(err error) error {
	var r *platform.Refusal
	if !errors.As(err, &r) {
		return err
	}
	code := "refused"
	switch {
	case r.Status == http.StatusNotFound:
		code = "not_found"
	case r.Reason == "AlreadyExists":
		code = "already_exists"
	}
	return &refusal{r.Status, code, r.Message}
}

func (d platformService) Deploy(ctx context.Context, req *crmpb.DeployRequest) (*crmpb.DeployResponse, error) {
	return callGRPC(ctx, d.sim, callDeploy, req.GetDeploymentUnit().GetId(), func(call *Call) (*crmpb.DeployResponse, Effect, error) {
		unit := unitFromProto(req.GetDeploymentUnit(), call)
		f := d.sim.faults.get()
		if status := f.of(&unit).Refuse; status != 0 {
			return nil, EffectRefused, &refusal{status, "refused", "the simulated cluster does not take this unit"}
		}
		effect, err := d.sim.platformDeploy(unit)
		return &crmpb.DeployResponse{Status: crmpb.StatusCode_OK, DeploymentId: unit.ID, Message: new("accepted")}, effect, err
	})
}

func (d platformService) GetDeploymentStatus(ctx context.Context, req *crmpb.GetDeploymentStatusRequest) (*crmpb.GetDeploymentStatusResponse, error) {
	return callGRPC(ctx, d.sim, callStatus, req.GetDeploymentId(), func(call *Call) (*crmpb.GetDeploymentStatusResponse, Effect, error) {
		unit, err := d.sim.platform.Unit(call.Unit)
		if err != nil {
			return nil, EffectNone, platformRefusal(err)
		}
		return &crmpb.GetDeploymentStatusResponse{
			Status: crmpb.StatusCode_OK, Message: &unit.Message,
			Deployment: &crmpb.DeploymentUnit{
				Id: unit.Unit.ID, ClassKey: platform.ResourceName(unit.Unit.ID), TargetEnv: d.sim.cfg.Name, CreatedAt: timeToProto(unit.Accepted),
			},
		}, EffectNone, nil
	})
}

func (d platformService) DeleteDeployment(ctx context.Context, req *crmpb.DeleteDeploymentRequest) (*crmpb.DeleteDeploymentResponse, error) {
	return callGRPC(ctx, d.sim, callDelete, req.GetDeploymentId(), func(call *Call) (*crmpb.DeleteDeploymentResponse, Effect, error) {
		if unit, err := d.sim.platform.Unit(call.Unit); err == nil && unit.Unit.DeploymentKey != "" {
			call.Deployment = unit.Unit.DeploymentKey
		}
		if err := d.sim.platform.Delete(call.Unit); err != nil {
			return nil, EffectAbsent, platformRefusal(err)
		}
		return &crmpb.DeleteDeploymentResponse{Status: crmpb.StatusCode_OK, Message: new("deleted")}, EffectDeleted, nil
	})
}

func (d platformService) ListClassRuntimes(ctx context.Context, req *crmpb.ListClassRuntimesRequest) (*crmpb.ListClassRuntimesResponse, error) {
	return callGRPC(ctx, d.sim, callRecords, "", func(*Call) (*crmpb.ListClassRuntimesResponse, Effect, error) {
		items := []*crmpb.ClassRuntimeSummary{}
		for _, unit := range d.sim.platform.Units() {
			if req.Status == nil || unit.Message == req.GetStatus() {
				items = append(items, d.summary(unit))
			}
		}
		limit := -1
		if req.Limit != nil {
			limit = int(req.GetLimit())
		}
		return &crmpb.ListClassRuntimesResponse{Items: page(items, int(req.GetOffset()), limit)}, EffectNone, nil
	})
}

func (d platformService) GetClassRuntime(ctx context.Context, req *crmpb.GetClassRuntimeRequest) (*crmpb.GetClassRuntimeResponse, error) {
	return callGRPC(ctx, d.sim, callRecord, req.GetDeploymentId(), func(call *Call) (*crmpb.GetClassRuntimeResponse, Effect, error) {
		unit, err := d.sim.platform.Unit(call.Unit)
		if err != nil {
			return nil, EffectNone, platformRefusal(err)
		}
		return &crmpb.GetClassRuntimeResponse{Deployment: d.summary(unit)}, EffectNone, nil
	})
}

// summary describes a unit as the real platform's CRMs list it.
func (d platformService) summary(u platform.Unit) *crmpb.ClassRuntimeSummary {
	created, name, message := u.Accepted.UTC().Format(time.RFC3339), d.sim.cfg.Name, u.Message
	condition, phase := crmpb.DeploymentCondition_DEPLOYING, crmpb.DeploymentPhase_RESOURCE_PROVISIONING
	switch message {
	case "Available":
		condition, phase = crmpb.DeploymentCondition_RUNNING, crmpb.DeploymentPhase_PHASE_RUNNING
	case "found": // the CRM has not reconciled it yet
		condition, message = crmpb.DeploymentCondition_PENDING, "Pending"
	}
	summary := &crmpb.ClassRuntimeSummary{
		Id: u.Unit.ID, DeploymentUnitId: u.Unit.ID, PackageName: u.Unit.PackageName, ClassKey: u.Unit.PackageName + "." + u.Unit.ClassKey,
		TargetEnvironment: name, ClusterName: &name, CreatedAt: created, UpdatedAt: created, PartitionCount: 1,
		Status: &crmpb.ClassRuntimeStatus{
			Condition: condition, Phase: phase, Message: &message, LastUpdated: d.sim.cfg.Now().UTC().Format(time.RFC3339Nano),
		},
	}
	if grid := u.Unit.ODGM; grid != nil && grid.PartitionCount != nil {
		summary.PartitionCount = *grid.PartitionCount
	}
	for _, f := range u.Functions {
		summary.Status.Functions = append(summary.Status.Functions, &crmpb.FunctionStatus{
			FunctionKey: f.FunctionKey, Service: f.Service, Port: uint32(f.Port), PredictedUrl: f.PredictedURL, Template: f.Template, Ready: f.Ready,
		})
	}
	return summary
}
