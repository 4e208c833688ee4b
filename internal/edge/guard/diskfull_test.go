package guard

import (
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/model"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, path, content string) string {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func configFor(dir string, sync model.VolumeSync) Config {
	return Config{Dir: dir, Sync: sync, Logger: slog.New(slog.DiscardHandler), Probe: func(context.Context) {}}
}

// TestWhenADataGridRestarts plays stories. The guard looks after the words full, room and later.
func TestWhenADataGridRestarts(t *testing.T) {
	t.Parallel()
	const thrice = "full room full room full room "
	for story, want := range map[string]struct {
		kills int
		state model.Fullness
	}{
		"room write later":                      {0, ""},
		"full later":                            {0, model.FullNow},
		"full write room later":                 {1, ""},
		"full stall room":                       {1, ""},
		"full stall write room later":           {0, model.FullEarlier},
		"full stall write room full room":       {0, model.FullEarlier},
		"full stall write room crash room":      {0, ""},
		"full crash room":                       {0, ""},
		"full new-guard write full room":        {0, model.FullEarlier},
		"full new-guard full write room":        {1, ""},
		"full new-guard room":                   {1, ""},
		"full new-guard write room":             {0, model.FullEarlier},
		"full stall write room new-guard later": {0, model.FullEarlier},
		"other-user full room":                  {0, model.FullEarlier},
		thrice + "full room":                    {3, model.FullEarlier},
		thrice + "full room later":              {4, ""},
		thrice + "full room write later":        {3, model.FullEarlier},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir, grid, kills, isFull, mayKill := t.TempDir(), process{PID: 7}, 0, false, true
			journal := write(t, dir+"/odgm/1/0.jnl", "")
			start := func() *spaceWatch {
				w := &spaceWatch{
					Config: configFor(dir, model.SyncAlways), memory: dir + "/memory", find: func() process { return grid },
					isLow: func() bool { return isFull }, isFull: func(process) bool { return isFull },
					kill: func(process) error {
						if !mayKill {
							return syscall.EPERM
						}
						kills, grid.Started = kills+1, grid.Started+1
						return nil
					},
				}
				w.recall()
				return w
			}
			w, state := start(), model.Fullness("")
			for word := range strings.FieldsSeq(story) {
				switch <-time.After(spaceInterval); word {
				case "full", "room":
					isFull = word == "full"
					state = w.check()
				case "later":
					<-time.After(backoffPeriod)
					state = w.check()
				case "stall":
					<-time.After(restartWindow)
				case "write":
					write(t, journal, strings.Repeat("sale", 4096))
				case "crash":
					grid.Started++
				case "new-guard":
					w = start()
				case "other-user":
					mayKill = false
				}
			}
			if kills != want.kills || state != want.state {
				t.Errorf("%s: got %d restarts and %q, want %+v", story, kills, state, want)
			}
		})
	}
}

func TestTheDataGridIsFoundAmongThePodsProcesses(t *testing.T) {
	t.Parallel()
	proc := t.TempDir()
	for pid, p := range map[string]struct{ name, parent, started, mount string }{
		"1":       {"pause", "0", "1", "/data"},
		"9000002": {"mesh proxy", "0", "2", "/database"},
		"9000003": {"child", "9000002", "3", "/data"},
		"9000004": {"sh", "0", "90", "/data"},
		"9000005": {"a) S 1 (b", "0", "50", "/data"},
	} {
		write(t, proc+"/"+pid+"/stat", pid+" ("+p.name+") S "+p.parent+strings.Repeat(" 4", 17)+" "+p.started+" 8 8\n")
		write(t, proc+"/"+pid+"/mounts", "/dev/sda "+p.mount+" ext4 rw 0 0\n")
	}
	if got, want := findGrid(proc, "/data"), (process{PID: 9000005, User: os.Getuid(), Started: 50}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestTheWaitForTheRouterEnds(t *testing.T) {
	t.Parallel()
	for peers, want := range map[string]time.Duration{
		"": 0, "quic/router:1": 0, "tcp/gone:1, tcp/router:1#iface=eth0": 30 * time.Second, "tcp/gone:1": routerTimeout,
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := awaitRouter(t.Context(), peers, func(_ context.Context, _, addr string) (net.Conn, error) {
				if addr != "router:1" || time.Since(began) < 30*time.Second {
					return nil, syscall.ECONNREFUSED
				}
				conn, _ := net.Pipe()
				return conn, nil
			})
			if got := time.Since(began); got != want || (err != nil) != (want == routerTimeout) {
				t.Errorf("%q: got %v after %v, want %v", peers, err, got, want)
			}
		})
	}
}
