package bench

import (
	"bytes"
	"strings"
	"testing"
)

func TestGoalTable(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	if err := pageReport().WriteTable(&out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"Promises: 3 met, 1 missed, 1 not measured\n", "2.00 ×", "1.50–9.00", "MISSED", "put: 256 clients: bounded by <this>\n",
		"NOT MEASURED", "step watch did not work: went <wrong>\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("got\n%s\nwithout %q", out.String(), want)
		}
	}
}
