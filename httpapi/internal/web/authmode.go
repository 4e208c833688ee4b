package web

import "github.com/oprc/oprc-pm/internal/config"

// localKey marks a request that auth.mode auto admits because it comes from this machine.
type localKey struct{}

// AdmitAsLocal marks a request as coming from this machine. If auth.mode is auto, the request is then handled as if the
// mode were off.
func AdmitAsLocal(rq Request) { rq.Ctx.SetUserValue(localKey{}, true) }

// AuthMode returns the mode that applies to the request: off, observe or enforce. Handlers must use
// it rather than Config.Auth, because auto means off for some requests and enforce for the others.
func AuthMode(rq Request) config.AuthMode {
	switch mode := rq.Node.Config.Auth; {
	case mode != config.AuthAuto:
		return mode
	case rq.Ctx.UserValue(localKey{}) != nil:
		return config.AuthOff
	default:
		return config.AuthEnforce
	}
}
