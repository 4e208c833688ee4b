package model_test

import (
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// TestKeepDetected replaces a cluster whose properties were all detected.
func TestKeepDetected(t *testing.T) {
	t.Parallel()
	const url = "http://crm.oaas:8088"
	access := &model.ClusterKubernetes{Namespace: "oaas"}
	stored := model.Cluster{
		Name: "c", BaseURL: url, Protocol: model.ProtocolGRPC, Kubernetes: access,
		Detected: []string{model.DetectedProtocol, model.DetectedKubernetes},
	}
	moved := stored
	moved.BaseURL = "http://crm.other:8088"
	own := &model.ClusterKubernetes{Namespace: "own"}
	for name, tt := range map[string]struct {
		by         model.Cluster
		protocol   model.ClusterProtocol
		kubernetes *model.ClusterKubernetes
	}{
		"nothing is said":         {model.Cluster{BaseURL: url}, model.ProtocolGRPC, access},
		"as it was read":          {stored, model.ProtocolGRPC, access},
		"HTTP is said":            {model.Cluster{BaseURL: url, Protocol: model.ProtocolHTTP}, model.ProtocolHTTP, nil},
		"gRPC is said":            {model.Cluster{BaseURL: url, Protocol: model.ProtocolGRPC}, model.ProtocolGRPC, access},
		"another Kubernetes":      {model.Cluster{BaseURL: url, Kubernetes: own}, model.ProtocolGRPC, own},
		"another address":         {model.Cluster{BaseURL: "http://crm.other:8088"}, model.ProtocolGRPC, nil},
		"read, and moved by hand": {moved, model.ProtocolGRPC, nil},
	} {
		got := tt.by
		got.SetDefaults()
		got.KeepDetected(stored)
		if got.Protocol != tt.protocol || got.Kubernetes != tt.kubernetes || got.Detects(model.DetectedKubernetes) != (tt.kubernetes == access) {
			t.Errorf("%s: got %s, %v, detected %v", name, got.Protocol, got.Kubernetes, got.Detected)
		}
	}
}
