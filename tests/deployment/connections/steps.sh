# shellcheck shell=bash
# The functions that the lines of steps.txt use.

# vault N FIELD: a field of the vault with this number, such as vault_id or endpoint.
vault() { pleiad dev status --json --dir .pleiad | jq -r ".vaults[] | select(.number == $1) | .$2"; }
holders() { jq -r '(.descriptor // .).vaults[].vault_id' ".pleiad/keys/$1.key"; }
spare_for() { pleiad dev status --json | jq -r '.vaults[].vault_id' | grep -vFf <(holders "$1") | head -n 1; }
# waiting: the id of the request that waits for this folder's member.
waiting() { pleiad approve --json | sed 's/.*"id":"\([0-9a-f]*\)".*/\1/'; }
# as BUILD COMMAND...: runs `pleiad` as this build of an attested application.
as() {
    pleiad sim run --socket .pleiad/machine-0/simd.sock --as "$1" --measured anchor.json -- \
        pleiad "${@:2}" --anchor anchor.json
}
measure() { pleiad sim measure --as "$1" --measured anchor.json -- pleiad; }
# quorum COMMAND...: runs it with a second administrator's signature.
quorum() { "$@" --sign-with .pleiad/ben/identity.pem; }
# serving COMMAND...: starts a server, waits for its first line, and stops it when the step ends.
serving() {
    rm -f ready && mkfifo ready
    "$@" > ready &
    server=$!
    trap 'kill "$server"; wait "$server"' EXIT
    read -r _ < ready
}
