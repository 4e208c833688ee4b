package sheet

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

const coffee = `{"id":"a","entries":{"name":"Café","price":1234.5}}`

// tables gives the lines of each table, or a part of its refusal.
var tables = map[string]string{
	"id,name,price\na,Café,1234.5":                                      coffee,
	"\uFEFFID;name;price\r\nA;Café;1.234,50\r\n":                        coffee,
	"Id\tname\tprice\ra\tCaf\xe9\t1 234,5\r\x1a":                        coffee,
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
	"id,n\na,é\nb,\xe9":                  "mixes both",
	"PK\x03\x04":                         "Save As",
}

func TestConvert(t *testing.T) {
	t.Parallel()
	for table, want := range tables {
		if lines, _, err := Convert([]byte(table), Options{}); !strings.Contains(fmt.Sprint(string(lines), err), want) {
			t.Errorf("%q: got %s, %v; want %s", table, lines, err, want)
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
	for _, name := range []string{"en-US.csv", "de-DE.csv"} {
		if got, _, err := Convert(read(name), Options{ID: "p-{sku}"}); !bytes.Equal(bytes.TrimLeft(got, "\n"), read("list.jsonl")) {
			t.Errorf("%s: got %s, %v", name, got, err)
		}
	}
}

func FuzzConvert(f *testing.F) {
	for table := range tables {
		f.Add([]byte(table), "{id}")
	}
	f.Fuzz(func(t *testing.T, table []byte, pattern string) {
		lines, _, err := Convert(table, Options{ID: pattern})
		if err != nil && model.CodeOf(err) != model.CodeInvalid {
			t.Fatal(err)
		}
		for line := range bytes.FieldsFuncSeq(lines, func(r rune) bool { return r == '\n' }) {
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
				if _, _, err := Convert(table, Options{}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
