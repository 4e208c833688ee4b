package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/wait"
)

// Fault: A wrong list with a new entry and a new product reaches both shops. One of them then goes offline.
// Expected: One undo brings the prices back. The nightly job goes on, and the offline shop ends without the new entry.
func TestAnUndoTakesAWrongListBack(t *testing.T) { inBubble(t, testAnUndoTakesAWrongListBack) }

func testAnUndoTakesAWrongListBack(t *testing.T) {
	s, sites := startTills(t, 2)
	const undo = "objects publish till prices --undo"
	s.publish(cli.ExitOK, "prices", priceList(6, 10))
	contains(t, s.run(cli.ExitConflict, undo), "no earlier version")
	s.publish(cli.ExitOK, "prices", priceList(6, 11))
	wrong := strings.ReplaceAll(priceList(7, 0), "}}", `, "offer": 1}}`)
	s.publish(cli.ExitOK, "prices --wait --allow numbers:data", wrong)
	sites[1].stop()
	s.await("get deployments", "1 offline")
	contains(t, s.run(cli.ExitOK, undo+" --dry-run"), "version 4 of prices has the objects of version 2, and would go")
	contains(t, s.run(cli.ExitUnavailable, undo+" --wait"), "p0 from 1 to null", "as they are at the sites: p6", "brings the fault back", "is at 1 of 2 sites")
	sites[0].wantPrice("p0", 11)
	contains(t, s.run(cli.ExitOK, undo+" --to-version 2"), "version 4 of prices is unchanged")
	contains(t, s.publish(cli.ExitUsage, "prices", wrong), "p0 from 11 to 0")

	contains(t, s.publish(cli.ExitOK, "prices --strict", priceList(6, 11)), "unchanged")
	s.publish(cli.ExitOK, "prices --strict", priceList(6, 12))
	sites[1].start()
	s.await("objects publish till", "2 of 2")
	contains(t, s.run(cli.ExitOK, "objects get till p0 --cluster s001"), `"data":12,"offer":null`)
	contains(t, s.publish(cli.ExitOK, "prices --strict", priceList(6, 13)), "offer: 0 new, 0 changed, 6 dropped")

	// Each further undo goes back one more, and passes over the wrong version.
	for _, version := range []int{5, 4, 1} {
		contains(t, s.run(cli.ExitOK, undo), fmt.Sprint("has the objects of version ", version))
	}
	s.await("objects publish till prices --history", "- 6 0 6 0 - 1")
	for price := range 3 {
		s.publish(cli.ExitOK, "prices", priceList(6, 20+price))
	}
	equal(t, fmt.Sprint(len(s.publishedFiles())), "10")
	contains(t, s.run(cli.ExitNotFound, undo+" --to-version 2"), "the versions 3 to 12")
	check(t, os.Remove(s.publishedFiles()[8]))
	contains(t, s.run(cli.ExitConflict, undo), "version 11: the file of publication prices cannot be read")
	contains(t, s.run(cli.ExitOK, undo+" --to-version 10"), "the entries that version 11 has added may stay")
	for _, flags := range []string{"--undo --history", "--undo --strict", "--to-version 1", "--history --wait", "--history --dry-run", "--all-clusters"} {
		s.run(cli.ExitUsage, "objects publish till prices "+flags)
	}
}

// Fault: A list is tried at one shop. Its next version goes to all again.
// Expected: The trial names the shop that it leaves out. An undo passes over a change of only the selector.
func TestATrialAtOneShop(t *testing.T) { inBubble(t, testATrialAtOneShop) }

func testATrialAtOneShop(t *testing.T) {
	s, sites := startTills(t, 2)
	s.run(cli.ExitOK, "label clusters s000 pilot=yes")
	s.publish(cli.ExitOK, "prices --wait", priceList(1, 1))
	contains(t, s.publish(cli.ExitUsage, "prices -l pilot --strict", priceList(1, 2)), "leaves out s001", "--all-clusters")
	s.publish(cli.ExitOK, "prices -l pilot", priceList(1, 2))
	contains(t, s.run(cli.ExitOK, "objects publish till prices --undo --dry-run --allow trial:prices"), "1 site with pilot")
	s.publish(cli.ExitUsage, "prices -l pilot --all-clusters", priceList(1, 2))
	s.publish(cli.ExitOK, "prices --all-clusters --strict --wait", priceList(1, 2))
	sites[1].wantPrice("p0", 2)
	s.run(cli.ExitOK, "objects publish till prices --undo --wait")
	sites[1].wantPrice("p0", 1)
}

// shopList is what the system of a chain exports each night.
type shopList struct {
	random        *rand.Rand
	prices, stock []int
	// first is the oldest product that is still sold. campaign is the discount of two thirds of the products.
	first, campaign int
}

func (l *shopList) passDay(day int) {
	for len(l.prices) < 60+day/2 {
		l.prices, l.stock = append(l.prices, 99+l.random.IntN(2000)), append(l.stock, l.random.IntN(30))
	}
	l.first, l.campaign = day/9, []int{0, 10, 0, 25}[day/12%4]
	for n := range l.prices {
		if l.random.IntN(20) == 0 {
			l.prices[n] += l.prices[n] * (l.random.IntN(21) - 8) / 100
		}
		l.stock[n] = max(0, l.stock[n]-l.random.IntN(4))
		switch {
		case day%50 == 49: // the eve of a holiday
			l.stock[n] = 0
		case l.stock[n] < 3 && l.random.IntN(3) == 0:
			l.stock[n] += 24
		}
	}
}

// table has a free bag, a heading and a column of check boxes.
func (l *shopList) table(id string, price func(cents int) float64) string {
	text := "ean,price,discount,stock,organic\nbag,0,0,1000,FALSE\nFOOD,,,,\n"
	for n := l.first; n < len(l.prices); n++ {
		text += fmt.Sprintf(id+",%.2f,%d,%d,TRUE\n", 36000291400+n*n*n*1e7/2, price(l.prices[n]), l.campaign*min(n%3, 1), l.stock[n])
	}
	return text
}

// Fault: Each night has new products and prices, campaigns begin and end, and stock runs out. Then wrong lists arrive.
// Expected: The job takes the former, although the table has doubts. It refuses the latter, each with an example.
func TestTwoHundredNights(t *testing.T) { inBubble(t, testTwoHundredNights) }

func testTwoHundredNights(t *testing.T) {
	s, _ := startTills(t, 1)
	const job, padded = "prices --id p-{ean} --max-change price=30%", "%014d"
	l, euros := &shopList{random: rand.New(rand.NewPCG(1, 115))}, func(cents int) float64 { return float64(cents) / 100 }
	l.passDay(0)
	refusal := s.publish(cli.ExitUsage, job, l.table(padded, euros))
	contains(t, refusal, `row 2, column "organic": "FALSE" stays text`, "row 3 has only an id", "--allow column:organic --allow rows:prices")
	contains(t, s.publish(cli.ExitOK, job+overrideIn(t, refusal), l.table(padded, euros)), "version 1 of prices goes")
	for day := 1; day <= 200; day++ {
		l.passDay(day)
		contains(t, s.publish(cli.ExitOK, job, l.table(padded, euros)), fmt.Sprintf("version %d of prices goes", day+1), "stays text")
	}
	good, plain := l.table(padded, euros), strings.TrimSuffix(job, " --max-change price=30%")
	zeros, cents := l.table(padded, func(int) float64 { return 0 }), l.table(padded, func(cents int) float64 { return float64(cents) })
	contains(t, s.publish(cli.ExitUsage, plain, zeros), `"price" changes threefold, or falls to zero or below, in 138 of 139 objects`, "to 0 (-100%)")
	contains(t, s.publish(cli.ExitUsage, plain, cents), "from 11.95 to 1195 (+9900%)", "--max-change price=any")
	contains(t, s.publish(cli.ExitOK, "prices --id p-{ean} --dry-run --allow numbers:price", cents), "138 up, the most at p-")
	contains(t, s.publish(cli.ExitUsage, plain, l.table("%d", euros)), "the leading zeros of 104 ids", "such as p-01011560291400 to p-1011560291400")
	contains(t, s.publish(cli.ExitUsage, plain, good+"DRINKS,,,,\n"), "becomes the object p-drinks")
	slip := strings.Replace(good, regexp.MustCompile(`,\d+\.\d\d,`).FindAllString(good, 3)[2], ",1249,", 1)
	contains(t, s.publish(cli.ExitUsage, job, slip), `"price" changes by more than 30% in 1 object`, "to 1249")
	for _, limit := range []string{"prize=30%", "price=30", "price=-1%", "price=NaN%", "=any", "price", "price=any --max-change price=1%"} {
		s.publish(cli.ExitUsage, plain+" --max-change "+limit, good)
	}
	s.publish(cli.ExitOK, plain+" --max-change price=any", cents)
	s.publish(cli.ExitOK, plain, good) // a return needs no flag
}

// Fault: The control plane is restored to a time with far fewer products. Later, also the files are gone.
// Expected: The restore names the publication. The nightly job ends its suspension, and a wrong list still does not.
func TestTheNightlyJobAfterARestore(t *testing.T) { inBubble(t, testTheNightlyJobAfterARestore) }

func testTheNightlyJobAfterARestore(t *testing.T) {
	s, sites := startTills(t, 1)
	backup := filepath.Join(t.TempDir(), "state")
	list := func(price int) string {
		return "id,data,out\n" + strings.ReplaceAll("a,P,no\nb,P,no\nc,P,no\nd,P,no\ne,P,no\n", "P", fmt.Sprint(price))
	}
	restore := func() {
		contains(t, s.run(cli.ExitOK, "cluster snapshot restore --force --yes "+backup), "the publications till/prices are suspended")
		wait.For(t.Context(), time.Minute)
	}
	s.publish(cli.ExitOK, "prices", priceList(20, 1))
	s.run(cli.ExitOK, "cluster snapshot save "+backup)
	s.publishAnyway("prices --id {id} --wait", list(2)) // one override has the node's reasons and the table's
	restore()
	contains(t, s.run(cli.ExitConflict, "objects publish till prices --undo"), "publish the present file")
	s.publish(cli.ExitUsage, "prices --id {id} --strict", list(200))
	s.publish(cli.ExitOK, "prices --id {id} --strict --wait", list(3))
	restore()
	check(t, os.RemoveAll(filepath.Dir(s.publishedFiles()[0])))
	s.publish(cli.ExitOK, "prices --id {id} --strict --wait", list(4))
	sites[0].wantPrice("a", 4)
}
