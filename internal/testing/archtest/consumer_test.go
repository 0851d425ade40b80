package archtest

import (
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sqsgate/internal/testing/testsize"
)

// boundary divides the declarations of one package. Those that the lower types and their methods can reach are below
// it. They must not name an upper type, and nothing above the boundary may use a private type, field or method.
type boundary struct {
	lower, upper  []string
	constructors  []string // of the lower types
	private       string
	privateFields []string
	// privateMethods are named Type.method.
	privateMethods []string
}

// partitionBoundary separates the owner of a partition and its loop from the queue. consumer/doc.go describes it.
var partitionBoundary = boundary{
	lower:          []string{"owner", "partitionLoop"},
	constructors:   []string{"newOwner"},
	upper:          []string{"Consumer", "Queue", "session", "assignment"},
	private:        "partitionLoop",
	privateFields:  []string{"draft", "draftOffer", "board", "attempts", "skipping"},
	privateMethods: []string{"owner.publish", "owner.run", "owner.serveOnce", "owner.newLoop", "mailbox.take", "mailbox.close"},
}

func TestPartitionLoopDoesNotReachUpward(t *testing.T) {
	testsize.Slow(t)
	root := moduleRoot(t)
	loader := newLoader(t, root, "./consumer")
	i := slices.IndexFunc(loader.packages, func(p *listedPackage) bool { return p.ImportPath == module+"/consumer" })
	for _, breach := range partitionBoundary.breaches(loader.check(t, loader.packages[i])) {
		t.Error(breach)
	}

	t.Run("detects violations", func(t *testing.T) {
		bad := loader.check(t, &listedPackage{Dir: filepath.Join(root, "internal/testing/archtest/testdata"), GoFiles: []string{"upward.go"}})
		want := []string{
			"Queue.peek uses draft, which belongs to the loop",
			"Queue.poke uses owner.publish, which belongs to the loop",
			"Queue.run uses partitionLoop, which belongs to the loop",
			"owner -> helper -> session reaches upward",
			"partitionLoop -> partitionLoop.step -> lookUp -> assignment reaches upward",
			"wake -> wake.apply -> Consumer reaches upward",
		}
		if got := partitionBoundary.breaches(bad); !slices.Equal(got, want) {
			t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	})
}

func (b boundary) breaches(p *checkedPackage) (found []string) {
	for _, name := range slices.Concat(b.lower, b.constructors, b.upper) {
		if p.types.Scope().Lookup(name) == nil {
			return []string{"the package does not declare " + name}
		}
	}
	uses := declarationsOf(p)
	paths := b.below(uses)
	for _, name := range slices.Sorted(maps.Keys(uses)) {
		path, isBelow := paths[name]
		for _, used := range uses[name].names {
			if isBelow && slices.Contains(b.upper, used) {
				found = append(found, fmt.Sprintf("%s -> %s reaches upward", path, used))
			}
			isPrivate := used == b.private || strings.HasPrefix(used, b.private+".") || slices.Contains(b.privateMethods, used)
			if !isBelow && isPrivate {
				found = append(found, fmt.Sprintf("%s uses %s, which belongs to the loop", name, used))
			}
		}
		for _, field := range uses[name].fields {
			if !isBelow && b.isPrivate(p, field) {
				found = append(found, fmt.Sprintf("%s uses %s, which belongs to the loop", name, field.Name()))
			}
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// isPrivate reports whether a field belongs to the private type, or is a private field of a lower type.
func (b boundary) isPrivate(p *checkedPackage, field *types.Var) bool {
	for _, name := range b.lower {
		fields, _ := p.types.Scope().Lookup(name).Type().Underlying().(*types.Struct)
		if slices.Contains(slices.Collect(fields.Fields()), field) {
			return name == b.private || slices.Contains(b.privateFields, field.Name())
		}
	}
	return false
}

// below returns the declarations below the boundary, each with a path that leads to it. A type leads to all its methods.
// An event is a type with a method apply, which the loop calls through an interface.
func (b boundary) below(uses map[string]*usage) map[string]string {
	next := slices.Concat(b.lower, b.constructors)
	for _, name := range slices.Sorted(maps.Keys(uses)) {
		if event, ok := strings.CutSuffix(name, ".apply"); ok && !slices.Contains(b.upper, event) {
			next = append(next, event)
		}
	}
	paths := map[string]string{}
	for _, name := range next {
		paths[name] = name
	}
	for i := 0; i < len(next); i++ {
		from := uses[next[i]]
		for _, name := range slices.Concat(from.methods, from.names) {
			receiver, _, _ := strings.Cut(name, ".")
			if paths[name] == "" && uses[name] != nil && !slices.Contains(b.upper, receiver) {
				paths[name] = paths[next[i]] + " -> " + name
				next = append(next, name)
			}
		}
	}
	return paths
}

// usage is what a declaration uses of its own package. A method is named Type.method.
type usage struct {
	names   []string
	fields  []*types.Var
	methods []string // of a type
}

// declarationsOf returns the usage of each declaration of a package, by name.
func declarationsOf(p *checkedPackage) map[string]*usage {
	all := map[string]*usage{}
	of := func(name string) *usage {
		if all[name] == nil {
			all[name] = new(usage)
		}
		return all[name]
	}
	declare := func(id *ast.Ident, node ast.Node) {
		name := qualifiedName(p.info.Defs[id])
		of(name).add(p, node)
		if receiver, _, isMethod := strings.Cut(name, "."); isMethod {
			of(receiver).methods = append(of(receiver).methods, name)
		}
	}
	for _, file := range p.files {
		ast.Inspect(file, func(node ast.Node) bool {
			switch d := node.(type) {
			case *ast.FuncDecl:
				declare(d.Name, d)
			case *ast.TypeSpec:
				declare(d.Name, d)
			case *ast.ValueSpec:
				for _, id := range d.Names {
					declare(id, d)
				}
			default:
				return true
			}
			return false
		})
	}
	return all
}

// add adds what a piece of syntax uses. The use of a method is also one of its type.
func (u *usage) add(p *checkedPackage, syntax ast.Node) {
	for node := range ast.Preorder(syntax) {
		id, _ := node.(*ast.Ident)
		object := p.info.Uses[id]
		if object == nil || object.Pkg() != p.types {
			continue
		}
		if v, ok := object.(*types.Var); ok && v.IsField() {
			u.fields = append(u.fields, v)
			continue
		}
		name := qualifiedName(object)
		receiver, _, isMethod := strings.Cut(name, ".")
		if isMethod {
			u.names = append(u.names, receiver, name)
		} else if object.Parent() == p.types.Scope() {
			u.names = append(u.names, name)
		}
	}
}

func qualifiedName(object types.Object) string {
	f, ok := object.(*types.Func)
	if !ok || f.Signature().Recv() == nil {
		return object.Name()
	}
	receiver := f.Signature().Recv().Type()
	if pointer, ok := receiver.(*types.Pointer); ok {
		receiver = pointer.Elem()
	}
	if named, ok := receiver.(*types.Named); ok {
		return named.Obj().Name() + "." + f.Name()
	}
	return f.Name()
}
