package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

func main() {
	if err := run(context.Background(), os.Args[1:], os.Stdout); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, stdout io.Writer) error {
	if len(args) != 0 && len(args) != 2 {
		return errors.New("usage: names [RELEASED ALLOWED]")
	}

	names, err := exportedNames(ctx, ".")
	if err != nil {
		return err
	}
	if len(args) == 0 {
		_, err := fmt.Fprintln(stdout, strings.Join(names, "\n"))
		return err
	}

	released, err := os.ReadFile(args[0])
	if err != nil {
		return err
	}
	allowed, err := os.ReadFile(args[1])
	if err != nil {
		return err
	}

	return check(names, strings.Fields(string(released)), args[1], string(allowed))
}
