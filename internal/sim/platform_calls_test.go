package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/model"
)

func TestCallsFailAsInTheDataGrid(t *testing.T) {
	t.Parallel()
	const good = "oci://registry.example/cart:1"
	for _, c := range []struct {
		module, method, payload string
		after                   time.Duration
		want                    string
	}{
		{good, "add", "null", time.Minute, `OKAY {"simulated":"` + platform.SimulatedNotice},
		{good, "add", "", time.Minute, "SYSTEM_ERROR"},
		{good, "add", "null", 0, "the shard is not open"},
		{good, "none", "null", time.Minute, "WASM module not loaded for fn_id=none"},
		{"file:///cart.wasm", "add", "null", time.Minute, "WASM module not loaded for fn_id=add"},
	} {
		v, clock := startPlatform(t)
		pod := startModule(t, v, clock.advance, c.module)
		clock.advance(c.after)
		result, err := processOf(t, v, pod).Call("shop.Cart", model.Call{Method: c.method, Object: "o", Payload: []byte(c.payload)})
		if got := fmt.Sprintf("%s %s %v", result.Status, result.Payload, err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
		if _, err := v.Gateway().Get("shop.Cart", "o"); (err == nil) != (result.Status == model.CallOkay) {
			t.Errorf("%+v: got %v for the object, which only a call that succeeds leaves", c, err)
		}
	}
}
