# shellcheck shell=bash
# Makes keys and certificates with openssl. A KEY is a curve such as P-256, or a number of bits for RSA.

# certify PATH KEY ISSUER EXTENSION...: writes PATH.key and PATH.crt. ISSUER is the PATH of a CA. A root is its own issuer.
certify() {
  local path=$1 issuer=$3 options extension log
  case $2 in
  P-*) options=(-newkey ec -pkeyopt "ec_paramgen_curve:$2") ;;
  *) options=(-newkey "rsa:$2") ;;
  esac
  if [ "$issuer" != "$path" ]; then
    options+=(-CA "$issuer.crt" -CAkey "$issuer.key")
    # As public CAs do, a P-384 key signs with SHA-384.
    [[ $(openssl pkey -in "$issuer.key" -noout -text_pub) != *P-384* ]] || options+=(-sha384)
  fi
  for extension in "${@:4}"; do options+=(-addext "$extension"); done
  log=$(openssl req -x509 -config /dev/null -nodes -days 2 -subj "/CN=${path##*/}" "${options[@]}" \
    -keyout "$path.key" -out "$path.crt" 2>&1) || { echo "$log" >&2; return 1; }
}

# certify_loopback PATH [KEY]: makes a self-signed certificate for 127.0.0.1. PATH.pem is a broker's key store with it.
certify_loopback() {
  certify "$1" "${2:-P-256}" "$1" subjectAltName=IP:127.0.0.1 basicConstraints=CA:FALSE
  cat "$1.key" "$1.crt" >"$1.pem"
}

# write_der PATH FILE: converts a certificate to the format that firmware embeds.
write_der() { openssl x509 -in "$1.crt" -outform der -out "$2"; }
