package kube

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

var podLogs = resource{Version: "v1", Resource: "pods/log"}

// A line is truncated at maxLineBytes, and only the newest maxLogBytes of each pod are kept.
const maxLineBytes, maxLogBytes = 8 << 10, 512 << 10

// LogSource is a container with a log.
type LogSource struct {
	Pod, Container string
	// Unhealthy means that the pod is not ready, or that one of its containers has restarted.
	Unhealthy bool
}

// LogSources returns the containers of a unit's functions, or of its data grid.
func (n *Namespace) LogSources(ctx context.Context, id string, dataGrid bool) ([]LogSource, error) {
	u, err := n.unit(ctx, id)
	if err != nil {
		return nil, err
	}
	selectors := []string{ownerLabel + "=" + u.runtime.Metadata.Name}
	for i := range u.services {
		selectors = append(selectors, "serving.knative.dev/service="+u.services[i].Metadata.Name)
	}
	var all []pod
	for _, selector := range selectors {
		live, err := selected[pod](ctx, n, pods, selector)
		if err != nil {
			return nil, err
		}
		ended, err := n.pageOfPods(ctx, selector, endedPods) // the log of such a pod may say why it ended
		if err != nil {
			return nil, err
		}
		all = slices.Concat(all, live, ended)
	}
	var sources []LogSource
	for i := range all {
		p := &all[i]
		if isGrid := p.Metadata.Labels["app"] == gridName(u.base); isGrid != dataGrid || len(p.Spec.Containers) == 0 {
			continue
		}
		container := cmp.Or(p.Spec.function().Name, p.Spec.Containers[0].Name)
		if dataGrid {
			container = gridContainer
		}
		restarted := slices.ContainsFunc(p.Status.ContainerStatuses, func(c containerStatus) bool { return c.RestartCount > 0 })
		sources = append(sources, LogSource{Pod: p.Metadata.Name, Container: container, Unhealthy: restarted || !p.ready()})
	}
	slices.SortFunc(sources, func(a, b LogSource) int { return cmp.Compare(a.Pod, b.Pod) })
	return slices.CompactFunc(sources, func(a, b LogSource) bool { return a.Pod == b.Pod }), nil
}

// LogRequest selects the newest Tail lines of a container that are later than After.
type LogRequest struct {
	LogSource
	Previous bool
	Tail     int
	After    time.Time
}

// Log returns the log lines of a container that r selects. cut reports that older lines were dropped because of the
// size limit.
func (n *Namespace) Log(ctx context.Context, r LogRequest) (lines []model.LogLine, cut bool, err error) {
	request := n.raw.Get().AbsPath("/api/v1/namespaces", n.name, "pods", r.Pod, "log").Param("container", r.Container).
		Param("timestamps", "true").Param("previous", strconv.FormatBool(r.Previous)).Param("tailLines", strconv.Itoa(r.Tail))
	if !r.After.IsZero() {
		request.Param("sinceTime", r.After.UTC().Format(time.RFC3339)) // the API accepts only whole seconds
	}
	body, err := request.Stream(ctx)
	if err == nil {
		defer body.Close()
		lines, cut, err = readLog(body, r)
	}
	return lines, cut, n.failed("get", podLogs, err)
}

// colours matches the color codes that the platform's programs write even without a terminal.
var colours = regexp.MustCompile("\x1b\\[[0-9;]*m")

func readLog(body io.Reader, r LogRequest) (lines []model.LogLine, cut bool, err error) {
	reader, size := bufio.NewReaderSize(body, maxLineBytes), 0
	for {
		start, long, err := reader.ReadLine()
		if errors.Is(err, io.EOF) {
			return lines, cut, nil
		}
		line := string(start)
		if long {
			line += "…"
		}
		for long && err == nil {
			_, long, err = reader.ReadLine()
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, false, err
		}
		stamp, text, _ := strings.Cut(line, " ")
		at, err := time.Parse(time.RFC3339Nano, stamp)
		if err != nil || !at.After(r.After) {
			continue // a line without a time is the kubelet's note about a removed container
		}
		text = strings.ToValidUTF8(colours.ReplaceAllString(text, ""), "\uFFFD")
		lines = append(lines, model.LogLine{Time: at.UTC(), Pod: r.Pod, Text: text})
		for size += len(text); size > maxLogBytes || len(lines) > r.Tail; cut = true {
			size -= len(lines[0].Text)
			lines = lines[1:]
		}
	}
}
