package client

import (
	"context"
	"fmt"
	"text/tabwriter"

	"sqsgate/gateway/admin"
	"sqsgate/internal/human"
)

// GatewaysCommand prints the gateways that serve a database, as a table.
type GatewaysCommand struct {
	AdminPort
}

// Run prints the table.
func (c *GatewaysCommand) Run(ctx context.Context, streams Streams) error {
	var list admin.GatewayList
	err := c.fetch(ctx, "/api/gateways", &list)
	if err != nil {
		return err
	}
	if !list.ClusterMode {
		_, err := fmt.Fprintln(streams.Stdout, "The gateway is standalone: it was started without --peer-listen.")
		return err
	}
	out := tabwriter.NewWriter(streams.Stdout, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(out, "GATEWAY\tADDRESS\tQUEUES\tERROR")
	for _, g := range list.Gateways {
		name := human.Escaped(g.Name)
		if g.Self {
			name += " (this one)"
		}
		_, _ = fmt.Fprintf(out, "%s\t%s\t%d\t%s\n", name, human.Escaped(g.Address), g.Queues, orDash(g.LastError))
	}
	if err := out.Flush(); err != nil {
		return err
	}
	if list.LastError != "" {
		_, err = fmt.Fprintf(streams.Stdout, "warning: %s\n", human.Escaped(list.LastError))
	}
	return err
}
