package platform

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// lab is a platform whose clock the test moves.
type lab struct {
	*Platform
	t      *testing.T
	time   time.Time
	images map[string]Image
	// missing is a Secret that does not exist.
	missing string
}

func newLab(t *testing.T, cfg Config) *lab {
	l := &lab{t: t, time: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), images: map[string]Image{}}
	cfg.Now = func() time.Time { return l.time }
	l.Platform = New(cfg)
	return l
}

func (l *lab) wait(d time.Duration) { l.time = l.time.Add(d) }

func (l *lab) cluster(name string) *Cluster {
	return l.AddCluster(name, func(image string) Image { return l.images[image] }, func() VolumeFault { return "" },
		func(secret string) bool { return secret == l.missing }, func() bool { return false })
}

// unit is one of class s.C with a function that is bound twice, on node 1 of two.
func unit(id, image string, change ...func(u *model.DeploymentUnit)) model.DeploymentUnit {
	one, mst := uint32(1), "mst"
	u := model.DeploymentUnit{
		ID: id, PackageName: "s", ClassKey: "C",
		Functions: []model.FunctionDeploymentSpec{{FunctionKey: "echo", ProvisionConfig: &model.ProvisionConfig{ContainerImage: &image}}},
		ODGM: &model.UnitODGM{
			Collections: []string{"s.C"}, PartitionCount: &one, ReplicaCount: &one, ShardType: &mst, NodeID: 1,
			EnvNodeIDs:            map[string][]uint64{"a": {1}},
			CollectionAssignments: map[string][]model.ShardAssignment{"s.C": {{Primary: 1, Replica: []uint64{1}, Shards: []uint64{1}}}},
			Invocations:           map[string]model.FunctionRoute{"echo": {FunctionKey: "echo"}, "two": {FunctionKey: "echo"}},
		},
	}
	for _, f := range change {
		f(&u)
	}
	return u
}

// shard gives a unit another shard id.
func shard(id uint64) func(u *model.DeploymentUnit) {
	return func(u *model.DeploymentUnit) {
		u.ODGM.CollectionAssignments = map[string][]model.ShardAssignment{"s.C": {{Primary: id, Replica: []uint64{1}, Shards: []uint64{id}}}}
	}
}

func shardType(name string) func(u *model.DeploymentUnit) {
	return func(u *model.DeploymentUnit) { u.ODGM.ShardType = &name }
}

func oneRoute(u *model.DeploymentUnit) { delete(u.ODGM.Invocations, "two") }

// deploy deploys a unit and waits until it runs.
func (l *lab) deploy(c *Cluster, u model.DeploymentUnit) {
	l.t.Helper()
	if _, err := c.Deploy(u); err != nil {
		l.t.Fatal(err)
	}
	l.wait(10 * time.Second)
	if got, err := c.Unit(u.ID); err != nil || got.Message != "Available" {
		l.t.Fatalf("unit %s: got %q, %v, want Available", u.ID, got.Message, err)
	}
}

func (l *lab) put(c *Cluster, n int) {
	l.t.Helper()
	for i := range n {
		if err := c.Gateway().Put("s.C", fmt.Sprintf("o%d", i), []byte("x")); err != nil {
			l.t.Fatal(err)
		}
	}
}

func (l *lab) count(c *Cluster) int {
	l.t.Helper()
	ids, err := c.Gateway().List("s.C")
	if err != nil {
		l.t.Fatal(err)
	}
	return len(ids)
}

func (l *lab) wantLost(want Losses) {
	l.t.Helper()
	if got := l.Lost("s.C"); got != want {
		l.t.Errorf("lost: got %+v, want %+v", got, want)
	}
}

// patch changes an object through Kubernetes as kubectl apply --server-side does.
func (l *lab) patch(c *Cluster, plural, name, body string) {
	l.t.Helper()
	_, err := c.HandleAPIRequest(Request{Verb: "patch", Kind: plural, Name: name, ContentType: patchApply, FieldManager: "test", Force: true, Body: []byte(body)})
	if err != nil {
		l.t.Fatalf("patch %s %s: %v", plural, name, err)
	}
}

// setImage changes the image of a class with one function.
func (l *lab) setImage(c *Cluster, name, image string) {
	l.t.Helper()
	l.patch(c, "classruntimes", name, fmt.Sprintf(`{"spec":{"functions":[{"function_key":"echo","provision_config":{"container_image":%q}}]}}`, image))
}

func (l *lab) remove(c *Cluster, plural, name string, grace int) {
	l.t.Helper()
	if _, err := c.HandleAPIRequest(Request{Verb: "delete", Kind: plural, Name: name, GracePeriodSeconds: grace}); err != nil {
		l.t.Fatalf("delete %s %s: %v", plural, name, err)
	}
}

// shownPod is a pod as clients of Kubernetes see it.
type shownPod struct {
	Metadata struct {
		Name              string
		DeletionTimestamp string
	}
	Status struct {
		ContainerStatuses []struct {
			Name, Image  string
			Ready        bool
			RestartCount int
			State        struct {
				Waiting struct{ Reason, Message string }
			}
		}
	}
}

func (l *lab) pods(c *Cluster, app string) []shownPod {
	l.t.Helper()
	result, err := c.HandleAPIRequest(Request{Verb: "list", Kind: "pods", Selector: "app=" + app})
	if err != nil {
		l.t.Fatal(err)
	}
	var list struct{ Items []shownPod }
	encoded, err := json.Marshal(result.Body)
	if err == nil {
		err = json.Unmarshal(encoded, &list)
	}
	if err != nil {
		l.t.Fatal(err)
	}
	return list.Items
}

func (l *lab) names(c *Cluster, app string) string {
	l.t.Helper()
	var names []string
	for _, p := range l.pods(c, app) {
		names = append(names, p.Metadata.Name)
	}
	return strings.Join(names, " ")
}

func (l *lab) wantImage(c *Cluster, want string) {
	l.t.Helper()
	if got, err := c.Gateway().Invoke("s.C", "o1", "echo"); err != nil || got.Image != want {
		l.t.Errorf("invoke: got %+v, %v, want an answer of %s", got, err, want)
	}
}

// deployments are the names of a cluster's Deployments.
func (l *lab) deployments(c *Cluster) string {
	l.enter()
	defer l.mu.Unlock()
	return strings.Join(c.names(deployments), " ")
}

// process returns the data grid that runs in a pod.
func (l *lab) process(c *Cluster, pod string) Process {
	l.t.Helper()
	g, err := c.Process(pod)
	if err != nil {
		l.t.Fatal(err)
	}
	return g
}

func (l *lab) stats(c *Cluster, pod string) []ShardCount {
	l.t.Helper()
	counts, err := l.process(c, pod).Stats()
	if err != nil {
		l.t.Fatal(err)
	}
	return counts
}
