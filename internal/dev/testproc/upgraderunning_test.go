package testproc

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/oprc/oprc-pm/model"
)

// running is a control plane of an earlier release that the present program has opened, with its simulated
// clusters. The script beside each archive describes it.
type running struct {
	*Cluster
	archive string // the folder that the archive was unpacked into
	sims    []*Sim
	offline *Sim // the cluster that refuses connections, if any
	// lastCall is the last entry of each cluster's journal that was judged, and seenPods are the pods
	// that were judged.
	lastCall map[string]uint64
	seenPods map[string]bool
	// markedClaims and notesDue are the memory of marksProject.
	markedClaims map[string]bool
	notesDue     map[string]int
}

// unpackRunning unpacks an archive, and starts its clusters.
func unpackRunning(t *testing.T, name string, clusters ...string) *running {
	t.Helper()
	r := &running{archive: dataDir(t), lastCall: map[string]uint64{}, seenPods: map[string]bool{}, markedClaims: map[string]bool{}, notesDue: map[string]int{}}
	file := filepath.Join(runningDataDirs, name+".tar.gz")
	if out, err := exec.CommandContext(t.Context(), "tar", "-xzf", file, "-C", r.archive).CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v\n%s", file, err, out)
	}
	for _, cluster := range clusters {
		kubeconfig := r.path(cluster + ".kubeconfig")
		s := NewSim(t, cluster, model.ProtocolGRPC, "--as", "platform", "--second", "5ms", "--state-dir", r.path("clusters", cluster), "--kubeconfig", kubeconfig)
		s.Kubeconfig = kubeconfig
		r.sims = append(r.sims, s)
	}
	r.startedPods(t)
	return r
}

func (r *running) path(names ...string) string {
	return filepath.Join(r.archive, filepath.Join(names...))
}

func (r *running) read(t *testing.T, names ...string) string {
	t.Helper()
	content, err := os.ReadFile(r.path(names...))
	noError(t, err)
	return string(content)
}

// start starts the present program on the recorded data directory.
func (r *running) start(t *testing.T, settings string) {
	t.Helper()
	mustWrite(t, r.path("settings.yaml"), settings+"raft: {log_store: boltdb}\n")
	r.Cluster = notStarted(t, 1, "--config", r.path("settings.yaml"))
	r.Nodes[0].DataDir = r.path("node")
	r.Start(t, 0)
	r.WaitReady(t, 0, 30*time.Second)
}

// run runs a command that must succeed, and returns its standard output.
func (r *running) run(t *testing.T, args ...string) string {
	t.Helper()
	return runTool(t, append(args, "--server", r.Nodes[0].URL(""))...)
}

// apply applies the recorded file of a deployment, after it has replaced pairs of old and new text.
func (r *running) apply(t *testing.T, key string, oldNew ...string) {
	t.Helper()
	mustWrite(t, r.path("edited.yml"), strings.NewReplacer(oldNew...).Replace(r.read(t, "files", key+".yml")))
	r.run(t, "apply", "-f", r.path("edited.yml"))
}

// settle returns when the leader has had its chance to change the given clusters. Deployments are
// reconciled in queue order, so once a new one runs, the earlier ones have made their calls.
func (r *running) settle(t *testing.T, key string, sims ...*Sim) {
	t.Helper()
	var names []string
	for _, s := range sims {
		names = append(names, s.Name)
		waitFor(t, time.Minute, s.Name+" is healthy", func() error {
			var h model.ClusterHealth
			if err := r.GetJSON(r.Nodes[0], "/api/v1/clusters/"+s.Name+"/health", &h); err != nil {
				return err
			}
			if h.Status != model.ClusterHealthy {
				return fmt.Errorf("got %+v", h)
			}
			return nil
		})
	}
	mustWrite(t, r.path("marker.yml"), fmt.Sprintf(`{name: %[1]s, classes: [{key: C, function_bindings: [{name: f, function_key: F}]}],
  functions: [{key: F, provision_config: {container_image: "marker:1"}}], deployments: [{key: %[1]s, class_key: C, target_envs: [%s]}]}`,
		markerPrefix+key, strings.Join(names, ", ")))
	r.run(t, "apply", "-f", r.path("marker.yml"), "--wait=2m")
}

// markerPrefix begins the keys of the deployments that settle creates.
const markerPrefix = "marker-"

// owners maps the ids of a cluster's units to the keys of their deployments.
func (s *Sim) owners(t *testing.T) map[string]string {
	t.Helper()
	units, err := s.Units()
	noError(t, err)
	owners := map[string]string{}
	for _, u := range units {
		owners[u.Unit.ID] = u.Unit.PackageName
	}
	return owners
}

// writes returns the calls since its last use that wrote to a cluster, each as "CLUSTER DEPLOYMENT: CALL".
func (r *running) writes(t *testing.T) (all []string) {
	t.Helper()
	for _, s := range r.sims {
		calls, err := s.Calls(r.lastCall[s.Name])
		noError(t, err)
		owners := s.owners(t)
		for _, call := range calls {
			r.lastCall[s.Name] = call.Seq
			subject := call.Unit + " " + call.Object
			for id, key := range owners {
				if strings.Contains(call.Unit+call.Object, id) {
					subject = key
				}
			}
			if slices.Contains(writingCalls, call.Name) && !strings.HasPrefix(subject, markerPrefix) && !r.marksProject(s.Name, call.Name, call.Object) {
				all = append(all, fmt.Sprintf("%s %s: %s", s.Name, subject, call.Name))
			}
		}
	}
	return all
}

// marksProject reports whether a call is one of the two that record the project of an older unit, once: the first patch of
// its claim, and then a patch of its data grid's note. startedPods shows that they restart nothing.
func (r *running) marksProject(cluster, call, object string) bool {
	switch claim := cluster + " " + object; {
	case call != "kube-patch":
	case strings.HasPrefix(object, "persistentvolumeclaims/") && !r.markedClaims[claim]:
		r.markedClaims[claim] = true
		r.notesDue[cluster]++
		return true
	case strings.HasSuffix(object, "-odgm") && r.notesDue[cluster] > 0:
		r.notesDue[cluster]--
		return true
	}
	return false
}

var writingCalls = []string{"deploy", "delete", "kube-create", "kube-patch", "kube-delete"}

// startedPods returns the pods that have started or restarted since its last use, each as
// "CLUSTER DEPLOYMENT: functions" or "CLUSTER DEPLOYMENT: data grid".
func (r *running) startedPods(t *testing.T) (all []string) {
	t.Helper()
	for _, s := range r.sims {
		if s == r.offline {
			continue
		}
		var list struct {
			Items []struct {
				Metadata struct {
					Name   string
					Labels map[string]string
				}
				Status struct{ ContainerStatuses []struct{ RestartCount int } }
			}
		}
		noError(t, s.ask(s.HTTP, http.MethodGet, "/api/v1/namespaces/"+s.Name+"/pods", "", &list))
		owners := s.owners(t)
		for _, pod := range list.Items {
			key, part := owners[pod.Metadata.Labels["oaas.io/owner"]], "functions"
			if strings.HasSuffix(pod.Metadata.Labels["app"], "-odgm") {
				part = "data grid"
			}
			restarts := 0
			for _, container := range pod.Status.ContainerStatuses {
				restarts += container.RestartCount
			}
			start := fmt.Sprintf("%s/%s/%d", s.Name, pod.Metadata.Name, restarts)
			if !r.seenPods[start] && !strings.HasPrefix(key, markerPrefix) {
				all = append(all, fmt.Sprintf("%s %s: %s", s.Name, key, part))
			}
			r.seenPods[start] = true
		}
	}
	return all
}

// wantChanged asserts that exactly these units, each given as "CLUSTER DEPLOYMENT", have changed since its
// last use, and in the way in which release 0.9 changes an image: with one patch, and with a new pod
// for the functions alone.
func (r *running) wantChanged(t *testing.T, when string, units ...string) {
	t.Helper()
	var want []string
	for _, unit := range units {
		want = append(want, unit+": kube-patch", unit+": functions")
	}
	got := slices.Concat(r.writes(t), r.startedPods(t))
	if diff := cmp.Diff(got, want, cmpopts.SortSlices(strings.Compare), cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("%s: the calls that wrote, and the pods that started (-got +want):\n%s", when, diff)
	}
}

// wantImages waits until each deployment answers with the given tags, in the order of the clusters. A
// dash stands for no answer.
func (r *running) wantImages(t *testing.T, want map[string]string) {
	t.Helper()
	waitFor(t, time.Minute, "the images", func() error {
		got := map[string]string{}
		for key := range want {
			var tags []string
			for _, s := range r.sims {
				var answer struct{ Image string }
				if err := s.control(http.MethodPost, "/sim/objects/"+key+".C/o1/invoke/ping", "", &answer); err != nil {
					answer.Image = "-"
				}
				tags = append(tags, strings.TrimPrefix(answer.Image, key+":"))
			}
			got[key] = strings.Join(tags, " ")
		}
		if diff := cmp.Diff(got, want); diff != "" {
			return fmt.Errorf("(-got +want):\n%s", diff)
		}
		return nil
	})
}

// wantObject asserts the content of an object of a deployment.
func (s *Sim) wantObject(t *testing.T, key, id, want string) {
	t.Helper()
	var got struct{ Data string }
	if err := s.control(http.MethodGet, "/sim/objects/"+key+".C/"+id, "", &got); err != nil || got.Data != want {
		t.Errorf("object %s of %s in %s: got %q, %v, want %q", id, key, s.Name, got.Data, err, want)
	}
}

// recordedImages are the tags that answer in the clusters a, b, c and away of rollouts.tar.gz.
var recordedImages = map[string]string{
	"soaking":   "2 1 1 -",
	"approval":  "1 2 1 -",
	"paused":    "2 1 - -",
	"failed":    "throws 1 - -",
	"returning": "1 - - 2",
	"behind":    "2 2 - 1",
	"pinned":    "1 1 - -",
	"gained":    "1 1 - -",
	"lost":      "1 1 - -",
	"renamed":   "- - - -", // its rollback has left the methods without a function
}

// openRollouts opens rollouts.tar.gz while the cluster away is still offline.
func openRollouts(t *testing.T) *running {
	t.Helper()
	r := unpackRunning(t, "db0d66d8-running/rollouts", "a", "b", "c", "away")
	r.offline = r.sims[3]
	noError(t, r.offline.SetFaults(`{"refuse": true}`))
	r.start(t, SimsConfig(r.sims, "health_check_interval: 200ms", "drift: {interval: 200ms}"))
	r.settle(t, "start", r.sims[:3]...)
	r.wantImages(t, recordedImages)
	return r
}

// complete waits until the rollouts of the deployments are complete.
func (r *running) complete(t *testing.T, keys ...string) {
	t.Helper()
	for _, key := range keys {
		r.run(t, "rollout", "status", key, "--wait=2m")
	}
}

// wantRecordedObjects asserts that each cluster of each deployment in rollouts.tar.gz still has its object.
func (r *running) wantRecordedObjects(t *testing.T) {
	t.Helper()
	for _, s := range r.sims {
		for _, key := range s.owners(t) {
			if !strings.HasPrefix(key, markerPrefix) {
				s.wantObject(t, key, "o1", "o1 of "+s.Name)
			}
		}
	}
}

// TestRolloutsOf09AreUndone opens the pinned deployments and the rollouts that release 0.9 left, lets
// their offline cluster return, and undoes the rollouts. The program of 0.9 passes this test and the
// next one, so they expect its calls.
func TestRolloutsOf09AreUndone(t *testing.T) {
	t.Parallel()
	r := openRollouts(t)
	r.wantChanged(t, "after the start")

	noError(t, r.offline.SetFaults(`{}`))
	r.offline = nil
	r.wantImages(t, map[string]string{"returning": "1 - - 1", "behind": "2 2 - 2"})
	r.settle(t, "return", r.sims...)
	r.wantChanged(t, "after the return of the cluster", "away returning", "away behind")

	underWay := []string{"soaking", "approval", "paused", "failed"}
	for _, key := range underWay {
		r.run(t, "rollout", "undo", key)
	}
	r.complete(t, underWay...)
	r.wantImages(t, map[string]string{"soaking": "1 1 1 -", "approval": "1 1 1 -", "paused": "1 1 - -", "failed": "1 1 - -"})
	r.wantChanged(t, "after the undo", "a soaking", "b approval", "a paused", "a failed")
	r.wantRecordedObjects(t)
}

// TestRolloutsOf09AreFinished opens the same state, finishes the rollouts, and ends the pins.
func TestRolloutsOf09AreFinished(t *testing.T) {
	t.Parallel()
	r := openRollouts(t)
	r.apply(t, "soaking", "soak: 24h", "soak: 0s")
	r.run(t, "rollout", "resume", "approval")
	r.apply(t, "paused", "soak: 24h", "soak: 0s")
	r.run(t, "rollout", "resume", "paused")
	r.apply(t, "failed", "failed:throws", "failed:3")
	r.run(t, "apply", "-f", r.path("files", "pinned.yml"), "--allow", "rolled-back:pinned")
	r.complete(t, "soaking", "approval", "paused", "failed", "pinned")
	r.wantImages(t, map[string]string{"soaking": "2 2 2 -", "approval": "2 2 2 -", "paused": "2 2 - -", "failed": "3 3 - -", "pinned": "2 2 - -"})
	r.wantChanged(t, "after the rollouts",
		"b soaking", "c soaking", "a approval", "c approval", "b paused", "a failed", "b failed", "a pinned", "b pinned")

	// These files change the bindings that run, so the data grids restart on their volumes.
	changedClass := []string{"gained", "lost", "renamed"}
	for _, key := range changedClass {
		r.run(t, "apply", "-f", r.path("files", key+".yml"), "--allow", "rolled-back:"+key)
	}
	r.complete(t, changedClass...)
	r.wantImages(t, map[string]string{"gained": "2 2 - -", "lost": "2 2 - -", "renamed": "2 2 - -"})
	r.wantRecordedObjects(t)
}

// openSites opens an archive of sites, and connects their agents with the recorded tokens.
func openSites(t *testing.T, archive string, sites ...string) *running {
	t.Helper()
	r := unpackRunning(t, archive, sites...)
	r.start(t, fmt.Sprintf("crm: {health_check_interval: 200ms}\nbackup: {directory: %q}\n", r.path("backups")))
	for _, s := range r.sims {
		dir, token := dataDir(t), strings.TrimSpace(r.read(t, "tokens", s.Name))
		startWithEnv(t, "agent", dir, []string{"OPRC_TOKEN=" + token}, "agent", "--cluster", s.Name, "--server", r.Nodes[0].URL(""),
			"--crm-url", s.BaseURL(), "--kubeconfig", s.Kubeconfig, "--modules-dir", dir, "--modules-addr", NewAddrs(t).HTTP)
	}
	r.settle(t, "start", r.sims...)
	return r
}

// TestSitesOf09 opens the state in which release 0.9 ran a class at two sites. The agents connect with
// their old tokens, no unit changes, and the backups of objects can be listed and imported.
func TestSitesOf09(t *testing.T) {
	t.Parallel()
	r := openSites(t, "db0d66d8-running/sites", "shop-1", "shop-2")
	r.wantImages(t, map[string]string{"till": "1 1"})
	r.wantChanged(t, "after the start")

	listed := r.run(t, "objects", "backups", "till")
	for _, backup := range []struct {
		id, site string
		objects  []string
	}{
		{"20261230T081136Z-38c2e485", "shop-1", []string{"o1", "o2"}},
		{"20261230T081136Z-393801c8", "shop-2", []string{"o1", "o2"}},
		{"20261230T081137Z-230464c0", "shop-1", []string{"o1", "o2", "o3"}},
		{"20261230T081138Z-08d16153", "shop-2", []string{"o1", "o2", "o3"}},
	} {
		if !strings.Contains(listed, backup.id) {
			t.Errorf("the list lacks the backup %s:\n%s", backup.id, listed)
		}
		s := r.sims[slices.IndexFunc(r.sims, func(s *Sim) bool { return s.Name == backup.site })]
		for _, id := range backup.objects {
			noError(t, s.control(http.MethodPut, "/sim/objects/till.C/"+id, "spoilt", nil))
		}
		r.run(t, "objects", "import", "till", "--cluster", s.Name, "--from-backup", backup.id, "--overwrite")
		for _, id := range backup.objects {
			s.wantObject(t, "till", id, id+" of "+s.Name)
		}
	}
}

// TestSitesOf010 opens a state of format 6. No unit changes, and the pinned class, the rejected revision, the
// windows and the finished restore still have their effects.
func TestSitesOf010(t *testing.T) {
	t.Parallel()
	r := openSites(t, "b50fa9a6-running/sites", "shop-1", "shop-2", "shop-3")
	r.wantImages(t, map[string]string{"pinned": "1 1 1", "rejected": "1 1 1", "restored": "2 2 2", "behind": "2 2 1"})
	r.wantChanged(t, "after the start")
	r.wantRecordedObjects(t)
	for command, want := range map[string]string{
		"get deployment pinned -o json":             `"pinned_class"`,
		"rollout history rejected":                  "rolled back",
		"get clusters shop-2":                       "Mon-Fri 01:00-05:00 Europe/Oslo",
		"objects restore restored --cluster shop-1": "the replaced objects are in backup 20261231T190731Z-0a4f9037",
		"objects export restored --cluster shop-1 --from-backup 20261231T190731Z-0a4f9037": `"o2"`,
	} {
		if got := r.run(t, strings.Fields(command)...); !strings.Contains(got, want) {
			t.Errorf("%s lacks %s:\n%s", command, want, got)
		}
	}
	if got := r.run(t, "objects", "export", "restored", "--cluster", "shop-1"); strings.Contains(got, `"o2"`) {
		t.Errorf("shop-1 serves the claim that its restore has replaced:\n%s", got)
	}

	r.run(t, "clusters", "window", "always", "--cluster", "shop-3")
	r.wantImages(t, map[string]string{"behind": "2 2 2"})
	r.wantChanged(t, "after the end of the freeze", "shop-3 behind")
}

// TestSitesOf011 opens a state of format 7. No unit changes, and the group keeps its rollback and its frozen site.
// A backup of that format brings the older events back.
func TestSitesOf011(t *testing.T) {
	t.Parallel()
	r := openSites(t, "95720c1f-running/sites", "shop-1", "shop-2", "shop-3")
	for _, member := range []string{"desk", "stock"} {
		r.wantOutput(t, "invoke "+member+" ping --data 1 --cluster shop-1", member+":2")
		r.wantOutput(t, "invoke "+member+" ping --data 1 --cluster shop-3", member+":1")
		r.wantOutput(t, "rollout history "+member, "revision 3 of group shop was given up")
		r.wantOutput(t, "objects export "+member+" --cluster shop-1", "o1 of shop-1")
		r.wantOutput(t, "objects export "+member+" --cluster shop-1 --from-backup before-3", "o1 of shop-1")
	}
	r.wantChanged(t, "after the start")

	r.run(t, "clusters", "window", "always", "--cluster", "shop-3")
	r.wantOutput(t, "invoke desk ping --data 1 --cluster shop-3", "desk:2")
	r.wantOutput(t, "invoke stock ping --data 1 --cluster shop-3", "stock:2")
	r.wantChanged(t, "after the end of the freeze", "shop-3 store", "shop-3 store")

	r.Cluster = notStarted(t, 1)
	r.Start(t, 0)
	r.WaitReady(t, 0, 30*time.Second)
	r.run(t, "cluster", "snapshot", "restore", r.path("files", "events.backup"))
	r.wantOutput(t, "get events --cluster shop-1", "RolledBack")
}

// wantOutput waits until a command prints a text.
func (r *running) wantOutput(t *testing.T, command, want string) {
	t.Helper()
	waitFor(t, time.Minute, command, func() error {
		if _, got := oprcPM(t, append(strings.Fields(command), "--server", r.Nodes[0].URL(""))...); !strings.Contains(got, want) {
			return fmt.Errorf("it lacks %s:\n%s", want, got)
		}
		return nil
	})
}

// TestSitesOf012 opens a state of format 8. No unit changes. The site that missed a version gets it from the
// published file of that release, and the other site gets no second delivery.
func TestSitesOf012(t *testing.T) {
	t.Parallel()
	r := openSites(t, "8024bc3c-running/sites", "shop-1", "shop-2")
	r.wantOutput(t, "objects get desk coffee --cluster shop-2", `"price":379`)
	r.wantOutput(t, "objects publish desk", "2 of 2")
	r.wantOutput(t, "objects publish desk", "1 of 1")
	r.wantOutput(t, "objects get desk cake --cluster shop-1", `"price":50`)
	r.wantChanged(t, "after the start")

	r.Cluster = notStarted(t, 1)
	r.Start(t, 0)
	r.WaitReady(t, 0, 30*time.Second)
	r.run(t, "cluster", "snapshot", "restore", r.path("files", "state.backup"))
	r.wantOutput(t, "objects publish desk", "town=shop-1")
}

// TestSitesOf013 merges the files of changes that release 0.13 wrote, and goes on with their epochs. shop-2 had lost
// its disk and sold on, and shop-3 had lost its disk and was restored.
func TestSitesOf013(t *testing.T) {
	t.Parallel()
	r := openSites(t, "9523b213-running/sites", "shop-1", "shop-2", "shop-3")
	r.wantChanged(t, "after the start")
	large := "large" + strings.Repeat("x", 300000)
	for _, c := range []struct {
		site, time string
		want       []string
	}{
		{"shop-1", "early", []string{"r-1 of shop-1", "r-2 of shop-1"}},
		{"shop-1", "late", []string{"r-1 again", large}},
		{"shop-2", "early", []string{"r-1 of shop-2", "r-2 of shop-2"}},
		{"shop-2", "restored", []string{"r-3 of shop-2"}},
		{"shop-3", "restored", []string{"r-1 of shop-3", "r-2 of shop-3", "r-3 of shop-3"}},
	} {
		at := strings.TrimSpace(r.read(t, "files", c.time+".time"))
		export := r.run(t, "objects", "export", "till", "--cluster", c.site, "--from-backup", at)
		if got := receiptText.FindAllString(export, -1); !slices.Equal(got, c.want) {
			t.Errorf("%s at the time %s: got %.40q, want %.40q", c.site, c.time, got, c.want)
		}
	}

	noError(t, r.sims[0].control(http.MethodPut, "/sim/objects/till.C/r-4", "r-4 of shop-1", nil))
	r.wantOutput(t, "objects export till --cluster shop-1 --from-backup latest", "r-4 of shop-1")
	if ended := r.run(t, "get", "events", "--reason", "VolumeHistoryEnded", "--cluster", "shop-1"); strings.Contains(ended, "shop-1") {
		t.Errorf("the upgrade has ended an epoch:\n%s", ended)
	}

	// The loss of shop-2 is open, and release 0.13 has restored that of shop-3.
	const mend = "objects restore till --cluster shop-2 --from-backup lost"
	r.wantOutput(t, "objects backups till", mend)
	r.run(t, strings.Fields(mend+" --yes")...)
	export := r.run(t, "objects", "export", "till", "--cluster", "shop-2")
	if got, want := receiptText.FindAllString(export, -1), []string{"r-1 of shop-2", "r-2 of shop-2", "r-3 of shop-2"}; !slices.Equal(got, want) {
		t.Errorf("after the mend: got %q, want %q", got, want)
	}
	r.wantOutput(t, "objects restore till --cluster shop-3 --from-backup lost", "no open loss")
}

// receiptText matches the values of the receipts in the archive of release 0.13.
var receiptText = regexp.MustCompile(`r-\d (of shop-\d|again)|largex+`)
