#!/usr/bin/env bash
# locksmith: four people with GnuPG keys hold a secret, and two of them unlock an enclave
packages=locksmith
targets='tools/pleiad-secret integrations/locksmith/pleiad-locksmithd integrations/locksmith/pleiad-locksmith-oneshot'
. "$(dirname "$0")/lib.sh"

people=(Alice Bob Carol Dave Eve) pids=()
clean_up() {
    local pid person
    for pid in "${pids[@]}"; do
        kill "$pid" 2> /dev/null || true
        wait "$pid" 2> /dev/null || true
    done
    for person in "${people[@]}"; do
        gpgconf --homedir "$work/$person" --kill gpg-agent 2> /dev/null || true
        gpgconf --homedir "$work/$person" --remove-socketdir 2> /dev/null || true
    done
}
export GNUPGHOME=$work/nobody
unset KEYMAKER_URL KEYMAKER_PCR_POLICY_JSON

as() { GNUPGHOME=$work/$1 "${@:2}"; }
# until_true COMMAND...: waits for at most 30 seconds.
until_true() {
    for _ in {1..600}; do
        if "$@"; then return; fi
        sleep 0.05
    done
    die "timed out: $*"
}

step "Five people create OpenPGP keys, each in their own GnuPG"
declare -A algorithms=([Bob]='rsa2048 rsa2048' [Carol]='nistp256 nistp256')
for person in "${people[@]}"; do
    read -r signing encryption <<< "${algorithms[$person]-ed25519 cv25519}"
    mkdir -m 700 "$person"
    echo disable-dirmngr > "$person/gpg.conf"
    echo disable-scdaemon > "$person/gpg-agent.conf"
    gpg=(as "$person" gpg --batch --quiet --passphrase '')
    fingerprint=$("${gpg[@]}" --status-fd 1 --quick-generate-key "$person" "$signing" sign 1y |
        awk '$2 == "KEY_CREATED" { print $4 }')
    "${gpg[@]}" --quick-add-key "$fingerprint" "$encryption" encr 1y
    [[ $person == Eve ]] || "${gpg[@]}" --export --armor >> keyring.asc
    printf '    %-6s %-9s %s\n' "$person" "$signing" "$fingerprint"
done

step "Four of them become holders, and a secret is encrypted to their quorum"
expect 0 '2 of 4' pleiad secret new keyring.asc --threshold 2
expect 0 'database_url.asc' pleiad secret add database_url <<< 'postgres://db/app'

step "The enclave starts on simulated Nitro hardware, and is locked"
mkdir -m 700 .pleiad .pleiad/machine-0
pleiad-simd --new-authority .pleiad/authority > /dev/null
pleiad-simd --dir .pleiad/machine-0 --authority .pleiad/authority 2> machine.log &
pids+=($!)
until_true test -S .pleiad/machine-0/simd.sock
pleiad sim measure --tee nitro --as app -- pleiad-locksmithd > app.profile
pleiad sim measure --tee nitro --as other -- pleiad-locksmithd > other.profile
pleiad sim run --tee nitro --as app -- pleiad-locksmithd --bundle .caution/secrets/bundle.json \
    --listen 127.0.0.1:0 --socket keys.sock 2> enclave.log &
pids=($! "${pids[@]}")
until_true grep -qs '"ready"' enclave.log
address=$(sed -n 's/.*"listen":"\([^"]*\)".*/\1/p' enclave.log)
expect 0 '^locked; shards missing: 2' pleiad secret status --socket keys.sock
send=(pleiad secret send --to "$address" --profile app.profile --yes)
pcr0=$(sed 's/.*"pcr0":\["\([0-9a-f]*\)".*/\1/' app.profile)
# A sender that shares no code with Pleiad, and can misbehave. Its arguments: the position, and what to do wrong.
faulty_sender() {
    "$source_dir/tests/harness/shard_sender.py" .caution/secrets/bundle.json "$address" .pleiad/authority/root.pem \
        "$pcr0" "$@"
}

step "Alice verifies the enclave and sends her shard"
expect 0 '1 more shard is needed' as Alice "${send[@]}"

step "A fifth key is refused, by the command and by the enclave"
expect 1 'Eve.*HOLDER_UNKNOWN' as Eve "${send[@]}"
expect 1 'from the key [0-9A-F]{16}, matches no holder' as Eve faulty_sender 2 stranger

step "Carol expects another measurement, so she sends nothing"
expect 1 "$pcr0.*PROFILE_MEASUREMENT" as Carol pleiad secret send --to "$address" --profile other.profile --yes

step "A corrupt shard and a repeated one are refused by name"
expect 1 'Dave.*SHARD_CORRUPT' as Dave faulty_sender 4 corrupt
expect 1 'Alice.*SHARD_REPEATED' as Alice "${send[@]}"

step "The collection has continued, and Bob's shard completes the quorum"
expect 0 'the enclave is unlocked' as Bob "${send[@]}"
expect 0 '^unlocked' pleiad secret status --socket keys.sock

step "The application gets its secret"
expect 0 "^export database_url='postgres://db/app'$" \
    pleiad-locksmith-oneshot --socket keys.sock --secrets .caution/secrets
expect 0 '^postgres://db/app$' \
    pleiad secret exec --socket keys.sock --secrets .caution/secrets -- printenv database_url
