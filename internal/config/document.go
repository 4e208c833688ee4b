package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// parseDocument returns the tree of a YAML, JSON or TOML file, or nil if the file is empty. A name
// that ends in .toml selects TOML. Otherwise the format is detected from the content, because a
// file may have any name, or none. The file may be in UTF-16 and may start with a byte order mark.
func parseDocument(name string, data []byte) (*model.Tree, error) {
	data, err := model.Text(data)
	if err != nil {
		return nil, err
	}
	if strings.EqualFold(filepath.Ext(name), ".toml") {
		return parseTOML(data)
	}
	// Parse valid JSON with the JSON parser, because the YAML parser does not support all of JSON's escapes.
	if first := bytes.TrimSpace(data); len(first) > 0 && first[0] == '{' && json.Valid(first) {
		return parseJSON(data, func(offset int64) int { return 1 + bytes.Count(data[:offset], []byte{'\n'}) })
	}
	document, err := model.ReadTree(data)
	if err != nil || document != nil && document.Kind != model.TreeObject {
		if table, notTOML := parseTOML(data); notTOML == nil || tomlSection.Match(data) {
			return table, notTOML
		}
	}
	if err != nil {
		return nil, errors.New(strings.TrimPrefix(err.Error(), "malformed YAML: ")) // start with the line number, like all other errors
	}
	return document, nil
}

// tomlSection matches a TOML section header.
var tomlSection = regexp.MustCompile(`(?m)^\[[^\[\],]+\][ \t\r]*(#.*)?$`)

// parseJSON returns the tree of one JSON value, including duplicate keys. lineAt returns the line
// of an offset, or 0 if line numbers make no sense.
func parseJSON(data []byte, lineAt func(offset int64) int) (*model.Tree, error) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	node, err := jsonNode(decoder, lineAt)
	if err == nil {
		if _, more := decoder.Token(); !errors.Is(more, io.EOF) {
			err = errors.New("there is extra text after its end")
		}
	}
	if err != nil {
		return nil, fmt.Errorf("is not valid JSON: %w", err)
	}
	return node, nil
}

func jsonNode(decoder *json.Decoder, lineAt func(int64) int) (*model.Tree, error) {
	token, err := decoder.Token()
	if err != nil {
		return nil, jsonError(err)
	}
	node := &model.Tree{Line: lineAt(decoder.InputOffset())}
	switch value := token.(type) {
	case json.Delim:
		node.Kind = model.TreeObject
		if value == '[' {
			node.Kind = model.TreeList
		}
		for decoder.More() {
			// For an object, this loop reads keys and values alternately: the decoder returns a key as a string token,
			// so the key becomes a node too.
			child, err := jsonNode(decoder, lineAt)
			if err != nil {
				return nil, err
			}
			node.Content = append(node.Content, child)
		}
		if _, err := decoder.Token(); err != nil {
			return nil, jsonError(err)
		}
	case string:
		node.Text = value
	case nil:
		node.Null = true
	default: // a number or a boolean
		node.Plain, node.Text = true, fmt.Sprint(value)
	}
	return node, nil
}

// jsonError gives an unexpected end of input a readable message.
func jsonError(err error) error {
	if errors.Is(err, io.EOF) {
		return errors.New("it ends too early")
	}
	return err
}
