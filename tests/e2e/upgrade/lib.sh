# Sourced by the tests of this folder: a development constellation in the test's own directory.
# shellcheck shell=bash
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck disable=SC2034 # for the tests
here=$(realpath "$(dirname "$0")")
unset PLEIAD_HOME
cd "$work" || exit 99
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
pleiad() { "$PLEIAD" "$@"; }
# shellcheck disable=SC2034 # `id` is for the tests: the vaults' ids, from index 1
read_ids() { mapfile -t -O 1 id < <(cut -c 1-64 .pleiad/vaults); }
stop_vault() {
    local pid
    pid=$(cut -d' ' -f1 ".pleiad/run/vault-$1.pid")
    kill "$pid" && timeout 20 tail --pid "$pid" -s 0.02 -f /dev/null
}
# fails REGEX COMMAND...: the command must fail, and say so.
fails() { ! "${@:2}" > out 2> err && says "$1"; }
recovers() { run 0 pleiad key recover --key "$@" && cmp -s out secret; }
no_file() { ! compgen -G "$1" > /dev/null; }
# edit_policy KEY STATEMENTS: prints the key's policy after Python has changed it as `p`.
edit_policy() {
    pleiad policy render --key "$1" --json 2> /dev/null | python3 -c "import json, sys
p = next(v['policy'] for v in json.load(sys.stdin) if 'policy' in v)
$2
print(json.dumps(p))"
}
# Prints a principal for the key of a new identity in the folder $1.
new_manager() {
    pleiad identity new --dir "$1" > /dev/null 2>&1 &&
        echo "{'kind': 'key', 'spki_sha256': '$(pleiad identity show --dir "$1" --json |
            grep -oP '"owner_spki_sha256":"\K[0-9a-f]+')'}"
}
echo 'the secret' > secret
