package sitetext

import (
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Window returns a cluster's window, and when it next opens or closes. It returns "" if the cluster has none.
func Window(c model.ClusterInfo, now time.Time) string {
	text := c.Window
	w := model.WindowOf(text)
	switch span := w.Span(now); {
	case w == nil:
		return ""
	case span == nil && c.PreviousWindow != "":
		return "never (frozen), previous: " + c.PreviousWindow
	case span == nil:
		return "never (frozen)"
	case !span.Opens.IsZero():
		return text + " (opens " + model.WindowTime(span.Opens) + ")"
	case !span.Closes.IsZero():
		return text + " (open until " + model.WindowTime(span.Closes) + ")"
	}
	return text + " (open)"
}
