package archtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

const (
	// protocolModule holds the generated code of YDB's protocol.
	protocolModule  = "github.com/ydb-platform/ydb-go-genproto"
	sdkTopicPackage = "github.com/ydb-platform/ydb-go-sdk/v3/topic"
	// sdkDescribe names the use of any describe call in that package.
	sdkDescribe = "a describe call of the SDK"
)

func (p *listedPackage) usesProtocol() bool {
	return slices.ContainsFunc(p.Deps, func(dep string) bool { return within(dep, protocolModule) })
}

// protocolUse is a read of a response field, or a call that describes a topic.
type protocolUse struct {
	name string // as in the contract
	call bool
	at   token.Position
}

// responseField is a field of a message that a server sends.
type responseField struct {
	message, name string
	holds         *types.Named // the message in the field, if any
}

// responses holds the fields of all messages that a server sends, by their Go type and their Go name. The
// wrapper of a case of a oneof has its one field.
type responses map[*types.Named]map[string]responseField

var (
	responseName = regexp.MustCompile(`^([A-Za-z]+(Response|Result)|\w+_FromServer)$`)
	fieldName    = regexp.MustCompile(`name=(\w+)`)
)

// findResponses collects the responses in a package and in its imports.
func (r responses) findResponses(p *types.Package, seen map[*types.Package]bool) {
	if seen[p] {
		return
	}
	seen[p] = true
	for _, imported := range p.Imports() {
		r.findResponses(imported, seen)
	}
	for _, name := range p.Scope().Names() {
		if message := messageOf(p.Scope().Lookup(name).Type()); message != nil && responseName.MatchString(name) {
			r.add(message, message)
		}
	}
}

// add adds the fields of a struct as those of the message owner, and every message that they contain.
func (r responses) add(named, owner *types.Named) {
	fields, ok := named.Underlying().(*types.Struct)
	if !ok || r[named] != nil {
		return
	}
	r[named] = map[string]responseField{}
	for i := range fields.NumFields() {
		v, tag := fields.Field(i), reflect.StructTag(fields.Tag(i))
		f := responseField{message: strings.ReplaceAll(owner.Obj().Name(), "_", "."), name: tag.Get("protobuf_oneof"), holds: messageOf(v.Type())}
		if match := fieldName.FindStringSubmatch(tag.Get("protobuf")); match != nil {
			f.name = match[1]
		}
		if f.name == "operation" { // every unary response has only this field
			f.message = "any"
		}
		if f.name != "" {
			r[named][v.Name()] = f
		}
		if f.holds != nil {
			r.add(f.holds, f.holds)
		}
		if oneof, ok := v.Type().Underlying().(*types.Interface); ok {
			r.addCases(owner, oneof)
		}
	}
}

func (r responses) addCases(owner *types.Named, oneof *types.Interface) {
	scope := owner.Obj().Pkg().Scope()
	for _, name := range scope.Names() {
		wrapper := messageOf(scope.Lookup(name).Type())
		if wrapper == nil || !strings.HasPrefix(name, owner.Obj().Name()) || !types.Implements(types.NewPointer(wrapper), oneof) {
			continue
		}
		r.add(wrapper, owner)
		// the owner has a getter for each case
		maps.Copy(r[owner], r[wrapper])
	}
}

// messageOf returns the generated struct that a value is, points to or lists, or nil.
func messageOf(t types.Type) *types.Named {
	switch t := types.Unalias(t).(type) {
	case *types.Pointer:
		return messageOf(t.Elem())
	case *types.Slice:
		return messageOf(t.Elem())
	case *types.Map:
		return messageOf(t.Elem())
	case *types.Named:
		if _, isStruct := t.Underlying().(*types.Struct); isStruct && t.Obj().Pkg() != nil && within(t.Obj().Pkg().Path(), protocolModule) {
			return t
		}
	}
	return nil
}

// receiverOf returns the type that declares what a selector selects. That is not the selector's operand if the
// operand embeds a message or is a type defined from one.
func (r responses) receiverOf(s *types.Selection) types.Type {
	switch object := s.Obj().(type) {
	case *types.Func:
		return object.Signature().Recv().Type()
	case *types.Var:
		if object.Pkg() == nil || !within(object.Pkg().Path(), protocolModule) {
			break
		}
		for message := range r {
			fields, _ := message.Underlying().(*types.Struct)
			if slices.Contains(slices.Collect(fields.Fields()), object) {
				return message
			}
		}
	}
	return s.Recv()
}

// selected returns the response field that a selector reads, directly or through its getter.
func (r responses) selected(s *types.Selection) (responseField, bool) {
	goName := s.Obj().Name()
	if s.Kind() != types.FieldVal {
		goName = strings.TrimPrefix(goName, "Get")
	}
	receiver := r.receiverOf(s)
	if contract, ok := receiver.Underlying().(*types.Interface); ok {
		for message, fields := range r {
			if f, ok := fields[goName]; ok && types.Implements(types.NewPointer(message), contract) {
				return responseField{message: "any", name: f.name, holds: f.holds}, true
			}
		}
	}
	f, ok := r[messageOf(receiver)][goName]
	return f, ok
}

// fieldRead is one read of a field.
type fieldRead struct {
	responseField
	of      *types.Named // the message
	from    *fieldRead   // the read that returned the message, if the function shows that
	request bool         // the message is a request or is part of one
	at      token.Position
}

// path returns the name of the read in the contract. sources has the fields that hold each message.
func (r *fieldRead) path(sources map[*types.Named][]responseField) string {
	if r.from != nil && len(sources[r.of]) > 1 {
		return r.from.path(sources) + "." + r.name
	}
	return r.message + "." + r.name
}

// protocolUses returns what the packages read of responses, and where they describe topics.
//
// YDB may fill a message differently in each field that holds it. If the packages get a message from several
// fields, a read is therefore named after the field that the message came from, where that is known.
func protocolUses(packages []*checkedPackage) (uses []protocolUse) {
	r, seen := responses{}, map[*types.Package]bool{}
	for _, p := range packages {
		r.findResponses(p.types, seen)
	}
	var reads []*fieldRead
	for _, p := range packages {
		w := &readFinder{checkedPackage: p, responses: r, values: map[types.Object]ast.Expr{}, written: map[ast.Expr]bool{}}
		for _, file := range p.files {
			ast.Inspect(file, w.noteAssignment)
			ast.Inspect(file, w.visit)
		}
		reads = append(reads, w.reads...)
		uses = append(uses, w.calls...)
	}
	sources := map[*types.Named][]responseField{}
	for _, read := range reads {
		if read.holds != nil && !slices.Contains(sources[read.holds], read.responseField) {
			sources[read.holds] = append(sources[read.holds], read.responseField)
		}
	}
	for _, read := range reads {
		uses = append(uses, protocolUse{name: read.path(sources), at: read.at})
	}
	return uses
}

// readFinder finds the uses of the protocol in one package.
type readFinder struct {
	*checkedPackage
	responses responses
	values    map[types.Object]ast.Expr // the only value of a variable; nil if it has several
	written   map[ast.Expr]bool         // the targets of assignments
	reads     []*fieldRead
	calls     []protocolUse
}

func (w *readFinder) noteAssignment(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.RangeStmt:
		if name, ok := n.Value.(*ast.Ident); ok {
			w.values[w.info.Defs[name]] = n.X
		}
	case *ast.ValueSpec:
		for i, name := range n.Names {
			if len(n.Names) == len(n.Values) {
				w.values[w.info.Defs[name]] = n.Values[i]
			}
		}
	case *ast.AssignStmt:
		for i, target := range n.Lhs {
			w.written[target] = n.Tok == token.ASSIGN
			name, ok := target.(*ast.Ident)
			switch {
			case !ok:
			case w.info.Defs[name] != nil && len(n.Lhs) == len(n.Rhs):
				w.values[w.info.Defs[name]] = n.Rhs[i]
			default:
				w.values[w.info.Uses[name]] = nil
			}
		}
	}
	return true
}

func (w *readFinder) visit(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.SelectorExpr:
		w.noteSelector(n)
	case *ast.TypeAssertExpr:
		w.noteCase(n.Type)
	case *ast.CaseClause:
		for _, expr := range n.List {
			w.noteCase(expr)
		}
	}
	return true
}

func (w *readFinder) noteSelector(n *ast.SelectorExpr) {
	if read := w.readOf(n); read != nil && !read.request && !w.written[n] {
		w.reads = append(w.reads, read)
	}
	s := w.info.Selections[n]
	if s != nil && describesWithSDK(s.Obj()) {
		w.calls = append(w.calls, protocolUse{name: sdkDescribe, call: true, at: w.fset.Position(n.Sel.Pos())})
	}
	if s == nil || n.Sel.Name != "DescribeTopic" && n.Sel.Name != "DescribeConsumer" {
		return
	}
	if call, ok := s.Type().(*types.Signature); ok && call.Results().Len() > 0 && messageOf(call.Results().At(0).Type()) != nil {
		w.calls = append(w.calls, protocolUse{name: n.Sel.Name, call: true, at: w.fset.Position(n.Sel.Pos())})
	}
}

// describesWithSDK reports whether a method describes a topic through the SDK, whose results are copies of
// responses that the contract cannot follow.
func describesWithSDK(method types.Object) bool {
	return method.Pkg() != nil && method.Pkg().Path() == sdkTopicPackage && strings.HasPrefix(method.Name(), "Describe")
}

// noteCase records a test for one case of a oneof.
func (w *readFinder) noteCase(expr ast.Expr) {
	if !w.info.Types[expr].IsType() {
		return
	}
	wrapper := messageOf(w.info.Types[expr].Type)
	for _, f := range w.responses[wrapper] {
		if f.message != "any" && f.message != strings.ReplaceAll(wrapper.Obj().Name(), "_", ".") {
			w.reads = append(w.reads, &fieldRead{responseField: f, at: w.fset.Position(expr.Pos())})
		}
	}
}

// readOf returns the read that an expression has its value from, or nil if the function does not show one.
func (w *readFinder) readOf(expr ast.Expr) *fieldRead {
	switch e := ast.Unparen(expr).(type) {
	case *ast.Ident:
		if object := w.info.Uses[e]; object != nil {
			return w.readOf(w.values[object])
		}
	case *ast.IndexExpr:
		return w.readOf(e.X)
	case *ast.CallExpr:
		return w.readOf(e.Fun)
	case *ast.SelectorExpr:
		s := w.info.Selections[e]
		if s == nil {
			return nil
		}
		read := &fieldRead{of: messageOf(w.responses.receiverOf(s)), from: w.readOf(e.X), at: w.fset.Position(e.Sel.Pos())}
		if read.of != nil && w.responses[read.of] == nil || read.from != nil && read.from.request {
			read.request = true
			return read
		}
		var ok bool
		if read.responseField, ok = w.responses.selected(s); ok {
			return read
		}
	}
	return nil
}
