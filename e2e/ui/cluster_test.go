package ui

import "testing"

// Three read-only gateways with an admin token, in front of a database that goes away.
func TestCluster(t *testing.T) {
	t.Parallel()
	const token = "0123456789abcdef-token"
	database := start(t, testedBinary(), append([]string{"topicd"}, storage(t)...)...)
	gateway := func(name string) *server {
		return serveAlone(t, testedBinary(), "--ydb=grpc://"+database.Topic+"/local", "--peer-listen=127.0.0.1:0", "--peer-name="+name, "--admin-token="+token, "--console-read-only")
	}
	first, second := gateway("first"), gateway("second")
	second.create("orders", object{"YdbShards": "2"})
	second.send("orders", "secret")

	b := first.browse()
	b.open(401, "/ui/queues/orders/messages")
	b.fill("form", "token", "wrong")
	b.follow(401, "form button")
	b.see("[role=alert]", "This is not the admin token")
	b.inspect("sign-in")
	b.fill("form", "token", token)
	b.follow(200, "form button")
	b.see(".preview", "secret")

	b.follow(200, ".tabs a")
	b.see("header", "Read-only")
	b.await(`/Owner of shard 0 (first Owner of shard 1 second|second Owner of shard 1 first)/.test(` + textOf("dl") + `)`)
	b.await(`!document.querySelector("main :is(button:not([data-copy]), input:not([type=hidden]), select, textarea):enabled")`)
	b.see("#counted-by", "starting with gateway “second”.")
	b.inspect("read-only")
	b.allow("403")
	b.script(`document.getElementById("attributes").requestSubmit()`) // as in a page from before a restart
	b.see("#attributes .unsent", "because the gateway runs with --console-read-only")
	b.follow(200, "header [href$=health]")
	b.see("#gateways tbody th", "first this gateway second")
	gateway("third")
	b.see("#gateways tbody th", "first this gateway second third")
	b.await(textOf("#gateways td .badge") + ` === "reachable reachable reachable"`)
	b.see("#checks", "connection passing")
	b.inspect("health")

	database.kill()
	b.see("#checks", "failing")
	b.see("#alerts", "This gateway is not ready")
	b.inspect("unhealthy")
	b.open(503, "/ui/queues/orders/messages")
	b.see("#failure", "The database is unavailable")
	b.inspect("unavailable")

	b.follow(401, "header form button")
	b.open(401, "/ui/health")
}
