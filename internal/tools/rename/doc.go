// Command rename changes the module path to the location where the module is hosted:
//
//	make rename-module MODULE=example.org/team/sqsgate
//
// It rewrites go.mod, imports and other quoted package paths, the linter's configuration and the
// module in examples/. It can be run again to change the path later.
package main
