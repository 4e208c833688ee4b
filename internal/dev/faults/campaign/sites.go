//go:build linux

package campaign

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/pki"
	"github.com/oprc/oprc-pm/internal/dev/faults/fabric"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	siteCount, httpsPort = 2, 8443
	everywhereKey        = "everywhere"
	// salesKey is the key of a deployment that runs at all sites, and whose object changes the control plane collects.
	salesKey = "sales"
	// siteLimit is how long a site may take to recover from faults. It is long enough for the site's agent to notice a
	// dead tunnel and wait out its longest backoff, and for the leader to then roll out the last change to a
	// deployment.
	siteLimit = 90 * time.Second
)

// site is a simulated platform with an agent, on its own host. The platform listens only on that host's loopback. Each
// site runs a deployment that is named after the site, and keeps its objects in memory. All sites also run the
// deployment everywhereKey, which keeps its objects on a volume. Each site has a test client (the method deploy), and
// only the first site's client updates everywhereKey.
type site struct {
	name  string
	host  *fabric.Host
	agent atomic.Pointer[process]
	// image is the newest image that was deployed, and fault is the error that stopped the site's client. The method
	// deploy writes both, and verify reads them while the clients are paused.
	image string
	fault error
	// calls holds, by deployment key, the number of calls that the deployment's object "counter" at this site had
	// counted when verify last called it.
	calls map[string]int
}

// secureAPI creates one certificate for all servers, and returns the settings that use it.
func (c *cluster) secureAPI() (string, error) {
	var hosts []string
	for _, s := range c.servers {
		hosts = append(hosts, s.host.Addr.String())
	}
	folder := pki.Folder{Path: filepath.Join(c.dir, "pki"), Now: time.Now}
	_, err := folder.Init("faults")
	return fmt.Sprintf("server: {https_addr: '0.0.0.0:%d', tls: {cert_file: %q, key_file: %q}}\n",
			httpsPort, filepath.Join(folder.Path, "all", pki.APICert), filepath.Join(folder.Path, "all", pki.APIKey)),
		errors.Join(err, folder.CreateNode("all", hosts, 24*time.Hour))
}

// addSite joins a site to the control plane, and keeps the site's processes running.
func (c *cluster) addSite(ctx context.Context, i int) (err error) {
	s := &site{name: fmt.Sprint("site-", i), calls: map[string]int{}}
	if s.host, err = c.fabric.Add(s.name); err != nil {
		return err
	}
	var ticket model.JoinTicket
	if err := until(ctx, readyLimit, s.name+" joins", func() error {
		return c.postJSON(ctx, c.servers[0], "/api/v1/clusters/"+s.name+"/agent", `{"namespace":"`+s.name+`","labels":{"kind":"site"}}`, &ticket)
	}); err != nil {
		return err
	}
	var servers []string
	for n := range c.servers {
		servers = append(servers, "https://"+c.servers[(n+i)%len(c.servers)].address(httpsPort))
	}
	path, crm := filepath.Join(c.dir, s.name), fmt.Sprint("127.0.0.1:", simGRPCPort)
	keep := func(started func(*process), args ...string) {
		c.supervise(ctx, func(ctx context.Context) error {
			return keepRunning(ctx, started, s.host, c.program, path+"."+args[0]+".log", []string{"OPRC_TOKEN=" + ticket.Token}, args...)
		})
	}
	keep(func(*process) {}, "crm-sim", "--name", s.name, "--as", "platform", "--second", "20ms", "--listen", fmt.Sprint("127.0.0.1:", simPort),
		"--grpc-listen", crm, "--kubeconfig", path+".kubeconfig", "--log-level", "warn")
	keep(s.agent.Store, "agent", "--cluster", s.name, "--server", strings.Join(servers, ","), "--crm-url", "http://"+crm,
		"--kubeconfig", path+".kubeconfig", "--modules-dir", path, "--ca-file", filepath.Join(c.dir, "pki", pki.AuthorityCertFile(pki.UseAPI)))
	c.sites = append(c.sites, s)
	return nil
}

func (c *cluster) postJSON(ctx context.Context, s *server, path, body string, into any) error {
	a, err := c.send(ctx, s, http.MethodPost, path, "", body)
	if err != nil || !a.ok() {
		return errors.Join(err, fmt.Errorf("%s at %s: status %d: %s", path, s.name, a.status, a.body))
	}
	return json.Unmarshal(a.body, into)
}

// deploy gives the site's class a new image every few seconds.
func (s *site) deploy(ctx context.Context, l *load, id int, random *rand.Rand) {
	d := &deployer{load: l, id: id, random: random}
	l.open.RLock()
	_, s.fault = l.writeWithRetry(ctx, random, http.MethodPut, "/api/v1/packages/counter", s.name, strings.Replace(packageOf("counter", "1"), `"stateless":true`, `"stateless":false`, 1))
	first := s == l.cluster.sites[0]
	if first && s.fault == nil {
		_, s.fault = l.writeWithRetry(ctx, random, http.MethodPut, "/api/v1/packages/till", everywhereKey, persistentPackage("till"))
	}
	if first && s.fault == nil {
		s.fault = deploySales(ctx, l, random)
	}
	l.open.RUnlock()
	for ctx.Err() == nil && s.fault == nil {
		l.open.RLock()
		s.image = fmt.Sprint("example.com/f:", d.sent)
		d.do(ctx, http.MethodPost, "", fmt.Sprintf(`{"key":%[1]q,"package_name":"counter","class_key":"A","target_envs":[%[1]q],`+
			`"functions":[{"function_key":"A.f","provision_config":{"container_image":%[2]q}}]}`, s.name, s.image), 0)
		if first {
			d.do(ctx, http.MethodPost, "", fmt.Sprintf(`{"key":%q,"package_name":"till","class_key":"A","placement":{"everywhere":true,"selector":{"kind":"site"}},`+
				`"functions":[{"function_key":"A.f","provision_config":{"container_image":%q}}]}`, everywhereKey, s.image), 0)
		}
		// Call the counter object of salesKey, so that it changes during the faults. The result is ignored, because
		// verify later makes a call of its own and reads the count from that.
		_ = l.cluster.postJSON(ctx, l.cluster.servers[random.IntN(len(l.cluster.servers))], s.counterPath(salesKey), "", new(any))
		s.fault = errors.Join(d.faults...)
		l.open.RUnlock()
		wait.For(ctx, time.Duration(500+random.IntN(3000))*time.Millisecond)
	}
}

func deploySales(ctx context.Context, l *load, random *rand.Rand) error {
	_, err := l.writeWithRetry(ctx, random, http.MethodPut, "/api/v1/packages/"+salesKey, salesKey, persistentPackage(salesKey))
	if err == nil {
		_, err = l.writeWithRetry(ctx, random, http.MethodPost, "/api/v1/deployments", salesKey+"-deployment", fmt.Sprintf(
			`{"key":%[1]q,"package_name":%[1]q,"class_key":"A","placement":{"everywhere":true,"selector":{"kind":"site"}},"backup":{"interval":"24h","changes":true},`+
				`"functions":[{"function_key":"A.f","provision_config":{"container_image":"example.com/f:1"}}]}`, salesKey))
	}
	return err
}

func (s *site) counterPath(key string) string {
	return "/api/v1/deployments/" + key + "/invoke/f?object=counter&cluster=" + s.name
}

// persistentPackage is packageOf with objects on a volume.
func persistentPackage(name string) string {
	return strings.NewReplacer(`"stateless":true`, `"stateless":false`, `"key":"A",`, `"key":"A","state_spec":{"persistent":true},`).Replace(packageOf(name, "1"))
}

// verify checks that calls through every server reach the newest image, and that the counter objects have lost no
// counts.
func (s *site) verify(ctx context.Context, c *cluster) error {
	if s.fault != nil {
		return s.fault
	}
	counted := s.calls[salesKey]
	return errors.Join(s.verifyClass(ctx, c, s.name, s.image), s.verifyClass(ctx, c, everywhereKey, c.sites[0].image),
		s.verifyClass(ctx, c, salesKey, "example.com/f:1"), s.verifyChanges(ctx, c, counted))
}

var countedCalls = regexp.MustCompile(`"calls":(\d+)`)

// verifyChanges checks that the object changes that the control plane has collected from the site are up to date. In
// them, the counter object of salesKey must have reached counted, which is its count from before the last faults.
func (s *site) verifyChanges(ctx context.Context, c *cluster, counted int) error {
	if counted == 0 {
		return nil
	}
	return until(ctx, siteLimit, "the changes of "+s.name+" are collected", func() error {
		a, err := c.send(ctx, c.servers[0], http.MethodPost, "/api/v1/deployments/"+salesKey+"/backups/latest/export?cluster="+s.name, "", "")
		if match := countedCalls.FindSubmatch(a.body); match != nil {
			if got, _ := strconv.Atoi(string(match[1])); got >= counted {
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("status %d: %s; want at least %d calls", a.status, a.body, counted))
	})
}

func (s *site) verifyClass(ctx context.Context, c *cluster, key, image string) (err error) {
	for _, server := range c.servers {
		if err != nil {
			break
		}
		var lost error
		err = until(ctx, siteLimit, s.name+" runs the newest image of "+key, func() error {
			var answer struct {
				Image string `json:"image"`
				Calls int    `json:"calls"`
			}
			if err := c.postJSON(ctx, server, s.counterPath(key), "", &answer); err != nil {
				return err
			}
			if answer.Calls <= s.calls[key] {
				lost = fmt.Errorf("the object of %s at %s counts %d calls, after %d", key, s.name, answer.Calls, s.calls[key])
			}
			if s.calls[key] = answer.Calls; answer.Image != image {
				return fmt.Errorf("%s answers, want %s", answer.Image, image)
			}
			return nil
		})
		err = errors.Join(err, lost)
	}
	return err
}

var siteKinds = []kind{
	{"agent-kill", "a site's agent is killed", atSite(func(_ *round, s *site, on bool) {
		if on {
			s.signal(syscall.SIGKILL)
		}
	})},
	{"agent-hang", "a site's agent hangs", atSite(func(_ *round, s *site, on bool) {
		s.signal(map[bool]syscall.Signal{true: syscall.SIGSTOP, false: syscall.SIGCONT}[on])
	})},
	{"uplink-cut", "a site's uplink drops everything", uplink(cut)},
	{"uplink-bad", "a site's uplink is slow, and loses packets", uplink(fabric.Link{Delay: 150 * time.Millisecond, Loss: 0.1})},
}

func (s *site) signal(sig syscall.Signal) {
	if p := s.agent.Load(); p != nil {
		p.signal(sig)
	}
}

// atSite returns a fault that calls set for a random site: with true when the fault starts, and with false when it
// ends.
func atSite(set func(r *round, s *site, on bool)) func(context.Context, *round) (func() error, error) {
	return func(_ context.Context, r *round) (func() error, error) {
		if len(r.sites) == 0 {
			return nil, nil
		}
		s := r.sites[r.random.IntN(len(r.sites))]
		set(r, s, true)
		return func() error { set(r, s, false); return nil }, nil
	}
}

func uplink(faulty fabric.Link) func(context.Context, *round) (func() error, error) {
	return atSite(func(r *round, s *site, on bool) {
		var link fabric.Link
		if on {
			link = faulty
		}
		for _, server := range r.servers {
			r.fabric.SetLink(s.host, server.host, link)
			r.fabric.SetLink(server.host, s.host, link)
		}
	})
}
