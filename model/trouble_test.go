package model

import "testing"

func TestWorstTrouble(t *testing.T) {
	t.Parallel()
	healthy := ClusterHealth{Status: ClusterHealthy}
	filling := ClusterHealth{Status: ClusterHealthy, Vitals: &SiteVitals{Attention: "the disk fills"}}
	down := UnitStatus{Phase: UnitDown, UnitCall: UnitCall{Reason: ReasonSecretMissing}, UnitRollout: UnitRollout{Trouble: "Secret bank is missing"}}.Ailment()
	unsaved := UnitStatus{Phase: UnitRunning, UnitProtection: UnitProtection{BackupFailure: "no room"}}.Ailment()
	for _, c := range []struct {
		health   ClusterHealth
		ailments []string
		want     ClusterTrouble
	}{
		{healthy, nil, ClusterTrouble{}},
		{filling, nil, ClusterTrouble{ClusterWarning, "the disk fills"}},
		{healthy, []string{unsaved}, ClusterTrouble{ClusterWarning, "the backups of 1 deployment fail"}},
		{filling, []string{down, unsaved, down}, ClusterTrouble{ClusterFailing, "2 deployments not working: SecretMissing; the disk fills"}},
		{ClusterHealth{Status: ClusterUnhealthy, Message: "no answer"}, []string{down}, ClusterTrouble{ClusterUnhealthy, "no answer"}},
	} {
		if got := WorstTrouble("a", c.health, c.ailments); got != c.want {
			t.Errorf("with %v: got %+v, want %+v", c.ailments, got, c.want)
		}
	}
}
