package main

import (
	"context"
	"fmt"
	"text/tabwriter"

	"sqsgate/gateway/admin"
)

// gatewaysCommand prints the gateways that serve a database, as a table.
type gatewaysCommand struct {
	adminPort
}

// Run prints the table.
func (c *gatewaysCommand) Run(ctx context.Context, p *process) error {
	var list admin.GatewayList
	err := c.fetch(ctx, "/api/gateways", &list)
	if err != nil {
		return err
	}
	if !list.Several {
		_, err := fmt.Fprintln(p.stdout, "The gateway is standalone: it was started without --peer-listen.")
		return err
	}
	out := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(out, "GATEWAY\tADDRESS\tQUEUES\tERROR")
	for _, g := range list.Gateways {
		name := quoted(g.Name)
		if g.Self {
			name += " (this one)"
		}
		_, _ = fmt.Fprintf(out, "%s\t%s\t%d\t%s\n", name, quoted(g.Address), g.Queues, orDash(g.Trouble))
	}
	if err := out.Flush(); err != nil {
		return err
	}
	if list.Trouble != "" {
		_, err = fmt.Fprintf(p.stdout, "warning: %s\n", quoted(list.Trouble))
	}
	return err
}
