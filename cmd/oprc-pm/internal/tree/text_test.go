package tree

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/testtext"
	"github.com/oprc/oprc-pm/model"
)

// Japanese text has no spaces and takes two columns for each character. Control characters must not
// reach the terminal, and an address stays whole.
func TestTreeText(t *testing.T) {
	t.Parallel()
	now := time.Now()
	why := strings.Repeat("イメージが見つかりません。", 4) + "\x1b[2J"
	image := "registry.example.com/" + strings.Repeat("x", 20) + "/cart:1.9"
	root := model.ResourceNode{
		Kind: model.ResourceDeployment, Name: "買い物かご", State: "down", Why: "東京: " + why, Since: new(now.Add(-4 * time.Minute)), Broken: true, Omitted: 2,
		Children: []model.ResourceNode{{Kind: model.ResourceCluster, Name: "東京", State: "healthy", Broken: true, Children: []model.ResourceNode{
			{Kind: model.ResourceFunction, Name: "商品を追加する", State: "down", Why: why, Detail: "pods of " + image, Broken: true},
			{Kind: model.ResourceObjects, Detail: "on the volume"},
		}}},
	}
	testtext.Equal(t, treeText(root, false, now), `! deployment 買い物かご: DOWN for 4m
├─ ! cluster 東京: healthy
│  ├─ ! function 商品を追加する: DOWN
│  │     (pods of `+image+`)
│  │     イメージが見つかりません。イメージが見つかりません。イメージが見つかり
│  │     ません。イメージが見つかりません。 [2J
│  └─ objects (on the volume)
└─ 2 more clusters: see oprc-pm tree deployment/買い物かご
`)
}

func TestLargeTreeIsFolded(t *testing.T) {
	t.Parallel()
	root := model.ResourceNode{Kind: model.ResourceDeployment, Name: "D", State: "moving"}
	for i := range wholeTreeNodes {
		unit := model.ResourceNode{Kind: model.ResourceUnit, Name: "u", State: "running"}
		if i == 0 {
			unit.State = "moving"
		}
		root.Children = append(root.Children, model.ResourceNode{Kind: model.ResourceCluster, Name: fmt.Sprint("c", i), State: "healthy", Children: []model.ResourceNode{unit}})
	}
	for wide, want := range map[bool]int{false: 1, true: wholeTreeNodes} {
		text := treeText(root, wide, time.Now())
		if got := strings.Count(text, "unit u"); got != want || strings.Contains(text, "-o wide") == wide {
			t.Errorf("wide %t: got %d units, want %d:\n%s", wide, got, want, text)
		}
	}
}
