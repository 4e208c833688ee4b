package platform

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

// TestPodsSayWhyTheyWait: in the places where Kubernetes has the reasons.
func TestPodsSayWhyTheyWait(t *testing.T) {
	for reason, tt := range map[string]struct{ kind, want string }{
		"ImagePullBackOff": {"pods", `"state":{"waiting":{"message":"why","reason":"ImagePullBackOff"}}`},
		"CrashLoopBackOff": {"pods", `"lastState":{"terminated":{"exitCode":1,"reason":"Error"}}`},
		"Unschedulable":    {"pods", `"conditions":[{"message":"why","reason":"Unschedulable","status":"False","type":"PodScheduled"}]`},
		"FailedCreate":     {"deployments", `"message":"why","reason":"FailedCreate","status":"True","type":"ReplicaFailure"`},
	} {
		l := newLab(t, Config{})
		c := l.cluster("a")
		l.images["v1"] = Image{WaitingReason: reason, Message: "why"}
		if _, err := c.Deploy(unit("u", "v1")); err != nil {
			t.Fatal(err)
		}
		l.wait(time.Minute)
		result, err := c.HandleAPIRequest(Request{Verb: "list", Kind: tt.kind, Selector: "app=u"})
		if err != nil {
			t.Fatal(err)
		}
		if shown, err := json.Marshal(result.Body); err != nil || !strings.Contains(string(shown), tt.want) {
			t.Errorf("%s: got %s, %v, want %s in it", reason, shown, err, tt.want)
		}
		delete(l.images, "v1")
		l.wait(time.Minute)
		l.wantImage(c, "v1")
	}
}

// TestRollbackRestartsTheProgressDeadline: an old ReplicaSet that gets a new pod is not late.
func TestRollbackRestartsTheProgressDeadline(t *testing.T) {
	l := newLab(t, Config{})
	c := l.cluster("a")
	late := func() bool {
		result, err := c.HandleAPIRequest(Request{Verb: "list", Kind: "deployments"})
		shown, marshalErr := json.Marshal(result.Body)
		if err != nil || marshalErr != nil {
			t.Fatal(err, marshalErr)
		}
		return strings.Contains(string(shown), "ProgressDeadlineExceeded")
	}
	l.deploy(c, unit("u", "v1"))
	l.setImage(c, "u", "v2")
	l.wait(time.Hour)

	l.images["v1"] = Image{WaitingReason: "ImagePullBackOff"}
	l.setImage(c, "u", "v1")
	if l.wait(time.Minute); late() {
		t.Error("the rollback is late after a minute")
	}
	if l.wait(progressDeadline); !late() {
		t.Error("the rollback is not late after the deadline")
	}
}

// TestLongAbsence: catching up on periodic work is bounded.
func TestLongAbsence(t *testing.T) {
	l := newLab(t, Config{DisableCRMStateMachine: true})
	c := l.cluster("a")
	l.images["v1"] = Image{WaitingReason: "ImagePullBackOff"}
	if _, err := c.Deploy(unit("u", "v1")); err != nil {
		t.Fatal(err)
	}
	l.wait(time.Minute)
	l.RunDueEvents()
	before := l.number
	l.wait(1000 * 24 * time.Hour)
	l.RunDueEvents()
	if got := l.number - before; got > 100*maxRepeats {
		t.Errorf("got %d events and changes after 1000 days, want few", got)
	}
}
