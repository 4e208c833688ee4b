package tree

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

const (
	// treeColumns is the width of a tree. It is the same on a terminal and in a pipe.
	treeColumns = 80
	// wholeTreeNodes is the size up to which a tree is printed in full.
	wholeTreeNodes = 60
	// maxClusters is how many clusters of a deployment are printed if it has more than twice as many.
	maxClusters = 10
)

// treePrinter draws a tree with lines, and without colours or columns.
type treePrinter struct {
	text strings.Builder
	// whole means that healthy branches are not folded.
	whole, folded bool
	now           time.Time
	// groups are those whose rollout has been printed.
	groups []string
}

// treeText returns the rollouts in a tree, and then the tree.
func treeText(root model.ResourceNode, wide bool, now time.Time) string {
	p := treePrinter{whole: wide || countNodes(root) <= wholeTreeNodes, now: now}
	p.rollouts(root)
	p.node(root, "", "")
	if p.folded {
		p.text.WriteString("\nBranches that end in … are healthy and folded; -o wide shows them.\n")
	}
	return p.text.String()
}

func countNodes(node model.ResourceNode) int {
	count := 1
	for _, child := range node.Children {
		count += countNodes(child)
	}
	return count
}

// rollouts prints each rollout as one line for each stage. It prints that of a group only once.
func (p *treePrinter) rollouts(node model.ResourceNode) {
	if r := node.Rollout; r != nil && !slices.Contains(p.groups, r.Group) {
		name := node.Name
		if r.Group != "" {
			name, p.groups = fmt.Sprintf("group %s (%s)", r.Group, strings.Join(r.Members, ", ")), append(p.groups, r.Group)
		}
		title := fmt.Sprintf("Rollout of %s, revision %d: %s", name, r.Revision, strings.ToLower(string(r.Phase)))
		p.wrap("", "  ", strings.TrimSuffix(title+"; "+r.Message, "; "))
		var clusters []string
		for i, step := range r.Steps {
			clusters = append(clusters, step.Cluster)
			if i == len(r.Steps)-1 || r.Steps[i+1].Stage != step.Stage {
				label := fmt.Sprintf("  %-7s %4d  ", cli.Cell(stageWord(step.Stage)), len(clusters))
				p.wrap(label, strings.Repeat(" ", len(label)), model.NameList(clusters))
				clusters = nil
			}
		}
		p.text.WriteString("\n")
	}
	for _, child := range node.Children {
		p.rollouts(child)
	}
}

// stageWord returns the word for a stage. A failing unit may still recover.
func stageWord(stage model.RolloutStage) string {
	if stage == model.StageFailed {
		return "failing"
	}
	return string(stage)
}

// node prints a node and its children. first begins its own line, and below all lines under it.
func (p *treePrinter) node(node model.ResourceNode, first, below string) {
	open := p.whole || first == "" || node.Kind == model.ResourceClass || !isSteady(node)
	hasChildren := len(node.Children)+node.Omitted > 0
	more := below + "   "
	if open && hasChildren {
		more = below + "│  "
	}
	title, detail := p.title(node)
	if node.Replicas != nil {
		title += " " + node.Replicas.String()
	}
	if !open && hasChildren {
		detail, p.folded = detail+" …", true
	}
	if line := title + " " + detail; detail == "" || cli.ColumnsOf(first+line) <= treeColumns {
		p.wrap(first, more, line)
	} else {
		p.wrap(first, more, title)
		p.wrap(more, more, detail)
	}
	if node.Why != "" && !repeats(node.Why, node) {
		p.wrap(more, more, node.Why)
	}
	if !open {
		return
	}
	omitted := omittedText(node)
	if more := len(node.Children) - maxClusters; !p.whole && node.Kind == model.ResourceDeployment && more > maxClusters {
		node.Children, node.Omitted, omitted = node.Children[:maxClusters], more, model.Counted(more, "more cluster")+": -o wide shows them"
	}
	for i, child := range node.Children {
		if i == len(node.Children)-1 && node.Omitted == 0 {
			p.node(child, below+"└─ ", below+"   ")
		} else {
			p.node(child, below+"├─ ", below+"│  ")
		}
	}
	if node.Omitted > 0 {
		p.wrap(below+"└─ ", below+"   ", omitted)
	}
}

// title returns the two parts of a node's line: "! unit cart-k3v9: DOWN for 4m" and "(revision 6)".
func (p *treePrinter) title(node model.ResourceNode) (title, detail string) {
	title = strings.TrimSpace(string(node.Kind) + " " + node.Name)
	if node.Broken {
		title = "! " + title
	}
	if node.Detail != "" {
		detail = "(" + node.Detail + ")"
	}
	switch {
	case node.State == "":
		return title, detail
	case isWell(node.State):
		return title + ": " + string(node.State), detail
	}
	word := string(node.State)
	switch {
	case word != string(model.StateDegraded):
	case node.Warns:
		word = string(model.VerdictWarning)
	case node.Kind == model.ResourceUnit || node.Kind == model.ResourceFunction:
		word = stageWord(model.StageFailed) // the rollout above the tree calls it so
	case node.Rollout != nil && node.Rollout.Reason.NeedsApproval():
		word = "needs approval"
	}
	title += ": " + strings.ToUpper(word)
	if since := cli.Age(p.now, node.Since); since != "" {
		title += " for " + since
	}
	return title, detail
}

func isWell(state model.ResourceState) bool {
	return state == "" || state == "healthy" || state == model.ResourceState(model.StateRunning)
}

// isSteady reports whether nothing in a branch is broken or moving.
func isSteady(node model.ResourceNode) bool {
	return isWell(node.State) && !slices.ContainsFunc(node.Children, func(child model.ResourceNode) bool { return !isSteady(child) })
}

// repeats reports whether why quotes the reason of a node further down, where it is printed.
func repeats(why string, node model.ResourceNode) bool {
	return slices.ContainsFunc(node.Children, func(child model.ResourceNode) bool {
		return child.Why != "" && strings.Contains(why, child.Why) || repeats(why, child)
	})
}

func omittedText(node model.ResourceNode) string {
	if node.Kind == model.ResourceDeployment {
		return model.Counted(node.Omitted, "more cluster") + ": see oprc-pm tree deployment/" + node.Name
	}
	return model.Counted(node.Omitted, "more deployment") + ": see oprc-pm get deployments"
}

// wrap prints a text within treeColumns. first begins its first line, and more all others. A
// command gets a line of its own, however long it is, so that it can be pasted.
func (p *treePrinter) wrap(first, more, text string) {
	if before, command, after := model.CutSecretCommand(text); command != "" {
		p.wrap(first, more, before)
		p.text.WriteString(more + cli.Cell(command) + "\n")
		if after = strings.TrimLeft(after, "; "); after != "" {
			p.wrap(more, more, after)
		}
		return
	}
	line, empty := first, true
	for _, word := range strings.Fields(cli.Cell(text)) {
		for i, piece := range pieces(word, treeColumns-cli.ColumnsOf(more)) {
			switch {
			case empty:
			case i > 0 || cli.ColumnsOf(line)+1+cli.ColumnsOf(piece) > treeColumns:
				p.text.WriteString(line + "\n")
				line = more
			default:
				line += " "
			}
			line, empty = line+piece, false
		}
	}
	p.text.WriteString(line + "\n")
}

// pieces cuts a word that is wider than a line, next to wide characters only: Japanese and Chinese
// have no spaces. Other long words are names and addresses, and stay whole so that they can be copied.
func pieces(word string, room int) (all []string) {
	start, used, afterWide := 0, 0, false
	for at, r := range word {
		width := cli.ColumnsOf(string(r))
		if width > 0 && used+width > room && (width > 1 || afterWide) {
			all = append(all, word[start:at])
			start, used = at, 0
		}
		used, afterWide = used+width, width > 1
	}
	return append(all, word[start:])
}
