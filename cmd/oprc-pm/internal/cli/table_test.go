package cli

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/testtext"
)

func TestHumanDuration(t *testing.T) {
	t.Parallel()
	for d, want := range map[time.Duration]string{
		-time.Second: "0s", 0: "0s", 119 * time.Second: "119s", 2 * time.Minute: "2m", 125 * time.Second: "2m5s",
		10*time.Minute + 59*time.Second: "10m", 119 * time.Minute: "119m", 2 * time.Hour: "2h", 200 * time.Minute: "3h20m",
		47 * time.Hour: "47h", 50 * time.Hour: "2d", 729 * 24 * time.Hour: "729d", 730 * 24 * time.Hour: "2y",
	} {
		if got := HumanDuration(d); got != want {
			t.Errorf("humanDuration(%v): got %q, want %q", d, got, want)
		}
	}
}

func TestTable(t *testing.T) {
	t.Parallel()
	var got strings.Builder
	Table{Header: []string{"A", "LONG", "C"}, Rows: [][]string{{"ü", Cell("a\x1b[31m\nb"), Cell("")}, {Cell(""), "1", "2"}}}.Write(&got)
	testtext.Equal(t, got.String(), "A   LONG       C\nü   a [31m b   -\n-   1          2\n")
}

func TestTablesAlignWithWideText(t *testing.T) {
	t.Parallel()
	var got strings.Builder
	rows := [][]string{{"東京", "1"}, {"e\u0301", "2"}, {"👩‍👩‍👧", "3"}, {"🇩🇪x", "4"}, {"abcd", "5"}}
	Table{Header: []string{"NAME", "N"}, Rows: rows}.Write(&got)
	testtext.Equal(t, got.String(), "NAME   N\n東京   1\ne\u0301      2\n👩‍👩‍👧     3\n🇩🇪x    4\nabcd   5\n")
}

// TestTextOfOthersIsHarmless covers text that could move the cursor, clear the screen, or reverse
// the text direction.
func TestTextOfOthersIsHarmless(t *testing.T) {
	t.Parallel()
	const bad = "a\x1b[2J\u009b31m\u202eb\u2028c\x00d\u2066e\x7f\rf"
	for name, text := range map[string]string{"cell": Cell(bad), "message": Message(bad)} {
		if strings.ContainsFunc(text, IsControl) || !strings.Contains(text, "b") {
			t.Errorf("%s: got %q", name, text)
		}
	}
	if got := Cell("a\x9bb"); strings.Contains(got, "\x9b") {
		t.Errorf("a byte that some terminals take for a command stays: %q", got)
	}
	text, err := IndentedJSON(map[string]string{"k": bad}, "")
	if err != nil || strings.ContainsFunc(strings.ReplaceAll(string(text), "\n", ""), IsControl) {
		t.Errorf("JSON: got %q, %v", text, err)
	}
	var back map[string]string
	if err := json.Unmarshal(text, &back); err != nil || back["k"] != bad {
		t.Errorf("JSON does not hold the same text: %q, %v", back["k"], err)
	}
}

func TestShorten(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{"": "", "äöü": "äöü", "äöüß": "äö…"} {
		if got := Shorten(text, 3); got != want {
			t.Errorf("shorten(%q): got %q, want %q", text, got, want)
		}
	}
}
