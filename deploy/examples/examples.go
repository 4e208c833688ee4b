// Package examples holds the examples that go with the program, for where there is no
// checkout. The files beside them are for reading and applying.
package examples

import _ "embed"

// Echo is a package of one class, and its deployment.
//
//go:embed echo.yml
var Echo string

// Till is the class that runs at each simulated shop, and its deployment.
//
//go:embed shops/till.yml
var Till string

// Prices is the table that is published to those shops.
//
//go:embed prices.csv
var Prices string
