package testgateway

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

var errUnreachable = errors.New("the gateway is unreachable")

// Connect returns a new client, and a function that breaks its connections and prevents new ones.
func (g *Gateway) Connect() (client *sqs.Client, cut func()) {
	l := &link{gateway: g}
	g.links = append(g.links, l)

	client = sqs.New(sqs.Options{
		Region:       "us-east-1",
		BaseEndpoint: aws.String("http://gateway"),
		Credentials:  credentials.NewStaticCredentialsProvider("test", "test", ""),
		HTTPClient:   &http.Client{Transport: &http.Transport{DialContext: l.dial, MaxIdleConnsPerHost: 100}},
	})
	return client, l.cut
}

// link is the network between one client and the gateway.
type link struct {
	gateway *Gateway

	mu          sync.Mutex
	broken      bool
	connections []net.Conn
}

func (l *link) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	p := l.gateway.process.Load()
	if p == nil {
		return nil, errUnreachable
	}
	conn, err := p.listener.Dial(ctx)
	if err != nil {
		return nil, err
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.broken {
		return nil, errors.Join(errUnreachable, conn.Close())
	}
	l.connections = append(l.connections, conn)
	return conn, nil
}

func (l *link) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.broken = true
	for _, conn := range l.connections {
		_ = conn.Close() // closing a pipe cannot fail
	}
}
