#!/bin/bash
# Mistakes of a new user. Each message must begin with the specific cause and give one remedy that applies.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
pleiad() { "$PLEIAD" "$@"; }
cd "$work" || exit 99
unset PLEIAD_HOME
trap '"$PLEIAD" dev down --dir "$work/.pleiad" > /dev/null; "$PLEIAD" dev down --dir "$work/team" > /dev/null 2>&1; rm -rf "$work"' EXIT

# is MESSAGE: the last line of $work/err, without the vault that gave it, matches this extended expression as a whole.
is() {
    tail -n 1 "$work/err" | sed -E 's/ \(vault [0-9a-f]{8} [^ ,)]+(, request id [^)]+)?\)//' | grep -qxE -e "pleiad: $1" ||
        { echo "# expected: $1"; sed 's/^/#   /' "$work/err"; return 1; }
}
# fails MESSAGE ARGUMENT...
fails() {
    local message=$1; shift
    ! pleiad "$@" > "$work/out" 2> "$work/err" && is "$message"
}
quietly() { "$@" > /dev/null 2> "$work/err" || { sed 's/^/# /' "$work/err"; exit 1; }; }
stop_vault() { kill "$(cut -d' ' -f1 ".pleiad/run/vault-$1.pid")"; }
rest='[^;]*'

ok "a wrong folder" fails ".pleiad: no Pleiad folder was found; name yours with --dir$rest" key list
ok "a key's name in a wrong folder" fails "db: there is no such descriptor file, and no folder $rest; name $rest--dir$rest" key recover --key db

quietly pleiad dev up --sole-owner --replicas 1 --threshold 1 --witnesses
for who in ci ann; do
    quietly openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out $who.pem
    quietly openssl pkey -in $who.pem -pubout -out $who.pub
done
quietly openssl genpkey -algorithm ed25519 -out ed.pem
quietly openssl genpkey -algorithm rsa -out rsa.pem
pleiad policy new signing --client ci.pub --approver ann.pub > policy.json
quietly pleiad key create --type p256 --name release --policy policy.json
quietly pleiad key create --type ed25519 --name plain --replicas 4
quietly pleiad key create --type aes256_gcm --name aes
quietly pleiad key split --name db --generate 32
echo 1 > one; echo 2 > two
sign=(sign --key release --identity ci.pem)
unapproved="denied: this needs 1 approval from managers/ann, $rest, and has 0; get their approval with pleiad approval request .DENIED."

# A client on another machine.
mkdir -m 700 client
client=(sign --dir client --key .pleiad/keys/release.key --identity ci.pem one)
ok "a client without an anchor" fails "a client needs an anchor, $rest; give --anchor $rest" "${client[@]}"
cp .pleiad/anchor.json client && cp -r .pleiad/authority/collateral client
ok "a client without the owner's root" fails "${rest}ends at a root that is not trusted$rest; ${rest}copy it from .roots. $rest" "${client[@]}"
cp -r .pleiad/authority client
ok "with the root, the anchor in its folder is enough" fails "$rest: $unapproved" "${client[@]}"
ok "and nothing else is printed" test "$(wc -l < "$work/err")" = 1
ok "an Ed25519 identity that the policy does not name" fails \
    "release: denied: ${rest}policy does not name; ${rest}pleiad policy explain --refused$rest" sign --key release --identity ed.pem one
ok "an identity from a pipe" fails "release: $unapproved" sign --key release --identity <(cat ci.pem) one

# Approvals.
ok "no approval" fails "release: $unapproved" "${sign[@]}" one
quietly pleiad approval request --op sign --key release --requester ci.pub --out request.json one
quietly pleiad approval sign request.json --identity ann.pem --yes --out ann.json
ok "an unsigned request" fails "release: nobody has signed approval 1 yet; ${rest}pleiad approval sign$rest" "${sign[@]}" --approval request.json one
ok "an approval for another file" fails "release: the approval ${rest}is for another file$rest; request one $rest" "${sign[@]}" --approval ann.json two

# Policies.
pleiad policy render --key plain --json > shown.json
ok "the output of policy render as a policy" fails "shown.json: this is a list, $rest; extract one with .jq $rest" policy set --key plain --yes shown.json
python3 -c 'import json; print(json.dumps(json.load(open("shown.json"))[0]["policy"]))' |
    sed 's/"replicas": 4/&, "unwitnessed_max": 0/' > extracted.json # each signature will need witnesses
ok "that remedy works" run 0 pleiad policy set --key plain --yes extracted.json
sed 's/"me"/"boss"/' policy.json > boss.json
ok "a new key's policy without owner/me" fails "boss.json: the policy has no key at principals.owner.me; $rest" key create --type p256 --name x --policy boss.json
ok "a changed policy without owner/me" fails "boss.json$rest must both call your key .me.; $rest" policy set --key plain --yes boss.json
sed 's/"sign"/"sing"/' policy.json > typo.json
ok "an unknown operation" fails "typo.json:[0-9]+:[0-9]+: ${rest}there is no operation .sing.$rest" key create --type p256 --name x --policy typo.json
sed 's/"owner_quorum": 1/"owner_quorum": "1"/' policy.json > quoted.json
ok "a value of the wrong type" fails "quoted.json:[0-9]+:[0-9]+: $rest; write a number without quotes $rest" key create --type p256 --name x --policy quoted.json

# Keys.
ok "a wrong key name" fails "releases: there is no key with this name$rest; list the names $rest" sign --key releases one
ok "signing with an AES key" fails "aes: a key of type aes256_gcm cannot sign; $rest" sign --key aes one
ok "exporting a key that is not exportable" fails "aes: denied: the key was not created exportable, $rest; use it inside the vault $rest" key export --key aes
ok "an unknown type" fails "--type takes one of ${rest}rsa2048$rest; see $rest" key create --type rsa --name x
ok "an invalid name" fails "a b: a key name has 1 to 128 letters$rest; $rest" key create --type p256 --name 'a b'
pleiad wrap --key aes --context x one > blob
ok "a wrong context" fails "aes: the blob was wrapped with another context$rest; give the context $rest" unwrap --key aes --context y blob
ok "an RSA file as P-256" fails "rsa.pem: it is rsa2048, not p256; $rest" key import --type p256 --name x rsa.pem
ok "too many replicas" fails "x: only 4 vaults are listed, $rest; ask for at most $rest" key create --type p256 --name x --replicas 5
head -c 65537 /dev/zero > big
ok "oversized input" fails "aes: the plaintext may have at most 65536 bytes .INPUT_SIZE." wrap --key aes big
quietly pleiad key freeze --key aes
ok "a frozen key" fails "aes: it is frozen; run .pleiad key unfreeze. as owner/me .STATE." wrap --key aes one

pleiad profile stage --all --vault --name next .pleiad/vaults.profile > "$work/out" 2>&1
ok "staging for a frozen key" grep -q "the key is frozen; run .pleiad key unfreeze. first" "$work/out"
ok "a constellation command on development vaults" fails "host9: .*no vault of this constellation.*" constellation remove host9
mv .pleiad/owner.pem owner.pem && cp ci.pem .pleiad/owner.pem
swapped="$rest: another key than this owner's has signed it; restore this folder's owner.pem $rest"
ok "another owner's key" fails "$swapped" sign --key plain one
ok "and a vault list signed with it" fails "$swapped" vault-list sign
mv owner.pem .pleiad/owner.pem

# Outages. These commands wait, so several run at once.
jobs=()
begin() { local name=$1; shift; "$PLEIAD" "$@" > /dev/null 2> "$name.err" & jobs+=($!); }
ended() { cp "$1.err" "$work/err" && is "$2"; }
two='127.0.0.1:[0-9]+, 127.0.0.1:[0-9]+'
lost="the vaults (seem to )?have lost their quorum, with only 2 of 4 answering; start $two, or check the network $rest"
stop_vault 3; stop_vault 4
begin recover key recover --key db --deadline 3000
begin sign sign --key plain one
begin split key split --name more --generate 32 --deadline 3000
wait "${jobs[@]}"
ok "splitting with vaults down" ended split "$rest: only 2 of 4 vaults answer; start the others, or give a smaller -n $rest"
ok "signing without a quorum" ended sign "plain: $lost"
ok "recovering without a quorum" ended recover "$rest: $lost"

jobs=()
quietly pleiad dev down
begin sign sign --key plain one
begin recover key recover --key db --deadline 500
begin create key create --type p256 --name x
begin freeze key freeze --key plain --deadline 500
wait "${jobs[@]}"
for command in sign recover create freeze; do
    ok "$command with all vaults down" ended $command "$rest: none of the 4 vaults answers; start $two, $two, or check the network$rest"
done

# A team. It adopts a folder all of whose vaults have been replaced.
export PLEIAD_HOME=$work/team
quietly pleiad team init ann --no-passphrase --dir empty
ok "a team without vaults" fails "x: the team has no vaults yet; add them $rest" key create --type p256 --name x --dir empty
quietly pleiad dev up --sole-owner --threshold 1 --vaults 2
quietly pleiad dev up --replace 1 --replace 2
quietly pleiad key create --type ed25519 --name plain --replicas 1
mkdir "$PLEIAD_HOME/log/adoption.log" # which stops the adoption before the vaults restart
ok "an interrupted adoption" run 1 pleiad team init ann --adopt --no-passphrase
rmdir "$PLEIAD_HOME/log/adoption.log"
openssl genpkey -algorithm ed25519 | openssl pkey -pubout > cyd.pub
quietly pleiad team add --role admin cyd=cyd.pub
ok "neither replaced vaults nor a new member hinder an adoption" run 0 pleiad team init ann --adopt --no-passphrase
quietly pleiad team invite --out invitation.json
quietly pleiad join invitation.json --dir ben --no-passphrase
ok "joining without being added" fails "plain: denied: this key is not a member of the team; ask $rest" sign --key plain --dir ben one
ok "an invitation as a request" fails "invitation.json: this is an invitation $rest; give it to .pleiad join. $rest" team apply invitation.json
mkdir requests
ok "a key's requests as a roster's" fails "requests: this is a folder, $rest; $rest with --approval requests .FILE_KIND." team apply requests
quietly pleiad approval request --op freeze --key plain --out freeze.json
ok "and one such request" fails "freeze.json: this is about a key, $rest; $rest with --approval freeze.json $rest" team apply freeze.json
ok "an unknown member" fails "zed: the team has no such member$rest; see $rest" team remove zed
ok "an exportable threshold key" fails "x: a threshold key cannot be exportable; leave out $rest" key create --type ed25519 --name x --threshold 2 --exportable
ok "a backup that does not exist" fails "none: no such file or folder; check the path $rest" constellation backup --verify none
kill "$(cut -d' ' -f1 "$PLEIAD_HOME/run/vault-4.pid")"
pleiad repair --all > "$work/out" 2>&1
ok "a listing without a majority blames no healthy vault" grep -qE ": 1 of 2 answer; start them$rest .RECORD_FEW.$" "$work/out"
quietly pleiad dev down
ok "a team's record with all vaults down" fails "other: none of the 2 vaults answers; start $two, or check the network $rest" sign --key other one
finish
