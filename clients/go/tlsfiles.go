package tepui

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
)

// tlsFiles are the PEM files of a Config. While a file is being replaced, its last usable content counts.
type tlsFiles struct {
	ca, cert, key string
	// LoadTLS has put these into the Config. If the program has set others since, the files do not count.
	loadedCA          []byte
	loadedCertificate *tls.Certificate

	roots       atomic.Pointer[x509.CertPool]
	certificate atomic.Pointer[tls.Certificate]
}

// LoadTLS sets CA and Certificate from PEM files, and skips empty names. Each new connection reads the files again, so
// that the program runs through a rotation of the CA.
func (c *Config) LoadTLS(caFile, certFile, keyFile string) error {
	// The error for a missing file would quote the key.
	if strings.Contains(caFile+certFile+keyFile, "-----BEGIN") {
		return newError(ErrInvalidArgument, "TEPUI_TLS_CA, TEPUI_TLS_CERT and TEPUI_TLS_KEY must name PEM files, and not hold their text")
	}
	// The program may change its working directory before the next connection.
	files := &tlsFiles{ca: absolute(caFile), cert: absolute(certFile), key: absolute(keyFile)}
	if caFile != "" {
		var err error
		if files.loadedCA, err = os.ReadFile(caFile); err != nil {
			return newError(ErrInvalidArgument, "TEPUI_TLS_CA: %v", err)
		}
	}
	if certFile != "" || keyFile != "" {
		pair, err := tls.LoadX509KeyPair(certFile, keyFile)
		if err != nil {
			return newError(ErrInvalidArgument, "TEPUI_TLS_CERT and TEPUI_TLS_KEY must both name PEM files: %v", err)
		}
		files.loadedCertificate = &pair
	}
	c.CA, c.Certificate, c.files = bytes.Clone(files.loadedCA), files.loadedCertificate, files
	return nil
}

// renewedRoots returns the CAs of the file, or nil if the Config's own count.
func (c Config) renewedRoots() *x509.CertPool {
	if c.files == nil || !bytes.Equal(c.CA, c.files.loadedCA) {
		return nil
	}
	if roots := x509.NewCertPool(); roots.AppendCertsFromPEM(readAgain(c.files.ca)) {
		c.files.roots.Store(roots)
	}
	return c.files.roots.Load()
}

// renewedCertificate returns the client certificate of the files, or nil if the Config's own counts.
func (c Config) renewedCertificate() *tls.Certificate {
	if c.files == nil || c.Certificate != c.files.loadedCertificate {
		return nil
	}
	if pair, err := tls.X509KeyPair(readAgain(c.files.cert), readAgain(c.files.key)); err == nil {
		c.files.certificate.Store(&pair)
	}
	return c.files.certificate.Load()
}

// readAgain returns nothing for a pipe, or a file that has become unreadable.
func readAgain(file string) []byte {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	content, _ := os.ReadFile(file)
	return content
}

func absolute(file string) string {
	file, _ = filepath.Abs(file)
	return file
}
