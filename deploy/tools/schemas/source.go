package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// source holds what reflection cannot reveal about a package's types: comments and constants.
type source struct {
	// types holds the comments of types by name, and fields the comments of their fields.
	types  map[string]string
	fields map[string]map[string]string
	// values holds the constants of each type, in order. literals holds all string constants.
	values   map[string][]string
	literals map[string]string
	// anyCase marks the types whose values are case-insensitive.
	anyCase map[string]bool
}

// readSource reads the Go files of a folder.
func readSource(dir string) (*source, error) {
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}
	s := &source{types: map[string]string{}, fields: map[string]map[string]string{}, values: map[string][]string{}, literals: map[string]string{}, anyCase: map[string]bool{}}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			return nil, err
		}
		for _, declaration := range file.Decls {
			s.declaration(declaration)
		}
	}
	return s, nil
}

func (s *source) declaration(declaration ast.Decl) {
	if method, ok := declaration.(*ast.FuncDecl); ok && method.Name.Name == "anyCase" && method.Recv != nil {
		if receiver, ok := method.Recv.List[0].Type.(*ast.Ident); ok {
			s.anyCase[receiver.Name] = true
		}
	}
	group, ok := declaration.(*ast.GenDecl)
	if !ok {
		return
	}
	for _, spec := range group.Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			s.types[spec.Name.Name] = text(group.Doc, spec.Doc)
			if body, ok := spec.Type.(*ast.StructType); ok {
				s.fields[spec.Name.Name] = fieldComments(body)
			}
		case *ast.ValueSpec:
			s.constants(spec)
		}
	}
}

func (s *source) constants(spec *ast.ValueSpec) {
	for i, value := range spec.Values {
		literal, ok := value.(*ast.BasicLit)
		if !ok || literal.Kind != token.STRING {
			continue
		}
		value, err := strconv.Unquote(literal.Value)
		if err != nil {
			continue
		}
		s.literals[spec.Names[i].Name] = value
		if of, ok := spec.Type.(*ast.Ident); ok {
			s.values[of.Name] = append(s.values[of.Name], value)
		}
	}
}

// fieldComments returns the comments of a type's fields. A comment that names several fields also
// applies to those directly below it.
func fieldComments(body *ast.StructType) map[string]string {
	comments := map[string]string{}
	above := ""
	for _, field := range body.Fields.List {
		if field.Doc != nil {
			above = text(field.Doc)
		}
		for _, name := range field.Names {
			if field.Doc != nil || regexp.MustCompile(`\b`+name.Name+`\b`).MatchString(above) {
				comments[name.Name] = above
			}
		}
	}
	return comments
}

func text(groups ...*ast.CommentGroup) string {
	for _, group := range groups {
		if t := group.Text(); t != "" {
			return strings.Join(strings.Fields(t), " ")
		}
	}
	return ""
}

var (
	word = regexp.MustCompile(`\b[A-Z][A-Za-z0-9]+\b`)
	// spoken rewords Go terms for people who write YAML.
	spoken = strings.NewReplacer("nil means", "left out means", "nil:", "left out:", "nil when", "left out when", "A nil ", "A missing ")
)

// describe returns a field's description: its own comment, or else that of its type.
func (s *source) describe(owner reflect.Type, field reflect.StructField) string {
	comment := s.fields[owner.Name()][field.Name]
	if comment == "" && field.Type.Kind() != reflect.String {
		of := field.Type
		for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice {
			of = of.Elem()
		}
		if of.PkgPath() == owner.PkgPath() {
			comment = begun(strings.TrimPrefix(strings.TrimPrefix(s.types[of.Name()], of.Name()), " is"))
		}
	}
	return s.worded(comment, owner)
}

// worded replaces the Go names of fields and constants with their YAML names.
func (s *source) worded(comment string, owner reflect.Type) string {
	comment = word.ReplaceAllStringFunc(spoken.Replace(comment), func(name string) string {
		if field, ok := owner.FieldByName(name); ok && !field.Anonymous {
			return member(field)
		}
		if literal, ok := s.literals[name]; ok && literal != "" {
			return literal
		}
		return name
	})
	return strings.ReplaceAll(comment, ". left out", ". Left out")
}

// begun turns the remainder of a sentence into a sentence of its own.
func begun(rest string) string {
	rest = strings.TrimSpace(rest)
	if rest == "" {
		return ""
	}
	return strings.ToUpper(rest[:1]) + rest[1:]
}
