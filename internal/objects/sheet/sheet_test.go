package sheet

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"

	"github.com/oprc/oprc-pm/model"
)

const coffee = `{"id":"a","entries":{"name":"Café","price":1234.5}}`

// tables gives the lines of each table, or a part of its refusal.
var tables = map[string]string{
	"id,name,price\na,Café,1234.5":                                      coffee,
	"\uFEFFID;name;price\r\nA;Café;1.234,50\r\n":                        coffee,
	"Id\tname\tprice\ra\tCafé\t1 234,5\r\x1a":                           coffee,
	"sep=|\nid|name|price\na| Café |1'234.50\n":                         coffee,
	"Prices, May\n\n,id,name,,price,\n,,,,,\n,a,Café,,\"1,234.5\",\n,,": coffee,
	"\xff\xfei\x00d\x00\n\x00a\x00":                                     `{"id":"a","entries":{}}`,
	"id\tname\na\t12\" <b>":                                             `{"id":"a","entries":{"name":"12\" <b>"}}`,
	"id,a,b,c,d\na,007,12345678901234567,,true":                         `{"id":"a","entries":{"a":"007","b":"12345678901234567","c":null,"d":"true"}}`,
	"id,a:text,b:Number,c:boolean,g:x\na,1,007,WAHR,-.50":               `{"id":"a","entries":{"a":"1","b":7,"c":true,"g:x":-0.5}}`,
	"id;a;b;c\na;1.299;0,5;01.05.2027":                                  `{"id":"a","entries":{"a":1299,"b":0.5,"c":"01.05.2027"}}`,
	"id,a,b\na,1.299,0.125":                                             `{"id":"a","entries":{"a":1.299,"b":0.125}}`,
	"id,n\na,1984\nb,Emma\nc,Ulysses":                                   `{"n":"1984"}`,

	"id;p;version\na;1.299;5.3":          "can mean",
	"id,offer\na,#REF!":                  "correct its formula",
	"id,p\na,1\nTotal,1":                 "a row of totals",
	"id;p\na;1,234":                      `row 2, column "p": "1,234" can mean 1234 or 1.234`,
	"id;p;t:text\na;1.299;1,5":           "can mean 1.299 or 1299",
	"id;p\na;1.5\nb;1,5":                 `row 2 has "1.5", and row 3 has "1,5"`,
	"id,t,p\na,\"x\ny\",1\nb,,n/a\nc,,-": `row 3, column "p": "n/a" is no plain number`,
	"id;p\na;3,49 €":                     "is no plain number",
	"id;p\na;1\nb;ask":                   `name the column "p:text"`,
	"id,ean:text\na,7.03801E+12":         "has rounded",
	"id,b:boolean\na,x":                  "neither true nor false",
	"id,p\na,3,49":                       `row 2 has "49" in column 3`,
	"id,p\na,1\nb":                       "row 3 has 1 cell",
	"id,n\na,\"open\nb,x":                "row 2 has a wrong quote",
	"id,n\na,12\"\nb,\"open\nc,x":        "row 3 has a wrong quote",
	"id,p\n,1":                           "the id needs it",
	"id,p\na b,1":                        `row 2 has the id "a b"`,
	"id,p,p:text\na,1,2":                 "twice",
	"id,n\na,x\nid,n":                    "row 3 repeats the header",
	"id,p\n":                             "no rows",
	"sku;p\na;1":                         `["sku" "p"]`,
	"id,n\na,é\nb,\xe9":                  "not valid UTF-8 at line 3",
	"id,n\na,K\xe4se\nb,CAF\xc9\xae":     "not valid UTF-8 at line 2",
	"a,Milk,1.19\nb,Tea,2":               "the header is missing",
	"id,n,p\n,a b,1\n,c d,1":             "empty in all rows, and the id needs it\n  no column gives each row an id",
	"PK\x03\x04":                         "Save As",
}

func TestConvert(t *testing.T) {
	t.Parallel()
	for table, want := range tables {
		if got, err := Convert([]byte(table), Options{}); !strings.Contains(fmt.Sprint(string(got.Lines), err), want) {
			t.Errorf("%q: got %s, %v; want %s", table, got.Lines, err, want)
		}
	}
}

func TestChosenColumns(t *testing.T) {
	t.Parallel()
	const table = "ID,SKU,Regular price,EAN,x,x,,On (0 = No)\n7,A,2.50,123,#REF!,1.5E+12,stray,0\n"
	for columns, want := range map[string]string{
		"price=Regular price|ean:text": `{"id":"p-a","entries":{"ean":"123","price":2.5}}`,
		"sku|on:boolean=On (0 = No)":   `{"id":"p-a","entries":{"on":false,"sku":"A"}}`,
		"On (0 = No)|a=EAN|b=ean":      `{"id":"p-a","entries":{"On (0 = No)":0,"a":123,"b":123}}`,
		"price":                        `names "price", but the columns are ["ID" "SKU"`,
		"price=":                       `names "", but`,
		"=EAN":                         "without a name",
		"x":                            `names the column "x" twice`,
		"ean|ean=SKU":                  `the entry "ean" twice`,
	} {
		got, err := Convert([]byte(table), Options{ID: "p-{sku}", Columns: strings.Split(columns, "|")})
		if !strings.Contains(fmt.Sprint(string(got.Lines), err), want) {
			t.Errorf("%s: got %s, %v; want %s", columns, got.Lines, err, want)
		}
	}
	// A comma without quotes would move a weight into the price.
	if _, err := Convert([]byte("id,name,kg,price\na,Tea, green,1,2\n"), Options{Columns: []string{"price"}}); err == nil {
		t.Error("a row with too many cells was read")
	}
}

// Expected: One refusal has the first ten bad rows, each further cause, and the number of the other rows.
func TestARefusalNamesAllThatMustChange(t *testing.T) {
	t.Parallel()
	table := "id,sku,price\n"
	for n := range 15 {
		table += fmt.Sprintf("shirt,s%d,1\n", n)
	}
	_, err := Convert([]byte(table+"hat,h1,n/a\ncap\n"), Options{})
	for _, want := range []string{
		`row 12 has the id "shirt", which is already in row 2`, `row 17, column "price": "n/a"`, "row 18 has 1 cell", "and 4 more bad rows",
		"14 rows repeat an earlier id, as the variants", `could give the ids with --id: ["sku"]`,
	} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v\nwant %s", err, want)
		}
	}
}

func TestDoubts(t *testing.T) {
	t.Parallel()
	const list = "id;name;price\na1;Milk;1,19\na2;Butter;2,49\na3;Bread;3,20\n"
	wants := map[string]string{
		"id,out\na,TRUE\nb,\nc,FALSE":    `out: row 2, column "out": "TRUE" stays text`,
		"id,p,kg\na,990,0.5\nb,1.990,1":  `p: row 3, column "p": "1.990" is read as 1.99 only because`,
		"id;p;kg\na;1.990;0,5":           "is read as 1990",
		list + "BAKERY;;\na4;Rolls;1":    "bakery: row 5 has only an id",
		list + "Razem;;6,88\na4;Rolls;1": "razem: row 5 has the sum",
		list + "3;Total;6,88":            "3: row 5 has the sum",
	}
	for _, price := range []string{"R$ 1,99", "1 990 Ft", "Rp1.000", "100円", "1,99 лв.", "Rs. 100", "49:-", "199,- Kč", "49:- kr", "S/ 5"} {
		wants["id;p\na;"+price] = "may be an amount"
	}
	for _, sure := range []string{
		list + "a4;Rolls;6,88\na5;Cake;1", "id,out:text\na,TRUE", "id,p:number,kg\na,1.990,0.5", "id,p\na,1.990\nb,0.5",
		"id,code,size:text\na,A17,500 g", "id,offer\na,\nb,\nc,1", "id,p\na,1\nb,2\nc,3", "id\na\nb\nc",
	} {
		wants[sure] = ""
	}
	for table, want := range wants {
		converted, err := Convert([]byte(table), Options{})
		got := ""
		for _, d := range converted.Warnings {
			got += d.Entry + d.ID + ": " + d.Text
		}
		if err != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: got %q, %v; want %q", table, got, err, want)
		}
	}
}

// LibreOffice 7.4 has saved one sheet in the locales en-US and de-DE.
func TestFilesOfLibreOffice(t *testing.T) {
	t.Parallel()
	read := func(name string) []byte {
		data, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	for name, charset := range map[string]encoding.Encoding{"en-US.csv": nil, "de-DE.csv": charmap.Windows1252} {
		if got, err := Convert(read(name), Options{ID: "p-{sku}", Encoding: charset}); !bytes.Equal(bytes.TrimLeft(got.Lines, "\n"), read("list.jsonl")) {
			t.Errorf("%s: got %s, %v", name, got.Lines, err)
		}
	}
}

func FuzzConvert(f *testing.F) {
	for table := range tables {
		f.Add([]byte(table), "{id}")
	}
	f.Fuzz(func(t *testing.T, table []byte, pattern string) {
		converted, err := Convert(table, Options{ID: pattern})
		if err != nil && model.CodeOf(err) != model.CodeInvalid {
			t.Fatal(err)
		}
		for line := range bytes.FieldsFuncSeq(converted.Lines, func(r rune) bool { return r == '\n' }) {
			var o model.Object
			if err := o.UnmarshalJSON(line); err != nil || !bytes.Equal(o.AppendJSON(nil), line) {
				t.Fatalf("%s: %v", line, err)
			}
			for _, value := range o.Entries {
				if !strings.Contains("null boolean number string", value.Type()) {
					t.Fatalf("%s has a value of the type %s", line, value.Type())
				}
			}
		}
	})
}

func BenchmarkConvert(b *testing.B) {
	for _, rows := range []int{20_000, 200_000} {
		table := []byte("id;name;price;offer\n")
		for n := range rows {
			table = fmt.Appendf(table, "p-%06d;Article %06[1]d;%d,49;\n", n, n%100)
		}
		b.Run(fmt.Sprint(rows), func(b *testing.B) {
			for b.Loop() {
				if _, err := Convert(table, Options{}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
