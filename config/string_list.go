package config

import (
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
	"go.yaml.in/yaml/v3"
)

// List is a list of strings: comma-separated in a flag or a variable, and optionally a sequence in
// the file.
type List []string

// Decode splits a comma-separated value.
func (l *List) Decode(ctx *kong.DecodeContext) error {
	var all string
	if err := ctx.Scan.PopValueInto("list", &all); err != nil {
		return err
	}
	*l = nil
	if strings.TrimSpace(all) == "" {
		return nil
	}
	for one := range strings.SplitSeq(all, ",") {
		one = strings.TrimSpace(one)
		if one == "" {
			return errors.New("the list has an empty item")
		}
		*l = append(*l, one)
	}
	return nil
}

// String returns the comma-separated form.
func (l List) String() string { return strings.Join(l, ",") }

func isList(v reflect.Value) bool { return v.Type() == reflect.TypeFor[List]() }

// listText converts a list in the file to the comma-separated form.
func listText(n *yaml.Node) (string, error) {
	if n.Kind != yaml.SequenceNode {
		return text(n)
	}
	var all []string
	for _, item := range n.Content {
		one, err := text(resolveAlias(item))
		if err != nil {
			return "", err
		}
		if strings.Contains(one, ",") || strings.TrimSpace(one) == "" {
			return "", fmt.Errorf("%q: want non-empty items without commas", one)
		}
		all = append(all, one)
	}
	return List(all).String(), nil
}

// Prefixes parses the items as networks or single addresses.
func (l List) Prefixes() ([]netip.Prefix, error) {
	var all []netip.Prefix
	for _, one := range l {
		prefix, err := netip.ParsePrefix(one)
		if err != nil {
			var address netip.Addr
			if address, err = netip.ParseAddr(one); err != nil || address.Zone() != "" {
				return nil, fmt.Errorf("%q: want an address such as 10.1.2.3, or a network such as 10.0.0.0/8", one)
			}
			prefix = netip.PrefixFrom(address, address.BitLen())
		}
		all = append(all, prefix.Masked())
	}
	return slices.Clip(all), nil
}
