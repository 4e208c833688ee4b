package diagnosis

import (
	"strings"
	"testing"
)

// What the system tells of the machine's memory is there, as it tells it.
func TestMachine(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	if err := WriteMachineInfo(t.Context(), &out); err != nil || !strings.Contains(out.String(), "\n== /proc/meminfo\nMemTotal:") {
		t.Errorf("%v, it says\n%s", err, out.String())
	}
}
