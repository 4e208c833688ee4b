package kube

import (
	"errors"
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// sampleClaim is an unbound claim as createClaim makes it.
const sampleClaim = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: c
  creationTimestamp: "2026-01-01T00:00:00Z"
  annotations: {oprc-pm/request: "size 10Gi, storage class (default)"}
  managedFields: [{manager: oprc-pm}]
spec: {accessModes: [ReadWriteOncePod], storageClassName: standard, resources: {requests: {storage: 10Gi}}}
`

// Fault: An unbound claim that may lead to objects differs from the file.
// Expected: It stays. Only an empty claim that we created is made anew.
func TestOnlyOurEmptyClaimIsDeleted(t *testing.T) {
	t.Parallel()
	with := func(field string) string { return edit(sampleClaim, "spec: {", "spec: {"+field+", ") }
	for name, claim := range map[string]string{
		"ours":           sampleClaim,
		"dataSource":     with("dataSource: {kind: VolumeSnapshot, name: s}"),
		"dataSourceRef":  with("dataSourceRef: {kind: Backup, name: b}"),
		"selector":       with("selector: {matchLabels: {disk: old}}"),
		"volumeName":     with("volumeName: v"),
		"made by hand":   edit(sampleClaim, "oprc-pm/request", "note", "manager: oprc-pm", "manager: kubectl"),
		"a copy of ours": edit(sampleClaim, "manager: oprc-pm", "manager: kubectl"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, request := range []model.VolumeSpec{{Size: new(model.Quantity("1Gi"))}, {Size: new(model.Quantity("20Gi"))}, {StorageClass: new("other")}} {
				s, n := newAPIServer(t, claim)
				_, err := n.EnsureClaim(t.Context(), &model.DeploymentUnit{Volume: &model.UnitVolume{Claim: "c", Request: &request}}, n.FindClaim(t.Context(), "c"))
				deleted := slices.Contains(s.written(), "DELETE persistentvolumeclaims/c")
				if want := name == "ours"; deleted != want || (err != nil) != want {
					t.Errorf("%s: got deleted %t and %v, want deleted %t", requestText(&request), deleted, err, want)
				}
			}
		})
	}
}

// Fault: A claim has just been bound, and its pod still shows the scheduler's earlier complaint.
// Expected: The unit waits and is not down. Other complaints are left to Look.
func TestBoundClaimOutdatesTheScheduler(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]error{
		`persistentvolumeclaim "c" is being deleted.`:       ErrNotYet,
		"pod has unbound immediate PersistentVolumeClaims.": ErrNotYet,
		"no available persistent volumes to bind.":          ErrNotYet,
		"1 node(s) had volume node affinity conflict.":      nil,
	} {
		_, n := newAPIServer(t, edit(sampleUnit, "addons: null", "package_class_key: p.C")+"---"+edit(sampleClaim, "spec: {", "spec: {volumeName: v, ")+`---
apiVersion: v1
kind: Pod
metadata: {name: u-odgm-1, labels: {oaas.io/class: p.C, app: u-odgm}}
spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: c}}]}
status: {conditions: [{type: PodScheduled, status: "False", reason: Unschedulable, message: '`+message+`'}]}`)
		if err := n.TakeVolume(t.Context(), "u", &model.UnitVolume{Claim: "c"}); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", message, err, want)
		}
	}
}
