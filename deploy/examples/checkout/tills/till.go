package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// A till waits so long for one answer, between two attempts, and for a shop that is down.
const callTimeout, pause, patience = 15 * time.Second, 500 * time.Millisecond, 15 * time.Minute

// nextCustomer is the time between two sales. A data grid whose only thread never rests takes no new prices.
const nextCustomer = 250 * time.Millisecond

const dayLayout = "20060102"

// skus are those of deploy/examples/prices.csv.
var skus = []string{"coffee", "bread", "milk"}

type receipt struct {
	ID    string `json:"id"`
	At    string `json:"at"`
	Cents int    `json:"cents"`
}

type takings struct {
	Sales int `json:"sales"`
	Cents int `json:"cents"`
}

// till sends one sale at a time. No other program may use its name meanwhile.
type till struct {
	client    *http.Client
	out       *log.Logger
	gateway   *url.URL
	name, day string
}

// work makes so many sales, and compares the shop's books with its own.
func (t till) work(ctx context.Context, sales int) error {
	var own takings
	if err := t.call(ctx, t.name, "takings", t.day, "sales", &own); err != nil {
		return err
	}
	var receipts []receipt
	var longest time.Duration
	for number := range sales {
		began := time.Now()
		items := []map[string]any{{"sku": skus[number%len(skus)], "count": 1 + number%4}}
		sale := map[string]any{"id": strings.ToLower(rand.Text()[:16]), "at": began.Format("2006-01-02T15:04:05"), "items": items}
		var r receipt
		if err := t.call(ctx, t.name, "sell", sale, "cents", &r); err != nil {
			return err
		}
		if began.Format(dayLayout) == t.day { // the audit is about one day
			own = takings{Sales: own.Sales + 1, Cents: own.Cents + r.Cents}
		}
		receipts, longest = append(receipts, r), max(longest, time.Since(began))
		<-time.After(nextCustomer)
	}
	t.out.Printf("%s has made %d sales; the longest took %v", t.name, sales, longest.Round(time.Millisecond))
	return t.audit(ctx, own, receipts)
}

func (t till) audit(ctx context.Context, own takings, receipts []receipt) error {
	var booked takings
	if err := t.call(ctx, t.name, "takings", t.day, "sales", &booked); err != nil {
		return err
	}
	if booked != own {
		return fmt.Errorf("the shop has booked %+v, and the till %+v", booked, own)
	}
	for _, r := range receipts {
		var stored struct {
			Receipt receipt `json:"receipt"`
		}
		if err := t.call(ctx, r.ID, "receipt", nil, "receipt", &stored); err != nil {
			return err
		}
		if stored.Receipt != r {
			return fmt.Errorf("the receipt %s is lost or changed", r.ID)
		}
	}
	return nil
}

// call repeats a call until its answer has the member proof. The status says nothing, because the gateway also
// answers failures with 200.
func (t till) call(ctx context.Context, object, method string, data any, proof string, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for told := ""; ; {
		body, err := t.post(ctx, t.gateway.JoinPath("api/class/retail.Checkout/0/objects", object, "invokes", method), data)
		var members map[string]json.RawMessage
		if err == nil && json.Unmarshal(body, &members) == nil && members[proof] != nil {
			return json.Unmarshal(body, answer)
		}
		if err == nil {
			err = fmt.Errorf("the answer is %.200q", body)
		}
		t.client.CloseIdleConnections() // after a power cut, the connection may lead to another pod
		if told != err.Error() {
			told = err.Error()
			t.out.Printf("%s repeats %s: %s", t.name, method, told)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return fmt.Errorf("%s has failed for %v: %w", method, patience, err)
		}
	}
}

func (t till) post(ctx context.Context, to *url.URL, data any) ([]byte, error) {
	payload, _ := json.Marshal(data) // it has only texts and numbers
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, to.String(), bytes.NewReader(payload))
	if err != nil {
		return nil, err
	}
	response, err := t.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}
