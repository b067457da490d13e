// Package tepui is a client of Tepui's masters. A [Scheduler] runs tasks to their end, a [Tree] has znodes, watches,
// locks and elections, and a [Framework] launches tasks on offers. They move between masters by themselves, and their
// calls take effect at most once. All methods are safe for concurrent use.
package tepui

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// Config says how to reach the masters.
type Config struct {
	// Masters are gRPC addresses, as host:port.
	Masters []string
	// CA holds certificates in PEM. It turns TLS on, and no other CA is trusted. To follow a file, use [Config.LoadTLS].
	CA []byte
	// Certificate is a client certificate. It needs CA.
	Certificate *tls.Certificate
	// Token returns a token that the cluster issued, or a JWT. It is called for each gRPC call and stream, and after a
	// denial, also concurrently.
	Token func() (string, error)
	// AllowPlaintextToken sends the token without TLS even to addresses other than loopback.
	AllowPlaintextToken bool
	// CallTimeout limits how long a call looks for a master that answers, unless its context ends sooner. It does not
	// limit the wait for a lock. Default: 30 s.
	CallTimeout time.Duration
	// SessionTimeout is how long a Tree's ephemeral znodes and locks outlive its last contact. Default: 10 s.
	SessionTimeout time.Duration

	files *tlsFiles // nil unless LoadTLS was called
}

// ConfigFromEnv reads the variables of the tepui command: TEPUI_MASTERS, TEPUI_TOKEN, TEPUI_TLS_CA, TEPUI_TLS_CERT,
// TEPUI_TLS_KEY and TEPUI_ALLOW_PLAINTEXT_TOKEN. It does not read the command's saved contexts.
func ConfigFromEnv() (Config, error) {
	var config Config
	masters := cmp.Or(os.Getenv("TEPUI_MASTERS"), "127.0.0.1:5060,127.0.0.1:5160,127.0.0.1:5260")
	for address := range strings.SplitSeq(masters, ",") {
		config.Masters = append(config.Masters, strings.TrimSpace(address))
	}
	allowed := strings.ToLower(os.Getenv("TEPUI_ALLOW_PLAINTEXT_TOKEN"))
	config.AllowPlaintextToken = slices.Contains([]string{"1", "true", "yes"}, allowed)
	if token := os.Getenv("TEPUI_TOKEN"); token != "" {
		config.Token = func() (string, error) {
			file, isFile := strings.CutPrefix(token, "@")
			if !isFile {
				return token, nil
			}
			text, err := os.ReadFile(file)
			if err != nil {
				return "", fmt.Errorf("TEPUI_TOKEN: %w", err)
			}
			return string(text), nil
		}
	}
	if err := config.LoadTLS(os.Getenv("TEPUI_TLS_CA"), os.Getenv("TEPUI_TLS_CERT"), os.Getenv("TEPUI_TLS_KEY")); err != nil {
		return Config{}, err
	}
	return config, nil
}

var tokenFormat = regexp.MustCompile(`^[\w.~+/-]+=*$`)

// bearer returns the header "authorization". Its errors quote no part of the token.
func (c Config) bearer() (string, error) {
	token, err := c.Token()
	if err != nil {
		return "", newError(ErrInvalidArgument, "cannot get the token: %v", err)
	}
	if token = strings.TrimSpace(strings.TrimPrefix(token, "\ufeff")); !tokenFormat.MatchString(token) {
		return "", newError(ErrInvalidArgument, "the token is empty or has invalid characters; copy it whole and without quotes")
	}
	return "Bearer " + token, nil
}

// transportTo checks the address, and returns the credentials with which to connect to it.
func (c Config) transportTo(address string) (credentials.TransportCredentials, error) {
	host, port, _ := net.SplitHostPort(address)
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 || host == "" {
		return nil, newError(ErrInvalidArgument, "the master's address %q is not host:port", address)
	}
	if c.CA == nil {
		if c.Certificate != nil {
			return nil, newError(ErrInvalidArgument, "a client certificate needs the cluster's CA certificate (TEPUI_TLS_CA)")
		}
		if c.Token != nil && !c.AllowPlaintextToken && host != "localhost" && !net.ParseIP(host).IsLoopback() {
			return nil, newError(ErrTLS, "the token would be sent without TLS to %s; give the cluster's CA certificate "+
				"(TEPUI_TLS_CA), or set AllowPlaintextToken (TEPUI_ALLOW_PLAINTEXT_TOKEN=1)", address)
		}
		return insecure.NewCredentials(), nil
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(c.CA) {
		return nil, newError(ErrInvalidArgument, "the CA (TEPUI_TLS_CA) holds no certificate in PEM")
	}
	config := &tls.Config{
		InsecureSkipVerify: true, // verifyMaster takes the place of the standard check
		VerifyConnection: func(state tls.ConnectionState) error {
			if err := verifyMaster(state.PeerCertificates, cmp.Or(c.renewedRoots(), roots), host); err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
			}
			return nil
		},
	}
	if c.Certificate != nil {
		config.GetClientCertificate = func(wanted *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if own := cmp.Or(c.renewedCertificate(), c.Certificate); wanted.SupportsCertificate(own) == nil {
				return own, nil
			}
			return &tls.Certificate{}, nil // The token may still do.
		}
	}
	return credentials.NewTLS(config), nil
}

var clusterCAName = regexp.MustCompile(`^Tepui CA [0-9a-f]{8,}$`)

// verifyMaster checks that the server is a master. A cluster's own CA signs only for that cluster, but also for its
// agents, so the certificate must name a master, and the address is ignored. An operator's CA may serve several
// clusters, so its certificates must match the address.
func verifyMaster(chain []*x509.Certificate, roots *x509.CertPool, host string) error {
	leaf, intermediates := chain[0], x509.NewCertPool()
	for _, certificate := range chain[1:] {
		intermediates.AddCert(certificate)
	}
	if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates}); err != nil {
		return err
	}
	if !slices.Equal(leaf.Issuer.Organization, []string{"Tepui"}) || !clusterCAName.MatchString(leaf.Issuer.CommonName) {
		return leaf.VerifyHostname(host)
	}
	for _, uri := range leaf.URIs {
		if uri.Scheme == "tepui" && uri.Host == "master" {
			return nil
		}
	}
	return fmt.Errorf("the certificate is for %v, not for a master; check the address and the port", leaf.URIs)
}
