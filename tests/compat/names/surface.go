package main

import "go/types"

// surface collects the names that another module can use. A hidden type is an unexported or internal one. Its
// fields and methods are usable as soon as an exported name leads to it.
type surface struct {
	packages map[string]listedPackage
	names    map[string]bool
	covered  map[types.Type]bool // types whose members are in names
	reached  []*types.Named      // hidden types that an exported name leads to
	entered  map[types.Type]bool // anonymous types that are being visited; one can embed the type that contains it
}

func newSurface(packages map[string]listedPackage) *surface {
	return &surface{packages: packages, names: map[string]bool{}, covered: map[types.Type]bool{}, entered: map[types.Type]bool{}}
}

// addPackage adds a package and its declarations. An alias gets the members of its target.
func (s *surface) addPackage(p *types.Package) {
	path := s.pathOf(p)
	s.names[path] = true

	for _, name := range p.Scope().Names() {
		object := p.Scope().Lookup(name)
		if _, isType := object.(*types.TypeName); isType && object.Exported() {
			s.addMembers(path+"."+name, types.Unalias(object.Type()))
		}
		s.addObject(path, object)
	}
}

// addReachedTypes adds the members of the hidden types that have no exported alias. Call it after the last addPackage.
func (s *surface) addReachedTypes() {
	for len(s.reached) > 0 {
		t := s.reached[0]
		s.reached = s.reached[1:]
		if !s.covered[t] {
			s.addMembers(s.pathOf(t.Obj().Pkg())+"."+t.Obj().Name(), t)
		}
	}
}

// addObject skips what other modules declare, so that the upgrade of a dependency adds no name.
func (s *surface) addObject(parent string, object types.Object) {
	if !object.Exported() || !s.isOwn(object) {
		return
	}

	name := parent + "." + object.Name()
	s.names[name] = true
	s.follow(name, object.Type())
}

// addMembers adds the methods and fields of a type, including the promoted ones.
func (s *surface) addMembers(name string, t types.Type) {
	s.covered[t] = true

	receiver := t
	if !types.IsInterface(t) {
		receiver = types.NewPointer(t)
	}
	for method := range types.NewMethodSet(receiver).Methods() {
		s.addObject(name, method.Obj())
	}

	switch underlying := t.Underlying().(type) {
	case *types.Struct:
		s.addFields(name, underlying, map[*types.Struct]bool{})
	case *types.Interface: // It has only methods.
	default:
		s.follow(name, underlying)
	}
}

// addFields adds the fields of a struct and of those that it embeds. A struct can embed a pointer to itself.
func (s *surface) addFields(name string, t *types.Struct, visited map[*types.Struct]bool) {
	visited[t] = true

	for field := range t.Fields() {
		s.addObject(name, field)
		if !field.Embedded() {
			continue
		}

		embedded := field.Type().Underlying()
		if pointer, ok := embedded.(*types.Pointer); ok {
			embedded = pointer.Elem().Underlying()
		}
		if inner, ok := embedded.(*types.Struct); ok && !visited[inner] {
			s.addFields(name, inner, visited)
		}
	}
}

// follow finds the hidden and anonymous types within t, which is the type of name.
func (s *surface) follow(name string, t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		if s.isHidden(t.Obj()) {
			s.reached = append(s.reached, t.Origin())
		}
		for argument := range t.TypeArgs().Types() {
			s.follow(name, argument)
		}
	case *types.Struct, *types.Interface:
		if !s.entered[t] {
			s.entered[t] = true
			s.addMembers(name, t)
			delete(s.entered, t)
		}
	case *types.Signature:
		s.follow(name, t.Params())
		s.follow(name, t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			s.follow(name, v.Type())
		}
	case *types.Map:
		s.follow(name, t.Key())
		s.follow(name, t.Elem())
	case interface{ Elem() types.Type }: // It is a pointer, a slice, an array or a channel.
		s.follow(name, t.Elem())
	}
}

func (s *surface) isOwn(object types.Object) bool {
	return object.Pkg() != nil && !s.packages[object.Pkg().Path()].DepOnly
}

func (s *surface) isHidden(t *types.TypeName) bool {
	return s.isOwn(t) && (!t.Exported() || isInternal(s.pathOf(t.Pkg())))
}

func (s *surface) pathOf(p *types.Package) string { return s.packages[p.Path()].pathInModule() }
