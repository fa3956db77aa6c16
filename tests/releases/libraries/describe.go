// Prints the exported names of the Go library in the given directory. See README.md.
package main

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"strings"
)

type facts struct {
	Has   []string `json:"has"`
	Needs []string `json:"needs"`
}

type library map[string]*facts

func (l library) add(owner string, name *ast.Ident, kind ast.Expr) {
	if !name.IsExported() {
		return
	}
	if l[owner] == nil {
		l[owner] = &facts{Needs: []string{}}
	}
	text := name.Name
	if kind != nil {
		text += " " + types.ExprString(kind)
	}
	l[owner].Has = append(l[owner].Has, text)
}

// Callers cannot depend on the names of parameters.
func dropNames(fields *ast.FieldList) {
	if fields == nil {
		return
	}
	var list []*ast.Field
	for _, field := range fields.List {
		for i := 0; i == 0 || i < len(field.Names); i++ {
			list = append(list, &ast.Field{Type: field.Type})
		}
	}
	fields.List = list
}

func typeName(kind ast.Expr) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(kind), "*"), "[")
	return name
}

func (l library) addType(owner string, spec *ast.TypeSpec) {
	record, isStruct := spec.Type.(*ast.StructType)
	if !isStruct {
		l.add(owner, spec.Name, spec.Type)
		return
	}
	l.add(owner, spec.Name, nil)
	for _, field := range record.Fields.List {
		names := field.Names
		if names == nil {
			names = []*ast.Ident{ast.NewIdent(typeName(field.Type))}
		}
		for _, name := range names {
			l.add(owner+"."+spec.Name.Name, name, field.Type)
		}
	}
}

func (l library) addFile(file *ast.File) {
	ast.Inspect(file, func(node ast.Node) bool {
		owner := file.Name.Name
		switch node := node.(type) {
		case *ast.FuncDecl:
			if node.Recv != nil {
				receiver := typeName(node.Recv.List[0].Type)
				if !ast.IsExported(receiver) {
					return false
				}
				owner += "." + receiver
			}
			dropNames(node.Type.Params)
			dropNames(node.Type.Results)
			l.add(owner, node.Name, node.Type)
		case *ast.TypeSpec:
			if node.Name.IsExported() {
				l.addType(owner, node)
			}
		case *ast.ValueSpec:
			for _, name := range node.Names {
				l.add(owner, name, node.Type)
			}
		default:
			return true
		}
		return false
	})
}

func main() {
	found := library{}
	err := filepath.WalkDir(os.Args[1], func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err == nil {
			found.addFile(file)
		}
		return err
	})
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(found)
	}
	if err != nil {
		log.Fatal(err)
	}
}
