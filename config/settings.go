package config

import (
	"cmp"
	"reflect"
	"strings"
)

// setting is one field of Config, as the structs' tags describe it.
type setting struct {
	part     string // part of Config: Process, Topicd or Gateway
	name     string // flag name without leading dashes
	path     string // dotted YAML path; empty if the file cannot set it
	fileOnly bool   // only the file can set it
	group    string // key of its group in the help
	help     string
	fallback string // default; empty if there is none or it depends on other settings
	value    reflect.Value
}

// envName returns the variable that sets a flag.
func envName(flag string) string {
	return "SQSGATE_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// settings lists all fields in the order of the structs.
func (c *Config) settings() []setting {
	var all []setting
	root := reflect.ValueOf(c).Elem()
	for i := range root.NumField() {
		part := root.Type().Field(i)
		all = appendSettings(all, part.Name, "", "", "", root.Field(i))
	}
	return all
}

func appendSettings(all []setting, part, group, flagPrefix, pathPrefix string, fields reflect.Value) []setting {
	for i := range fields.NumField() {
		tag := fields.Type().Field(i).Tag
		if prefix, ok := tag.Lookup("prefix"); ok {
			all = appendSettings(all, part, cmp.Or(tag.Get("group"), group), flagPrefix+prefix, pathPrefix+tag.Get("yaml")+".", fields.Field(i))
			continue
		}
		s := setting{
			part:     part,
			name:     flagPrefix + tag.Get("name"),
			path:     pathPrefix + strings.ReplaceAll(tag.Get("name"), "-", "_"),
			group:    cmp.Or(tag.Get("group"), group),
			fallback: tag.Get("default"),
			help:     tag.Get("help"),
			fileOnly: tag.Get("yaml") == "only",
			value:    fields.Field(i),
		}
		if tag.Get("yaml") == "-" {
			s.path = ""
		}
		all = append(all, s)
	}
	return all
}
