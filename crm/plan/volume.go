package plan

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// These are the names and values of the options that make a data grid write to disk.
const (
	backendOption, diskBackend = "storage_backend", "fjall"
	pathOption, defaultPath    = "storage_path", model.VolumeMount + "/odgm"
)

// NeverPlaced reports whether a deployment has not had its first plan yet.
func NeverPlaced(d *model.Deployment) bool { return d.Revision == 0 && len(d.PlacedOn) == 0 }

// makePersistent plans a class with its objects on a volume, if it can have one. Otherwise it plans the objects in
// memory, or returns an error if the class must have a volume (insistsOnVolume).
func makePersistent(in Input, class model.Class) (Plan, error) {
	why := volumeObstacle(&in.Deployment, class)
	if insistsOnVolume(&in.Deployment, class) {
		in.NoVolume = ""
		if why != "" && !in.Deployment.SeveralClusters() && NeverPlaced(&in.Deployment) { // the platform's clients may ask for several
			return Plan{}, Errorf(model.ReasonNoVolume, "a persistent class needs a volume, but %s", why)
		}
	}
	started := why == "" && (in.FoundInMemory || in.NoVolume == "" && in.Deployment.VolumeClaim == "" && !NeverPlaced(&in.Deployment))
	if why = cmp.Or(why, in.NoVolume); started {
		why = onlyNew
	}
	if why == "" {
		p, err := makePlan(backToVolume(in), class, true)
		if err != nil {
			return p, err
		}
		if why, err = clusterObstacle(&in, &p); err != nil {
			return Plan{}, err
		}
		if why == "" {
			return p, nil
		}
	}
	p, err := makePlan(in, class, false)
	p.NoVolume, p.StartedInMemory = why, started
	return p, err
}

// insistsOnVolume reports whether a class must not fall back to memory. That is the case if it sets persistent: true,
// and the deployment has Defaults.Safe, which older deployments lack.
func insistsOnVolume(d *model.Deployment, class model.Class) bool {
	return d.Defaults.Safe && class.IsPersistent()
}

// RequiresVolume reports whether the plan's units wait for their volume, instead of falling back to memory if the
// cluster provides none.
func (p *Plan) RequiresVolume() bool {
	v := p.Volume()
	return v != nil && (v.Request != nil || p.Everywhere() || p.Defaults.Safe && p.ClassSpec.IsPersistent())
}

// volumeObstacle returns why a deployment cannot get a volume in any cluster, or "" if it may get
// one.
func volumeObstacle(d *model.Deployment, class model.Class) string {
	grid := requestedGrid(d, class)
	volume := volumeOf(d, &grid)
	switch {
	case d.SeveralClusters():
		return severalClusters
	case cmp.Or(grid.Options[backendOption], diskBackend) != diskBackend:
		return "the option storage_backend is not " + diskBackend
	case !strings.HasPrefix(volume.Path+"/", model.VolumeMount+"/"):
		return "the option storage_path is not below " + model.VolumeMount
	case uint64(len(volume.Collections))*uint64(volume.Partitions) > maxShards:
		return fmt.Sprintf("it has more than %d shards", maxShards)
	}
	return ""
}

const severalClusters = "it runs in several clusters, and a volume needs a deployment in one"

// clusterObstacle returns why the selected cluster cannot provide a volume, as far as this is known
// without asking its Kubernetes.
func clusterObstacle(in *Input, p *Plan) (string, error) {
	if len(p.Placed) > 1 {
		return severalClusters, nil
	}
	switch c := in.cluster(p.Units[0].TargetCluster); {
	case c.Capabilities.HasKubernetesAccess(), in.Deployment.VolumeClaim != "":
		return "", nil
	case p.Units[0].HasSecrets():
		return "", nil // it waits for access anyway
	case c.AccessUndetected:
		return "", awaitVolumeFacts(c.Name)
	case !c.Capabilities.Platform:
		return fmt.Sprintf("cluster %s does not support volumes", c.Name), nil
	case p.RequiresVolume():
		return "", nil // it waits for access
	default:
		return fmt.Sprintf("there is no access to the Kubernetes of cluster %[1]s, see oprc-pm clusters access %[1]s", c.Name), nil
	}
}

// cluster returns the named cluster of the input. The cluster must exist, as that of a planned unit does.
func (in *Input) cluster(name string) *Cluster {
	return &in.Clusters[slices.IndexFunc(in.Clusters, func(c Cluster) bool { return c.Name == name })]
}

// backToVolume handles a deployment that is in the middle of a move away from the cluster that has its volume. It
// returns an input in which the deployment is still placed in that old cluster. So planning decides on the move anew,
// and cancels it if its cause has disappeared. Any other input is returned unchanged.
func backToVolume(in Input) Input {
	if placed := in.Deployment.PlacedOn; len(placed) == 1 && placed[0].Replaces != "" && placed[0].For == "" {
		home := placed[0]
		home.Cluster, home.Replaces = home.Replaces, ""
		if !slices.ContainsFunc(in.Deployment.AvoidedClusters, func(a model.AvoidedCluster) bool { return a.Cluster == home.Cluster }) {
			in.Deployment.PlacedOn = []model.PlacedCluster{home}
		}
	}
	return in
}

// ClaimNameOf returns the name of a deployment's PersistentVolumeClaim. The name must never change: a deployment that
// is applied again uses it to find its objects.
func ClaimNameOf(d *model.Deployment) string {
	return idBase(d.Key) + "-" + shortHash(sha256.Sum256(fmt.Appendf(nil, "%q %q %q", d.Key, d.PackageName, d.ClassKey)))
}

func volumeOf(d *model.Deployment, grid *model.UnitODGM) *model.UnitVolume {
	v := &model.UnitVolume{
		Claim: ClaimNameOf(d), Path: path.Clean(cmp.Or(grid.Options[pathOption], defaultPath)),
		Collections: grid.Collections, Partitions: 1,
	}
	if grid.PartitionCount != nil {
		v.Partitions = *grid.PartitionCount
	}
	if d.ODGM != nil {
		v.Request = d.ODGM.Volume
	}
	return v
}

// putOnVolume makes a data grid write to its volume and not exchange objects with other data grids.
func putOnVolume(grid *model.UnitODGM, v *model.UnitVolume, node uint64) {
	options := map[string]string{}
	maps.Copy(options, grid.Options)
	options[backendOption], options[pathOption] = diskBackend, v.Path
	grid.Options = options
	isolate(grid)
	grid.CollectionAssignments = make(map[string][]model.ShardAssignment, len(v.Collections))
	for _, collection := range v.Collections {
		rows := make([]model.ShardAssignment, v.Partitions)
		for partition := range v.Partitions {
			id := diskShard(collection, partition)
			rows[partition] = model.ShardAssignment{Primary: id, Replica: []uint64{node}, Shards: []uint64{id}}
		}
		grid.CollectionAssignments[collection] = rows
	}
}

// isolate configures a data grid not to replicate its objects to other data grids.
func isolate(grid *model.UnitODGM) {
	grid.ShardType, grid.ReplicaCount = new(ownShardsOnly), new(uint32(1))
	// Default to the client mode of Zenoh, the platform's messaging layer. In peer mode, gateways keep calling a data
	// grid after it is gone.
	grid.ZenohMode = cmp.Or(grid.ZenohMode, new("client"))
}

// diskShard returns the id of a shard on disk. The data grid names the shard's folder after this id, so the id must
// never change. It has 53 bits, which every JSON parser preserves exactly.
func diskShard(collection string, partition uint32) uint64 {
	sum := sha256.Sum256([]byte(collection))
	return binary.BigEndian.Uint64(sum[:])>>(64-53+shardBits)<<shardBits | uint64(partition+1)
}

// Volume returns the volume that each unit of the plan has, or nil if objects are in memory.
func (p *Plan) Volume() *model.UnitVolume {
	if len(p.Units) == 0 {
		return nil
	}
	return p.Units[0].Volume
}

// TakesOverVolume reports whether the planned unit in the same cluster reuses the volume of a recorded unit, with all
// its objects.
func (p *Plan) TakesOverVolume(record *model.UnitStatus) bool {
	return p.Volume().Covers(record.Volume) && p.UnitIn(record.Cluster) != nil
}

// whyNotTakenOver explains why the plan does not reuse the volume of a recorded unit.
func (p *Plan) whyNotTakenOver(record *model.UnitStatus) string {
	switch v, old := p.Volume(), record.Volume; {
	case p.Everywhere() && p.UnitIn(record.Cluster) == nil:
		return "the placement leaves them out"
	case v == nil:
		return cmp.Or(p.NoVolume, "the class is not persistent any more")
	case p.UnitIn(record.Cluster) == nil:
		return "a volume does not move to cluster " + p.Units[0].TargetCluster
	case v.Claim != old.Claim:
		return "another class gets another volume"
	case v.Path != old.Path:
		return "the option storage_path was " + old.Path
	case v.Partitions < old.Partitions:
		return fmt.Sprintf("partition_count was %d", old.Partitions)
	default:
		return "the collections were " + model.NameList(old.Collections)
	}
}

// ObjectsText tells users where the plan's objects are kept. It returns "" if the class has none.
func (p *Plan) ObjectsText() string {
	switch {
	case p.Volume() != nil && p.Everywhere():
		return fmt.Sprintf("on claim %s at each site", p.Volume().Claim)
	case p.Volume() != nil:
		return fmt.Sprintf("on claim %s in cluster %s", p.Volume().Claim, p.Units[0].TargetCluster)
	case !p.Stateful || len(p.Units) == 0:
		return ""
	case p.VolumeUndecided:
		return "on a volume if the cluster has them, which is known after its first answer; otherwise in memory"
	case len(p.Units) > 1 && ReplicatesObjects(&p.Units[0]):
		return "in memory, copied between the data grids if the clusters' routers are linked; they are lost with the last pod that has them"
	}
	return "in memory; they are lost when the pod of their data grid stops"
}
