//go:build e2e

package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"testing"

	"sqsgate/topicd"
)

// Deployment is a gateway with its topic server on one data directory. Its
// methods may be called by one goroutine at a time, except those that return
// addresses and clients.
type Deployment struct {
	t       testing.TB
	dataDir string
	flags   []string // additional flags for serve
	topics  []string // additional flags for topicd
	split   bool     // topicd is a separate process
	shards  int      // of the queues that Actions.Create creates; 0 = the default
	root    string   // directory for everything created on a cluster; "" without a cluster

	mu      sync.Mutex // guards what follows
	gateway *proc      // nil while stopped
	others  []*proc    // additional running gateways, with a separate topicd
	topicd  *proc      // nil while stopped, and always nil unless split
	last    addresses  // of the latest start

	gatewayLog, topicdLog tail
}

const (
	embedded = "embedded" // sqsgate serve, without a profile
	separate = "separate" // sqsgate serve --ydb and sqsgate topicd, with a profile
	sharded  = "sharded"  // the same, and every queue has three shards
)

// eachDeployment runs a test on both deployments, started and ready, in parallel with other tests. flags are
// passed to serve.
func eachDeployment(t *testing.T, test func(t *testing.T, d *Deployment), flags ...string) {
	t.Helper()
	t.Parallel()
	names := []string{embedded, separate}
	if cluster() != "" {
		names = names[1:]
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newDeployment(t, name, flags...))
		})
	}
}

// eachSurface runs a test of the SQS API on both deployments. With several gateways it also runs on sharded queues.
func eachSurface(t *testing.T, test func(t *testing.T, d *Deployment), flags ...string) {
	t.Helper()
	eachDeployment(t, test, flags...)
	if gateways() > 1 {
		t.Run(sharded, func(t *testing.T) {
			t.Parallel()
			test(t, startDeployment(t, &Deployment{flags: flags, split: true, shards: 3}))
		})
	}
}

// newDeployment starts one deployment, which ends with the test.
func newDeployment(t testing.TB, name string, flags ...string) *Deployment {
	t.Helper()
	if cluster() != "" && name == embedded {
		t.Skip("no test of the embedded server: SQSGATE_E2E_YDB names a cluster")
	}
	return startDeployment(t, &Deployment{flags: flags, split: name == separate})
}

// newCluster starts a gateway and a topic server with the given cluster profile.
func newCluster(t testing.TB, profile topicd.Profile) *Deployment {
	t.Helper()
	return startDeployment(t, &Deployment{split: true, topics: []string{"--topicd-profile", string(profile), clockOffset}})
}

// startDeployment starts a deployment. A separate topicd without flags of its own gets profileFlags.
func startDeployment(t testing.TB, d *Deployment) *Deployment {
	t.Helper()
	if d.topics == nil {
		d.topics = profileFlags()
	}
	d.attach(t)
	d.Start()
	return d
}

// attach gives the deployment a data directory, and makes it end with the test. It starts no process.
func (d *Deployment) attach(t testing.TB) {
	d.t, d.dataDir = t, filepath.Join(t.TempDir(), "data")
	t.Cleanup(func() {
		d.Kill()
		d.sweep()
		if t.Failed() {
			t.Logf("gateway log:\n%s", &d.gatewayLog)
			if d.split {
				t.Logf("topicd log:\n%s", &d.topicdLog)
			}
		}
	})
}

// Start starts the stopped processes on the same data. A topicd that was killed under a running gateway
// reuses its old port; everything else gets new ports.
func (d *Deployment) Start() {
	d.t.Helper()
	if d.split {
		d.StartTopicd()
	}
	d.StartGateway()
}

// StartTopicd starts the separate topic server.
func (d *Deployment) StartTopicd() {
	d.t.Helper()
	if !d.split || cluster() != "" || d.proc(&d.topicd) != nil {
		return
	}
	listen := ownLoopback() + ":0"
	if d.proc(&d.gateway) != nil {
		listen = d.addresses().Topic // what the gateway dials
	}
	args := append([]string{"topicd", "--data-dir", d.dataDir, "--topic-listen", listen}, d.topics...)
	p := launch(d.t, "topicd", &d.topicdLog, args...)
	d.set(&d.topicd, p)
}

// ownLoopback is an address at which a port stays free while its server is restarted. At 127.0.0.1
// other tests' listeners and the local ends of their connections take ports all the time.
func ownLoopback() string {
	if runtime.GOOS != "linux" { // other systems have only 127.0.0.1 by default
		return "127.0.0.1"
	}
	return fmt.Sprintf("127.1.%d.%d", rand.IntN(256), 1+rand.IntN(254))
}

// StartGateway starts the gateway.
func (d *Deployment) StartGateway() {
	d.t.Helper()
	if d.proc(&d.gateway) != nil {
		return
	}
	args := []string{"serve", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"}
	if d.split {
		args = append(args, "--ydb", d.TopicDSN())
		args = append(args, d.roots()...)
	} else {
		args = append(args, "--topic-listen", "127.0.0.1:0", "--data-dir", d.dataDir)
	}
	if d.split && gateways() > 1 {
		args = append(args, "--peer-listen", "127.0.0.1:0", "--peer-secret", "a secret of gateways", "--stop-delay", "1s")
	}
	args = append(args, d.flags...)
	p := launch(d.t, "gateway", &d.gatewayLog, args...)
	var others []*proc
	if d.split {
		for i := range gateways() - 1 {
			others = append(others, launch(d.t, fmt.Sprint("gateway ", i+2), &d.gatewayLog, args...))
		}
	}
	d.mu.Lock()
	d.others = others
	d.mu.Unlock()
	d.set(&d.gateway, p)
}

// takeOthers removes and returns the additional gateways, which the caller must stop.
func (d *Deployment) takeOthers() []*proc {
	d.mu.Lock()
	defer d.mu.Unlock()
	others := d.others
	d.others = nil
	return others
}

// Kill sends SIGKILL to all processes.
func (d *Deployment) Kill() {
	d.KillGateway()
	d.KillTopicd()
}

// KillGateway sends SIGKILL to every gateway, which also kills an embedded topic server.
func (d *Deployment) KillGateway() {
	for _, p := range d.takeOthers() {
		p.kill()
	}
	if p := d.proc(&d.gateway); p != nil {
		p.kill()
		d.set(&d.gateway, nil)
	}
}

// KillTopicd sends SIGKILL to a separate topic server.
func (d *Deployment) KillTopicd() {
	if p := d.proc(&d.topicd); p != nil {
		p.kill()
		d.set(&d.topicd, nil)
	}
}

// Stop sends SIGTERM to all processes, the gateway first. Each must exit with status 0 in time.
func (d *Deployment) Stop() {
	d.t.Helper()
	for _, p := range d.takeOthers() {
		if err := p.stop(); err != nil {
			d.t.Error(err)
		}
	}
	for _, which := range []**proc{&d.gateway, &d.topicd} {
		p := d.proc(which)
		if p == nil {
			continue
		}
		if err := p.stop(); err != nil {
			d.t.Error(err)
		}
		d.set(which, nil)
	}
}

// Restart is a graceful stop and a new start on the same data.
func (d *Deployment) Restart() {
	d.t.Helper()
	d.Stop()
	d.Start()
}

// Endpoint is the URL of the SQS API.
func (d *Deployment) Endpoint() string { return "http://" + d.addresses().SQS }

// AdminURL is the URL of the admin port, without a path.
func (d *Deployment) AdminURL() string { return "http://" + d.addresses().Admin }

// TopicDSN is the address of the Topic API with its database, for a YDB client.
func (d *Deployment) TopicDSN() string {
	if dsn := cluster(); dsn != "" {
		return dsn
	}
	return "grpc://" + d.addresses().Topic + "/local"
}

// GatewayPID returns the process ID of the gateway, or 0 if it is stopped.
func (d *Deployment) GatewayPID() int {
	if p := d.proc(&d.gateway); p != nil {
		return p.cmd.Process.Pid
	}
	return 0
}

// GatewayLog returns the end of the gateway's log, across restarts.
func (d *Deployment) GatewayLog() string { return d.gatewayLog.String() }

// gateways returns the number of gateways per separate topic server. Each request goes to a random one.
func gateways() int {
	n, err := strconv.Atoi(os.Getenv("SQSGATE_E2E_GATEWAYS"))
	if err != nil {
		return 1
	}
	return n
}

// anyGateway is the address of one of the gateways.
func (d *Deployment) anyGateway() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := rand.IntN(len(d.others) + 1); i > 0 {
		return d.others[i-1].addr.SQS
	}
	return d.last.SQS
}

// admins are the addresses of the admin ports of all gateways.
func (d *Deployment) admins() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := []string{d.last.Admin}
	for _, p := range d.others {
		list = append(list, p.addr.Admin)
	}
	return list
}

// Endpoints returns the comma-separated URLs of all gateways.
func (d *Deployment) Endpoints() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := "http://" + d.last.SQS
	for _, p := range d.others {
		list += ",http://" + p.addr.SQS
	}
	return list
}

func (d *Deployment) addresses() addresses {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.last
}

func (d *Deployment) proc(which **proc) *proc {
	d.mu.Lock()
	defer d.mu.Unlock()
	return *which
}

func (d *Deployment) set(which **proc, p *proc) {
	d.mu.Lock()
	defer d.mu.Unlock()
	*which = p
	if p == nil {
		return
	}
	if p.addr.SQS != "" {
		d.last.SQS, d.last.Admin = p.addr.SQS, p.addr.Admin
	}
	if p.addr.Topic != "" {
		d.last.Topic = p.addr.Topic
	}
}
