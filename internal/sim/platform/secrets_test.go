package platform

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func secretsPatch(paused bool, secret, pull string) string {
	return fmt.Sprintf(`{"spec":{"paused":%t,"template":{"spec":{"imagePullSecrets":[{"name":%q}],
		"containers":[{"name":"function","envFrom":[{"secretRef":{"name":%q}}]}]}}}}`, paused, pull, secret)
}

func (l *lab) wantSecrets(c *Cluster, want string) {
	l.t.Helper()
	l.wait(time.Minute)
	if got, err := c.Gateway().Invoke("s.C", "o1", "echo"); err != nil || got.Secrets != want {
		l.t.Errorf("invoke: got %+v, %v, want an answer with the Secrets %q", got, err, want)
	}
}

func TestPodWaitsForItsSecrets(t *testing.T) {
	t.Parallel()
	for missing, want := range map[string]string{
		"db":       `{"Reason":"CreateContainerConfigError","Message":"secret \"db\" not found"}`,
		"registry": `{"Reason":"ImagePullBackOff"`,
	} {
		l := newLab(t, Config{})
		c := l.cluster("a")
		l.deploy(c, unit("u", "v1"))
		l.images["v1"], l.missing = Image{Private: true}, missing
		l.patch(c, "deployments", "u", secretsPatch(false, "db", "registry"))
		l.wantSecrets(c, "")
		if shown, err := json.Marshal(l.pods(c, "u")); err != nil || !strings.Contains(string(shown), want) {
			t.Errorf("without %s: got pods %s, %v, want %s in them", missing, shown, err, want)
		}
		l.missing = ""
		l.wantSecrets(c, "db")
		c.RotateSecret("db")
		l.wantSecrets(c, "db")
		l.remove(c, "pods", l.names(c, "u"), -1)
		l.wantSecrets(c, "db#1")
	}
}

// TestPausedDeploymentCollectsChanges: the CRM fills in a Deployment that somebody else has created,
// and no ReplicaSet appears until the pause ends.
func TestPausedDeploymentCollectsChanges(t *testing.T) {
	t.Parallel()
	l := newLab(t, Config{})
	c := l.cluster("a")
	l.patch(c, "deployments", "u", `{"spec":{"paused":true,"selector":{"matchLabels":{"app":"u","`+ownerLabel+`":"u"}},
		"template":{"metadata":{"labels":{"app":"u","`+ownerLabel+`":"u"}},"spec":{"containers":[{"name":"function","image":"none"}]}}}}`)
	if _, err := c.Deploy(unit("u", "v1", oneRoute)); err != nil {
		t.Fatal(err)
	}
	l.wait(time.Minute)
	l.patch(c, "deployments", "u", secretsPatch(false, "db", "one"))
	l.wantSecrets(c, "db")
	l.patch(c, "deployments", "u", secretsPatch(true, "api", "two"))
	l.setImage(c, "u", "v2")
	l.wantSecrets(c, "db")
	l.patch(c, "deployments", "u", secretsPatch(false, "api", "two"))
	l.wantSecrets(c, "api")
	if got, want := c.ReplicaSets("u"), []string{"v1 db pull:one", "v2 api pull:two"}; !slices.Equal(got, want) {
		t.Errorf("got ReplicaSets %q, want %q", got, want)
	}
}

// TestManagersShareOnlyPullSecrets: envFrom is one value, and imagePullSecrets has an owner for each name.
func TestManagersShareOnlyPullSecrets(t *testing.T) {
	t.Parallel()
	l := newLab(t, Config{})
	c := l.cluster("a")
	l.deploy(c, unit("u", "v1"))
	l.patch(c, "deployments", "u", secretsPatch(false, "db", "one"))
	other := Request{Verb: "patch", Kind: "deployments", Name: "u", ContentType: patchApply, FieldManager: "other", Body: []byte(secretsPatch(false, "api", "two"))}
	if _, err := c.HandleAPIRequest(other); err == nil || !strings.Contains(err.Error(), "envFrom") {
		t.Errorf("got %v, want a conflict about envFrom", err)
	}
	other.Force = true
	if _, err := c.HandleAPIRequest(other); err != nil {
		t.Fatal(err)
	}
	l.patch(c, "deployments", "u", `{"spec":{}}`)
	if got, want := c.ReplicaSets("u"), []string{"v1", "v1 db pull:one", "v1 api pull:one pull:two", "v1 api pull:two"}; !slices.Equal(got, want) {
		t.Errorf("got ReplicaSets %q, want %q", got, want)
	}
}
