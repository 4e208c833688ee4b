package relay

import (
	"cmp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// normalizeRecord fills in the fields that a CRM left out, and replaces the CRM's own name for the cluster with the
// control plane's name.
func normalizeRecord(record model.DeploymentRecord, cluster string) model.DeploymentRecord {
	record.ClusterName = &cluster
	record.DeploymentUnitID = cmp.Or(record.DeploymentUnitID, record.ID)
	if record.ResourceRefs == nil {
		record.ResourceRefs = []model.ResourceReference{}
	}
	record.PartitionCount = max(1, record.PartitionCount)
	return record
}

// selects reports whether a record passes the filters of q. environments are the environments of the record's cluster.
// A CRM does not know them: what a CRM calls an environment may be a namespace.
func selects(q model.RecordQuery, record model.DeploymentRecord, environments []string) bool {
	class := strings.TrimPrefix(record.ClassKey, record.PackageName+".")
	return (q.Package == "" || q.Package == record.PackageName) &&
		(q.Class == "" || q.Class == record.ClassKey || q.Class == class || q.Class == record.PackageName+"."+class) &&
		(q.Environment == "" || q.Environment == record.TargetEnvironment || q.Environment == *record.ClusterName ||
			slices.Contains(environments, q.Environment)) &&
		(q.Status == "" || strings.EqualFold(q.Status, record.Status.Condition) || strings.EqualFold(q.Status, record.Status.Phase))
}
