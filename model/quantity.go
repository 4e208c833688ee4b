package model

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// maxQuantityLength bounds the text of a quantity, in bytes.
const maxQuantityLength = 64

// quantityUnit is the multiplier of a suffix: 10^ten * 2^two.
type quantityUnit struct{ ten, two int }

var quantityUnits = map[string]quantityUnit{
	"n": {ten: -9}, "u": {ten: -6}, "m": {ten: -3}, "": {},
	"k": {ten: 3}, "M": {ten: 6}, "G": {ten: 9}, "T": {ten: 12}, "P": {ten: 15}, "E": {ten: 18},
	"Ki": {two: 10}, "Mi": {two: 20}, "Gi": {two: 30}, "Ti": {two: 40}, "Pi": {two: 50}, "Ei": {two: 60},
}

var errQuantitySyntax = errors.New("is not a quantity such as 500m, 2 or 1Gi")

// ParseQuantity parses a Kubernetes quantity (500m, 1.5, 1Gi, 1e3) and returns it in thousandths,
// rounded away from zero. It fails if the text is not a quantity or the result overflows an int64.
func ParseQuantity(q Quantity) (milli int64, err error) {
	if len(q) > maxQuantityLength {
		return 0, fmt.Errorf("must be at most %d characters, got %d", maxQuantityLength, len(q))
	}
	if milli, ok := smallQuantity(string(q)); ok {
		return milli, nil
	}
	digits, scale, unit, err := splitQuantity(string(q))
	if err != nil {
		return 0, fmt.Errorf("%w, got %s", err, decode.Quote(string(q)))
	}
	value, ok := new(big.Int).SetString(digits, 10)
	if !ok {
		return 0, fmt.Errorf("%w, got %s", errQuantitySyntax, decode.Quote(string(q)))
	}
	value.Lsh(value, uint(unit.two))
	thousandths := unit.ten + 3 - scale
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(thousandths, -thousandths))), nil)
	if thousandths >= 0 {
		value.Mul(value, power)
	} else {
		value = divideAwayFromZero(value, power)
	}
	if !value.IsInt64() {
		return 0, fmt.Errorf("is out of range: %s", decode.Quote(string(q)))
	}
	return value.Int64(), nil
}

// smallQuantity parses the usual quantities, integers with a common unit, without
// arbitrary-precision arithmetic.
func smallQuantity(text string) (milli int64, ok bool) {
	const mostDigits = 9
	end := 0
	for end < len(text) && text[end]-'0' <= 9 {
		milli = milli*10 + int64(text[end]-'0')
		end++
		if end > mostDigits {
			return 0, false
		}
	}
	if end == 0 {
		return 0, false
	}
	var unit int64
	switch text[end:] {
	case "m":
		unit = 1
	case "":
		unit = 1e3
	case "k":
		unit = 1e6
	case "M":
		unit = 1e9
	case "Ki":
		unit = 1e3 << 10
	case "Mi":
		unit = 1e3 << 20
	case "Gi":
		unit = 1e3 << 30
	default:
		return 0, false
	}
	if milli > math.MaxInt64/unit {
		return 0, false
	}
	return milli * unit, true
}

// splitQuantity splits a quantity into its digits (with the sign, without the point), the number of
// digits after the point, and its unit.
func splitQuantity(text string) (digits string, scale int, unit quantityUnit, err error) {
	end := strings.IndexFunc(text, func(r rune) bool { return !strings.ContainsRune("+-.0123456789", r) })
	if end < 0 {
		end = len(text)
	}
	number, suffix := text[:end], text[end:]
	whole, fraction, _ := strings.Cut(number, ".")
	unsigned := strings.TrimLeft(whole, "+-")
	if len(whole)-len(unsigned) > 1 || !isDigits(unsigned) || !isDigits(fraction) || unsigned+fraction == "" {
		return "", 0, unit, errQuantitySyntax
	}
	unit, known := quantityUnits[suffix]
	if !known {
		if unit.ten, err = quantityExponent(suffix); err != nil {
			return "", 0, unit, err
		}
	}
	return whole + fraction, len(fraction), unit, nil
}

// quantityExponent reads the exponent of 1e3 or 1E-3.
func quantityExponent(suffix string) (int, error) {
	if suffix[0] != 'e' && suffix[0] != 'E' {
		return 0, errQuantitySyntax
	}
	exponent, err := strconv.ParseInt(suffix[1:], 10, 16)
	if err != nil {
		return 0, errQuantitySyntax
	}
	// A larger exponent would overflow or underflow for any mantissa.
	const most = 100
	return int(min(max(exponent, -most), most)), nil
}

func isDigits(text string) bool { return strings.Trim(text, "0123456789") == "" }

func divideAwayFromZero(value, divisor *big.Int) *big.Int {
	quotient, remainder := new(big.Int).QuoRem(value, divisor, new(big.Int))
	if remainder.Sign() != 0 {
		quotient.Add(quotient, big.NewInt(int64(remainder.Sign())))
	}
	return quotient
}
