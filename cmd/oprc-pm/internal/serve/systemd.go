package serve

import (
	"log/slog"

	"github.com/coreos/go-systemd/v22/daemon"
)

// tellManager reports the node's state to systemd, if systemd started it with Type=notify.
func tellManager(logger *slog.Logger, state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		logger.Warn("the service manager was not notified", "state", state, "err", err)
	}
}
