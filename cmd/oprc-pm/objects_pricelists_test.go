package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/wait"
)

// listOfDay is a table in which products come and go, prices rise, and offers begin and end. Some days have no offer.
func listOfDay(day int) string {
	var table strings.Builder
	table.WriteString("SKU;price;offer\n")
	for n := day; n < 30+day+day/3; n++ {
		offer := ""
		if day%7 > 1 && (n+day/2)%5 == 0 {
			offer = "0,99"
		}
		fmt.Fprintf(&table, "A%d;%d,50;%s\n", n, n+day/10, offer)
	}
	return table.String()
}

// Fault: After a month of ordinary lists, for half of which a site is offline, each kind of spoilt list arrives.
// Expected: A job takes the former, and refuses the latter before anything is stored. The printed override works.
func TestAMonthOfPriceLists(t *testing.T) { inBubble(t, testAMonthOfPriceLists) }

func testAMonthOfPriceLists(t *testing.T) {
	s, sites := startTills(t, 2)
	const job = "prices --id p-{sku}"
	for day := range 31 {
		if day == 15 {
			sites[1].stop()
		}
		contains(t, s.publish(cli.ExitOK, job, listOfDay(day)), fmt.Sprintf("version %d of prices goes", day+1), "SKU:text, price:number", "lower case")
		wait.For(t.Context(), 2*time.Second)
	}
	good, files := listOfDay(30), fmt.Sprint(s.publishedFiles())
	edited := func(pattern, with string) string {
		return regexp.MustCompile("(?m)"+pattern).ReplaceAllString(good, with)
	}
	withoutOffers := edited(`;[^;\n]*$`, "")
	for want, table := range map[string]string{
		`"price" has another type in 40 objects, such as p-a30 from 33.5 to "33,50"`: edited("price", "price:text"),
		`"price" is null in 1 object, such as p-a31 from 34.5 to null`:               edited("34,50", ""),
		`"price" is null in 1 object, such as p-new from nothing to null`:            good + "new;;\n",
		`"price" is missing in 40 objects`:                                           edited("price", "Price"),
		`p-a30 from 0.99 to nothing; the sites keep the old value`:                   withoutOffers,
		"lacks 5 of the 40 former objects, such as p-a65":                            edited("^A6[5-9].*", ""),
		`row 3, column "price": "n/a"`:                                               edited("34,50", "n/a"),
		`row 42 has the id "p-a30", which is already in row 2`:                       good + "a30;1;\n",
	} {
		contains(t, s.publish(cli.ExitUsage, job, table), want)
	}
	contains(t, s.publish(cli.ExitUsage, job+" --strict -l tier=egde", good), "matches no site")
	export := oprc(t, s.server, "", "objects", "export", "till", "--cluster", "s000").out
	contains(t, s.publish(cli.ExitUsage, "prices", export), "the file is an export")
	contains(t, s.publish(cli.ExitUsage, "prices", `{"id":"new","entries":{"price":"1"}}`), `another type in 1 object, such as new from nothing to "1"`)
	equal(t, fmt.Sprint(s.publishedFiles()), files)

	contains(t, s.publish(cli.ExitOK, job, edited("0,99", "")), "version 32", "offer: 0 new, 8 changed, 0 dropped")
	contains(t, s.publish(cli.ExitOK, job, withoutOffers), "version 32 of prices is unchanged") // the offline site needs the nulls
	sites[1].start()
	s.await("objects publish till", "2 of 2")
	s.publish(cli.ExitOK, job, withoutOffers)
	contains(t, s.publishAnyway(job, edited("34,50", "")), "version 34 of prices goes")
	contains(t, s.publish(cli.ExitUsage, job, edited(`\d+,50`, "")), `"price" is null in 39 objects`)
}

// Fault: Published products get their stock from a table. The disk is lost, the prices return, and a backup follows.
// Expected: latest is refused, although it has all ids. The warning's command brings the stock back.
func TestTheStockBesidePublishedPrices(t *testing.T) { inBubble(t, testTheStockBesidePublishedPrices) }

func testTheStockBesidePublishedPrices(t *testing.T) {
	s, sites := startTills(t, 1)
	file := filepath.Join(t.TempDir(), "list.CSV")
	with := func(code int, line, text string) string {
		t.Helper()
		check(t, os.WriteFile(file, []byte(text), 0o600))
		return s.run(code, "objects "+line+" -f "+file)
	}
	with(cli.ExitOK, "publish till prices --wait", "id,data\np0,5\n")
	contains(t, with(cli.ExitOK, "publish till prices", priceList(1, 5)), "unchanged") // release 0.12 took that under any name
	contains(t, with(cli.ExitUsage, "import till --all-clusters --overwrite", "id,stock\np0,\n"), `row 2, column "stock"`)
	with(cli.ExitOK, "import till --all-clusters", "id,data,stock\np0,5,40\n")
	backUp := func() string {
		defer wait.For(t.Context(), time.Minute)
		return regexp.MustCompile(`\d{8}T\w+-\w+`).FindString(s.run(cli.ExitOK, "objects backups till --cluster s000 --now"))
	}
	wait.For(t.Context(), time.Minute)
	withStock := backUp()
	const restore = "objects restore till --cluster s000 --from-backup "
	sites[0].ReplaceDisk()
	s.await("get deployments", restore+"lost")
	s.run(cli.ExitOK, "objects publish till prices --wait")
	backUp()
	contains(t, s.run(cli.ExitConflict, restore+"latest --yes"), "lost its files after backup "+withStock)
	s.run(cli.ExitOK, "objects export till --cluster s000 --from-backup latest")
	contains(t, s.run(cli.ExitOK, restore+"lost --yes"), "recovered: backup "+withStock)
	backUp()
	s.run(cli.ExitOK, restore+"latest --yes")
	contains(t, s.run(cli.ExitOK, "objects get till p0 --cluster s000"), `"data":5,"stock":40`)
}

// Fault: The destination loses the files of two publications, and later refuses all writes. A site has no region.
// Expected: The list says so, and each file can be published again. The refusal comes at once.
func TestLostFilesAndUnmatchedSites(t *testing.T) { inBubble(t, testLostFilesAndUnmatchedSites) }

func testLostFilesAndUnmatchedSites(t *testing.T) {
	s, _ := startTills(t, 2)
	s.run(cli.ExitOK, "label clusters s000 north=yes")
	s.publish(cli.ExitOK, "north -l north --wait", `{"id":"a"}`)
	s.publish(cli.ExitOK, "prices --wait", `{"id":"b"}`)
	s.await("objects publish till", "s001 - - no publication with a selector matches")
	folder := filepath.Join(s.node.Settings().Backup.Directory, "publications")
	check(t, os.RemoveAll(folder))
	lost := func() string {
		return fmt.Sprint(strings.Count(s.run(cli.ExitOK, "objects publish till"), "its file is lost"))
	}
	equal(t, lost(), "2")
	contains(t, s.publish(cli.ExitUsage, "prices", `{"id":"c"}`), "cannot be checked against it", "--allow uncompared:prices")
	contains(t, s.publish(cli.ExitOK, "prices --wait", `{"id":"b"}`), "publication north cannot be read")
	equal(t, lost(), "1")
	check(t, os.WriteFile(filepath.Join(folder, "till", "north"), nil, 0o600))
	contains(t, s.publish(cli.ExitConflict, "other", `{"id":"a"}`), "must be compared") // that file may still exist
	contains(t, s.publish(cli.ExitConflict, "north", `{"id":"a"}`), "cannot be stored", "backup.directory")
}
