package guarded

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/resumable"
	"github.com/oprc/oprc-pm/model"
)

const plenty = 1 << 30

func TestOnlyDifferencesCross(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fill("a0", 2500, 100)
		w.fill("b0", 3, 100_000)
		base := w.wantExact("at first", 620_000)
		if got := w.export(base); got.text != base || got.down+got.up > 2000 {
			w.Errorf("without a change: %d bytes down, and %d up", got.down, got.up)
		}
		for _, n := range []int{0, 999, 1000, 2499} { // the ends of ranges
			w.put("a0", idOf(n), 0)
			w.put("a0", idOf(n)+"x", 100)
			w.put("a0", idOf(n+7), 100)
		}
		w.put("a1", "new", 100)
		w.put("b0", "a", 100)
		next := w.wantExact("after scattered changes", 3000, base)
		w.fill("a0", 2500, 100)
		half := w.whole()[:250_000] // it ends within a line
		w.wantExact("after half of an attempt", 150_000, half, next)
	})
}

// Fault: The base has a flipped bit, is cut off, is out of order, or is no export.
// Expected: That only costs bytes.
func TestNoBaseGivesAWrongExport(t *testing.T) {
	inWorld(t, func(w *world) {
		for _, s := range shards {
			w.fill(s.Folder, 2, 3)
		}
		base := w.whole()
		for at := 50; at < len(base); at += 3 {
			flipped := []byte(base)
			flipped[at] ^= 1 << (at % 8)
			w.wantExact(fmt.Sprint("with a flip in byte ", at), plenty, string(flipped), base[:at])
		}
		lines := slices.Collect(strings.Lines(base))
		slices.Reverse(lines)
		for _, other := range []string{"", base[:100], strings.Join(lines, ""), strings.Repeat("x", 200_000), base + base} {
			w.wantExact("with a foreign base", plenty, other)
		}
	})
}

// Fault: The files say something else than the data grid.
// Expected: The export fails, unless a write explains it.
func TestFilesAreComparedWithTheDataGrid(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fill("a0", 10, 10)
		base, id, files := w.whole(), idOf(5), w.files["a0"]
		stored := files[id]
		stored.Entries = nil
		for name, spoil := range map[string]func(){"differs": func() { files[id] = stored }, "is missing": func() { delete(files, id) }} {
			if spoil(); !errors.Is(w.export(base).err, ErrUnreadable) {
				w.Errorf("an object %s, and the export does not blame the files", name)
			}
		}
		stored.IsContentUncertain = true
		files[id] = stored
		w.wantExact("in the middle of a write", plenty)
		stored.Exists, stored.IsExistenceUncertain = false, true
		files[id] = stored
		w.wantExact("after a deletion that failed on a full disk", plenty)

		w.fill("a0", 10, 10)
		w.onLine = func(count int) { w.put("a0", idOf(count), count%2) }
		w.wantExact("with later writes and deletions", plenty)
	})
}

// Fault: An object that can't be exported appears in a range that is otherwise unchanged.
// Expected: The export fails, and names it.
func TestUnreadableObjectsAreNamed(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fill("a0", 3, 10)
		base := w.whole()
		w.files["a0"]["huge"] = Stored{Object: model.Object{ID: "huge"}, Exists: true, IsTooLarge: true}
		if got := fmt.Sprint(w.export(base).err); !strings.Contains(got, `"huge"`) {
			w.Errorf("got %s", got)
		}
	})
}

// Fault: A module has written an id with escapes, is just writing to a deleted id, and uses ids that no line can have.
// Expected: The marked lines cross the link once. The other ids are named.
func TestMarkedLines(t *testing.T) {
	inWorld(t, func(w *world) {
		w.put("b0", `"A\`+strings.Repeat("\x01", model.MaxExactIDBytes-3), 10_000)
		reused := Stored{Object: model.Object{ID: "cart", Entries: map[string]model.ObjectValue{"n": {Data: []byte("1")}}}, EntryCount: 1, IsContentUncertain: true}
		w.files["a0"]["cart"], w.files["b0"]["cart"] = reused, reused
		first := w.export()
		if !strings.HasSuffix(first.text, `"exact_id":true}`+"\n"+`{"id":"cart","collection":"b","entries":{"n":1},"hidden":true}`+"\n"+`{"count":3}`+"\n") {
			w.Errorf("got %v, and %s", first.err, first.text)
		}
		if next := w.export(first.text); next.err != nil || next.text != first.text || next.up > 1000 {
			w.Errorf("without a change: got %v, and the guard sent %d bytes", next.err, next.up)
		}
		for _, id := range []string{"", strings.Repeat("x", model.MaxExactIDBytes+1)} {
			w.files["b0"][id] = Stored{Object: model.Object{ID: id}, Exists: true, EntryCount: 1}
		}
		w.files["b0"]["before-zero"] = Stored{Object: model.Object{ID: "before-zero"}, HasZeroByteExtension: true}
		last := w.export(first.text)
		if left, is := errors.AsType[*objects.UnreadableObjectsError](last.err); !is || left.Count != 3 || last.text != first.text {
			w.Errorf("got %v", last.err)
		}
	})
}

// Fault: The uplink is cut during an export: for two minutes, while the disk lacks room, and for good.
// Expected: The first one goes on with its snapshot. The others fail, and the guard drops their sessions.
func TestOutages(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fill("a0", 30, 100_000)
		outage := 2 * time.Minute
		w.onLine = func(count int) {
			if count == 3 {
				w.cut()
				w.put("a0", idOf(29), 100_000)
				time.AfterFunc(outage, func() { w.isOffline.Store(false) })
			}
		}
		w.wantExact("with a short outage", 3_100_000)
		for _, outage = range []time.Duration{2 * time.Minute, time.Hour} {
			w.isShort.Store(outage < time.Hour)
			began, err := time.Now(), w.export().err
			if model.CodeOf(err) != model.CodeClusterUnavailable || time.Since(began) > disconnectTimeout+time.Minute {
				w.Errorf("with an outage of %v: got %v after %v", outage, err, time.Since(began))
			}
			if <-time.After(5 * time.Second); w.server.IdleTime() == 0 {
				w.Errorf("with an outage of %v: the guard keeps a session", outage)
			}
		}
	})
}

// Fault: A site answers with something that no guard sends, and with a checksum that fits.
// Expected: The node refuses it.
func TestASiteMayLie(t *testing.T) {
	inWorld(t, func(w *world) {
		const good = `{"id":"b","entries":{}}` + "\n"
		for want, messages := range map[string][]string{
			"<nil>":                     {"L" + good},
			"is no object":              {`L{"id":"b","entries":{"v":}}` + "\n"},
			"a line that is no":         {"L" + strings.Replace(good, "{}", "{\n}", 1)},
			"of another shard":          {`L{"id":"b","entries":{},"partition":7}` + "\n"},
			"out of order":              {"L" + good, "L" + good},
			"the last backup lacks":     {`K{"first":0,"count":1}`},
			"the guard's checksum":      {"L" + good, "Sother"},
			"more than 1000 objects":    slices.Repeat([]string{"M{}"}, 1001),
			"a message of kind":         {"Q"},
			"a message of 1048577":      {"M" + strings.Repeat(" ", maxMessage+1)},
			"cluster_failed: one  line": {`F{"code":"unauthenticated","message":"one\n\u001bline"}`},
		} {
			w.serve = func(conn io.ReadWriteCloser) {
				stream, sum := resumable.New(), sha256.New()
				_, _ = io.ReadFull(conn, make([]byte, sessionIDBytes))
				go stream.RunOver(conn)
				liar := newWire(stream, stream)
				for range shards {
					_ = liar.send(kindDiffers, nil)
					for sum.Reset(); len(messages) > 0; messages = messages[1:] {
						sum.Write([]byte(messages[0][1:]))
						_ = liar.send(messages[0][0], []byte(messages[0][1:]))
					}
					_ = cmp.Or(liar.send(kindSum, sum.Sum(nil)), liar.sendJSONAndFlush(kindAnswer, nil))
				}
			}
			if err := w.export().err; !strings.Contains(fmt.Sprintf("%s: %v", model.CodeOf(err), err), want) {
				w.Errorf("got %v, want %s", err, want)
			}
		}
	})
}

// TestHashedFormsAreFrozen pins what a node and a guard of different releases must compute alike.
func TestHashedFormsAreFrozen(t *testing.T) {
	t.Parallel()
	const line = `{"id":"o","collection":"c","partition":1,"entries":{"a":[1,"<é>"],"b":2},"text":{"t":"x <é>\n"},"base64":{"z":"AAE="},"crdt_maps":{"m":"e30="},` +
		`"triggers":{"func_trigger":{"f":{"on_error":[{"cls_id":"c","object_id":"o","fn_id":"g","req_options":{"k":"v"}}]}},"data_trigger":{"a":{"on_create":[{"cls_id":"c","partition_id":2,"fn_id":"g"}]}}}}`
	var o model.Object
	if err := o.UnmarshalJSON([]byte(line)); err != nil || string(o.AppendJSON(nil)) != line {
		t.Errorf("got the line %s, %v", o.AppendJSON(nil), err)
	}
	var digest objects.Digest
	digest.Add(o)
	short, _ := shortHash("salt", writing([]byte(line)))
	plain, salted := sha256.Sum256([]byte(line)), sha256.Sum256([]byte("salt"+line))
	if got := fmt.Sprintf("%016x", digest.Sum); strings.ReplaceAll(got, " ", "") != fmt.Sprintf("[%x]", plain) || short != [6]byte(salted[:]) {
		t.Errorf("got the digest %s and the short hash %x", got, short)
	}
}
