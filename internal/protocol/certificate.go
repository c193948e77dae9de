package protocol

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"net/url"
	"slices"
)

// Scopes and fingerprints contain the names that this file derives, so they are a stored format.

// ClientName returns the SPIFFE ID or else the CertificateName of a connection's verified client,
// or "" if there is none. state may be nil.
func ClientName(state *tls.ConnectionState) string {
	if state == nil || len(state.VerifiedChains) == 0 {
		return ""
	}
	cert := state.VerifiedChains[0][0]
	if len(cert.URIs) == 1 && cert.URIs[0].Scheme == "spiffe" { // workloads may share a subject
		return cert.URIs[0].String()
	}
	return CertificateName(cert)
}

// CertificateName returns the subject of a certificate, or else its alternative names.
func CertificateName(cert *x509.Certificate) string {
	if subject := cert.Subject.String(); subject != "" {
		return subject
	}
	return "san:" + alternativeNames(cert)
}

// alternativeNames encodes the names in a fixed order, so that the result survives a renewal. A certificate without any name
// that crypto/x509 parses is identified by its public key.
func alternativeNames(cert *x509.Certificate) string {
	names := url.Values{"dns": slices.Clone(cert.DNSNames), "email": slices.Clone(cert.EmailAddresses)}
	for _, ip := range cert.IPAddresses {
		names.Add("ip", ip.String())
	}
	for _, uri := range cert.URIs {
		names.Add("uri", uri.String())
	}
	for _, values := range names {
		slices.Sort(values)
	}
	if encoded := names.Encode(); encoded != "" {
		return encoded
	}
	sum := sha256.Sum256(cert.RawSubjectPublicKeyInfo)
	return "key=" + hex.EncodeToString(sum[:])
}
