package kube

import "testing"

// The first cause is what fjall 3.1.1 says after a power cut has emptied its list of tables. A restart mends the others.
func TestWhichFailuresOfAShardAreDamage(t *testing.T) {
	t.Parallel()
	for cause, want := range map[string]bool{
		`Storage(Io(Os { code: 22, kind: InvalidInput, message: "Invalid argument" }))`:       true,
		`Storage(Io(Os { code: 28, kind: StorageFull, message: "No space left on device" }))`: false,
		`Locked`: false,
	} {
		line := "ERROR Failed to sync shard ShardMetadata { id: 1 }: Failed to open Fjall database: FjallError: " + cause
		if got := damage.MatchString(shardFailure(line)); got != want {
			t.Errorf("%s: got %v, want %v", cause, got, want)
		}
	}
}
