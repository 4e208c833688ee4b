package devshops

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// serveControl serves the routes that PrintHints names, until life ends.
func (c *Chain) serveControl(life context.Context) error {
	mux := http.NewServeMux()
	for _, s := range c.shops {
		route := func(method, part string, act func(), effect string) {
			mux.HandleFunc(method+" /"+s.name+"/"+part, func(w http.ResponseWriter, _ *http.Request) {
				act()
				_, _ = fmt.Fprintln(w, s.name, effect) // the caller may have left
			})
		}
		route(http.MethodDelete, "uplink", s.uplink.cut, "has no uplink; the control plane notices that within seconds")
		route(http.MethodPut, "uplink", s.uplink.restore, "has its uplink again")
		route(http.MethodDelete, "disk", s.cluster.ReplaceDisk, "has lost its objects, and starts with an empty disk")
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, fmt.Sprintf("use DELETE or PUT /shop-N/uplink, or DELETE /shop-N/disk, with N from 1 to %d", c.cfg.Count), http.StatusNotFound)
	})
	l, err := listenAt(life, c.cfg.ControlAddr)
	if err != nil {
		return fmt.Errorf("open the port of the shops: %w", err)
	}
	c.controlURL = "http://" + l.Addr().String()
	server := &http.Server{Handler: mux, ReadHeaderTimeout: time.Minute}
	c.run(c.controlURL, func() error {
		defer context.AfterFunc(life, func() { _ = server.Close() })()
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	})
	return nil
}

// PrintHints prints how to break and repair a shop, if there is one. serverFlag ends each command of the program.
func (c *Chain) PrintHints(program, serverFlag string) {
	if len(c.shops) == 0 {
		return
	}
	c.env.Printf(`
To cut a site's uplink, and to restore it:
  curl -X DELETE %[1]s/%[2]s/uplink
  curl -X PUT %[1]s/%[2]s/uplink
To take its disk away, and to bring its objects back:
  curl -X DELETE %[1]s/%[2]s/disk; sleep 20
  %[3]s objects restore till --cluster %[2]s --from-backup lost%[4]s
`, c.controlURL, c.shops[len(c.shops)-1].name, program, serverFlag)
}
