package config

import "cmp"

// SQSTLS configures TLS on the SQS port.
type SQSTLS struct {
	Cert     string `name:"cert" placeholder:"FILE" help:"PEM certificate chain of the SQS port, which then serves only HTTPS. Reloaded when the file changes. Default: plain HTTP."`
	Key      string `name:"key" placeholder:"FILE" help:"PEM private key of --sqs-tls-cert."`
	ClientCA string `name:"client-ca" placeholder:"FILE" help:"PEM CA certificates. If set, clients of the SQS port must present a certificate that one of them issued."`
}

// AdminTLS configures TLS on the admin port.
type AdminTLS struct {
	Cert     string `name:"cert" placeholder:"FILE" help:"PEM certificate chain of the admin port, which then serves only HTTPS. Reloaded when the file changes. Default: plain HTTP."`
	Key      string `name:"key" placeholder:"FILE" help:"PEM private key of --admin-tls-cert."`
	ClientCA string `name:"client-ca" placeholder:"FILE" help:"PEM CA certificates. If set, the admin port requires a client certificate that one of them issued, except for /healthz and /readyz."`
}

func (g Gateway) validateTLS() error {
	return cmp.Or(g.SQSTLS.validate("sqs-tls-"), SQSTLS(g.AdminTLS).validate("admin-tls-"))
}

// validate leaves the value of the key setting out of its errors, in case it is the key itself.
func (t SQSTLS) validate(prefix string) error {
	switch {
	case t.Cert != "" && t.Key == "":
		return invalid(prefix+"cert", "", "needs --%skey", prefix)
	case t.Cert == "" && t.Key != "":
		return invalid(prefix+"key", "", "needs --%scert", prefix)
	case t.Cert == "" && t.ClientCA != "":
		return invalid(prefix+"client-ca", t.ClientCA, "needs --%scert", prefix)
	}
	return nil
}
