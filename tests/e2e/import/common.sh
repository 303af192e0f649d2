# Sourced by the tests here: a running constellation in a private folder, and common checks.
# shellcheck shell=bash source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
unset PLEIAD_HOME
cd "$work" || exit 99
trap '"$PLEIAD" dev down --dir "$work/.pleiad" > /dev/null 2>&1; rm -rf "$work"' EXIT
pleiad() { "$PLEIAD" "$@"; }
json() { python3 -c "import json,sys; d=json.load(open('$work/out')); sys.exit(not ($1))"; }
# refused STATUS PATTERN ARGUMENTS...: the command fails with that message and prints nothing.
refused() { run "$1" pleiad "${@:3}" && says "$2" && test ! -s "$work/out"; }
# has_public NAME PEM: the vault's key is the one in this file, according to openssl.
has_public() { run 0 pleiad key public --key "$1" && openssl pkey -in "$2" -pubout | cmp - "$work/out"; }
# exports NAME FILE: the vault's key has exactly these bytes.
exports() { run 0 pleiad key export --key "$1" && cmp "$work/out" "$2"; }
hex() { od -An -v -tx1 "$1" | tr -d ' \n'; }
# edited FILE STATEMENT: prints the JSON document d after a Python statement has changed it.
edited() { python3 -c "import json; d=json.load(open('$1')); $2; print(json.dumps(d, indent=2))"; }

openssl genpkey -algorithm ed25519 -out ed25519.pem
openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 -out p256.pem
ok "dev up" run 0 pleiad dev up --sole-owner --replicas 1 --threshold 1 --vaults 2
