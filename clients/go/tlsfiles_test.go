package tepui

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// selfSigned returns a certificate that is its own CA, and its key.
func selfSigned() (cert, key []byte) {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: []string{"localhost"}, NotAfter: time.Now().Add(time.Hour)}
	signed := must(x509.CreateCertificate(rand.Reader, template, template, public, private))
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(private))})
}

func TestEachHandshakeUsesTheLastUsableContentOfThePEMFiles(t *testing.T) {
	directory := t.TempDir()
	write := func(variable string, content []byte) {
		t.Setenv(variable, filepath.Join(directory, variable))
		expect(t, os.WriteFile(os.Getenv(variable), content, 0o600), nil)
	}
	oldCert, oldKey := selfSigned()
	newCert, newKey := selfSigned()
	write("TEPUI_TLS_CA", oldCert)
	write("TEPUI_TLS_CERT", oldCert)
	write("TEPUI_TLS_KEY", oldKey)
	transport := must(must(ConfigFromEnv()).transportTo("localhost:1"))
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	// The server has this certificate, and accepts only the same one from the client.
	handshake := func(cert, key []byte) error {
		server := &tls.Config{
			Certificates: []tls.Certificate{must(tls.X509KeyPair(cert, key))}, NextProtos: []string{"h2"},
			ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool(),
		}
		server.ClientCAs.AppendCertsFromPEM(cert)
		near, far := must(net.Dial("tcp", listener.Addr().String())), must(listener.Accept())
		defer near.Close()
		defer far.Close()
		go transport.ClientHandshake(t.Context(), "localhost:1", near)
		return tls.Server(far, server).Handshake()
	}
	write("TEPUI_TLS_CA", nil)
	write("TEPUI_TLS_CERT", newCert)
	expect(t, handshake(oldCert, oldKey), nil)
	write("TEPUI_TLS_CA", newCert)
	write("TEPUI_TLS_KEY", newKey)
	expect(t, handshake(newCert, newKey), nil)
	write("TEPUI_TLS_CA", nil)
	if handshake(oldCert, oldKey) == nil {
		t.Fatal("the replaced CA is trusted again")
	}
	expect(t, handshake(newCert, newKey), nil)
}
