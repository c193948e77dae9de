# Copy this file to /etc/idem/NAME.yaml, then: systemctl enable --now idem-proxy@NAME
# All settings: idemctl proxy --help. Check a file: idemctl proxy --config /etc/idem/NAME.yaml --check
listen: 127.0.0.1:8080
to: http://127.0.0.1:3000
scope: shop
credentials: Authorization # the header that identifies a caller
routes:
  POST /charges: {policy: payments, key: required}
