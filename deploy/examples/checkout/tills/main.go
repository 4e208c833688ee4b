// Command tills sells at a shop's checkout through the platform's gateway, and then audits the books. It exits with 0
// only if each acknowledged sale counts exactly once.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"
	"sync"
	"time"
)

func main() {
	out := log.New(os.Stderr, "", 0)
	tills, sales := flag.Uint("tills", 3, "the number of tills that sell at once"), flag.Uint("sales", 50, "the number of sales at each till")
	flag.Usage = func() {
		out.Print("usage: tills [-tills N] [-sales N] GATEWAY, such as http://127.0.0.1:8081")
		flag.PrintDefaults()
	}
	flag.Parse()
	gateway, err := url.Parse(flag.Arg(0))
	if err != nil || gateway.Host == "" || flag.NArg() != 1 || *tills < 1 || *tills > 999 {
		flag.Usage()
		os.Exit(2)
	}
	failures := make([]error, *tills)
	var selling sync.WaitGroup
	for i := range failures {
		t := till{client: &http.Client{Timeout: callTimeout, Transport: &http.Transport{}}, out: out, gateway: gateway, name: fmt.Sprint("till-", i+1), day: time.Now().Format(dayLayout)}
		selling.Go(func() {
			if err := t.work(context.Background(), int(*sales)); err != nil {
				failures[i] = fmt.Errorf("%s: %w", t.name, err)
			}
		})
	}
	selling.Wait()
	if err := errors.Join(failures...); err != nil {
		out.Fatal(err)
	}
	out.Printf("the books are exact: %d sales", *tills**sales)
}
