#!/bin/bash
# A release key that signs only for one enclave and with a manager's approval, and that only two
# managers can relax. Also grants, stage and promote, quotas and the audit log for typed keys.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
examples=$(cd "$(dirname "$0")/../../../examples" && pwd)
export PLEIAD_HOME=$work/home
cd "$work" || exit 99
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
pleiad() { "$PLEIAD" "$@"; }
refused() { run 1 "${@:2}" && says "$1" && test ! -s "$work/out"; }
enclave() { pleiad sim run --as "$1" --measured anchor.json -- "$PLEIAD" "${@:2}" --anchor anchor.json; }
ci() { enclave ci "$@" --identity ci.pem; }
approve() { run 0 pleiad approval sign "$2" --identity "$1/owner.pem" --yes --out "$3"; }
new_manager() { pleiad identity new --json --dir "$1" | sed 's/.*"owner_spki_sha256":"\([0-9a-f]*\)".*/\1/'; }
edit() { python3 -c "import json; p = json.load(open('$1')); $3; json.dump(p, open('$2', 'w'), separators=(',', ':'))"; }

pleiad dev up --sole-owner --replicas 1 --threshold 1 --vaults 2 > /dev/null
pleiad identity anchor --out anchor.json
for name in ci next; do pleiad sim measure --as "$name" --measured anchor.json -- "$PLEIAD" > "$name.profile"; done
sed -e "s/1\{64\}/$(new_manager ann)/" -e "s/\(12\)\{32\}/$(new_manager ben)/" \
    "$examples/release-enclave.json" > policy.json
new_manager eve > /dev/null
echo release > app.tar.gz
echo malware > evil.tar.gz
profile=(--set profiles.ci-v1=@ci.profile)
sign=(sign --key release --format ssh)
ask=(approval request --op sign --key release --format ssh)

ok "the key is created" run 0 pleiad key create --type ed25519 --name release --policy policy.json "${profile[@]}"
ok "its owner cannot sign" refused 'release: ' pleiad "${sign[@]}" app.tar.gz
ok "the enclave asks" run 0 ci "${ask[@]}" --out ask.json app.tar.gz
ok "and cannot sign without an approval" refused '1 approval from managers.*DENIED' ci "${sign[@]}" app.tar.gz
ok "nor with the unsigned request" refused 'nobody has signed' ci "${sign[@]}" --approval ask.json app.tar.gz
ok "somebody who is no manager approves" approve eve ask.json eve.json
ok "which does not count" refused '1 approval from managers.*DENIED' ci "${sign[@]}" --approval eve.json app.tar.gz
ok "a manager approves" approve ann ask.json approved.json
ok "and is shown the file's own hash" says "SHA-256 $(sha256sum < app.tar.gz | cut -c 1-64), in the SSH namespace \"file\""
ok "a manager asks for the details" run 0 pleiad approval sign ask.json --identity ann/owner.pem --yes --details --out long.json
ok "and is shown the parameter digest" says 'parameter digest [0-9a-f]{64}'
ok "the approval covers no other file" refused 'STATEMENT_PARAMS' ci "${sign[@]}" --approval approved.json evil.tar.gz
ok "nor another namespace" refused 'STATEMENT_PARAMS' ci "${sign[@]}" --namespace git --approval approved.json app.tar.gz
ok "nor another enclave" refused 'DENIED' enclave next "${sign[@]}" --identity ci.pem --approval approved.json app.tar.gz
{ printf '\xef\xbb\xbf'; sed 's/$/\r/' approved.json; } > mailed.json
ok "the enclave signs with it" run 0 ci "${sign[@]}" --approval mailed.json app.tar.gz
cp out app.sig
echo "ci $(pleiad key public --key release --format ssh)" > signers
ok "ssh-keygen accepts the signature" run 0 ssh-keygen -Y verify -f signers -I ci -n file -s app.sig < app.tar.gz
ok "the approval is spent" refused 'STATEMENT_(SPENT|USED)' ci "${sign[@]}" --approval approved.json app.tar.gz
ci "${ask[@]}" --out evil.json evil.tar.gz
edit evil.json forged.json "p['document']['message'] = json.load(open('ask.json'))['document']['message']"
ok "a request that shows another file's hash is refused" refused 'APPROVAL_FILE' \
    pleiad approval sign forged.json --identity ann/owner.pem --yes

# ---- Relaxing the policy
edit policy.json relaxed.json "del p['operations'][0]['when']"
change=(policy set relaxed.json "${profile[@]}" --key release --yes)
ok "the owner alone cannot relax it" run 1 pleiad "${change[@]}"
ok "the owner asks" run 0 pleiad approval request --op update-policy --policy relaxed.json "${profile[@]}" \
    --key release --as owner --identity owner-client.pem --out relax.json
approve ann relax.json one.json
ok "one manager is not enough" run 1 pleiad "${change[@]}" --as owner --identity owner-client.pem --approval one.json
ok "the enclave still needs an approval" refused '1 approval from managers.*DENIED' ci "${sign[@]}" app.tar.gz
approve ben one.json two.json
ok "two are" run 0 pleiad "${change[@]}" --as owner --identity owner-client.pem --approval two.json
ok "policy render" run 0 pleiad policy render --key release
ok "has the new version" prints ' 2  *current'
cp home/keys/release.key release.key
ok "now the enclave signs by itself, from a descriptor file" run 0 enclave ci sign --key release.key app.tar.gz
ok "the audit log" run 0 pleiad audit read --key release
ok "has the signature's input" prints "sign, version 1, input $(sha256sum < app.tar.gz | cut -c 1-64) .*apps/ci"

# ---- A key that an application makes, with a quota and an upgrade
edit "$examples/disk.json" app.json "p['operations'][0]['allow'] = ['mac']; p['staging'] = {'by': ['owner/*']}
p['quotas'] = [{'id': 'few', 'ops': ['mac'], 'max': 2, 'per': '1d', 'by': 'key'}]"
ok "a grant for HMAC keys" run 0 pleiad grant issue --type hmac_sha256 --policy app.json \
    --set profiles.billing-v1=@ci.profile --out grant.json
ok "makes no other type" refused 'of type hmac_sha256' enclave ci key create --type p256 --name hook --grant grant.json
ok "and serves no other enclave" refused 'hook: ' enclave next key create --type hmac_sha256 --name hook --grant grant.json
ok "the application creates its key" run 0 enclave ci key create --type hmac_sha256 --name hook --grant grant.json
ok "and uses it" run 0 enclave ci mac --key hook app.tar.gz
cp out tag
ok "its next build cannot" refused 'DENIED' enclave next mac --key hook app.tar.gz
ok "that build is staged" run 0 pleiad profile stage --key hook --app billing --name billing-v2 next.profile
run 0 pleiad profile review --key hook billing-v2
read -ra reviewed < <(sed -n 's/^To promote this.*: --yes/--yes/p' out)
ok "and promoted" run 0 pleiad profile promote --key hook "${reviewed[@]}"
ok "then it can" run 0 enclave next mac --key hook app.tar.gz
ok "with the same key" cmp out tag
ok "until the quota is used up" refused 'quota "few" is used up' enclave ci mac --key hook app.tar.gz

# ---- The owner under an approval, on secret input
edit policy.json kek.json "p['operations'][0].update(allow=['wrap'], to=['owner/*'])"
pleiad key create --type aes256_gcm --name kek --policy kek.json --set profiles.ci-v1=@ci.profile > /dev/null
ok "the owner asks without a client key" run 0 pleiad approval request --op wrap --key kek --context a --out wrap.json app.tar.gz
ok "the file does not hold the input" test "$(grep -c "$(basenc --base64url app.tar.gz | tr -d =)" wrap.json)" = 0
approve ann wrap.json wrap-approved.json
ok "another context is not approved" refused 'STATEMENT_PARAMS' pleiad wrap --key kek --context b --approval wrap-approved.json app.tar.gz
ok "this one is" run 0 pleiad wrap --key kek --context a --approval wrap-approved.json app.tar.gz
edit kek.json bad.json "p['operations'][0]['allow'] = ['warp']"
ok "a mistake in a policy is located" refused 'bad.json:1:[0-9]*: .*/operations/0/allow/0' \
    pleiad key create --type p256 --name bad --policy bad.json

# ---- Keys with the default policy share it at a vault
first=$(head -c 8 home/vaults) second=$(tail -n 1 home/vaults | head -c 8)
digest() { python3 -c "import json; print(json.load(open('home/keys/$1.key'))['vaults'][0]['policy_sha256'])"; }
policy_of() { pleiad policy render --key "$1" --json | python3 -c "import json, sys; print(json.dumps(json.load(sys.stdin)[0]['policy']))"; }
salt() { policy_of "$1" | grep -o '"salt": "[^"]*"'; }
for name in one two; do pleiad key create --type hmac_sha256 --name $name --vault "$first" > /dev/null; done
pleiad key create --type hmac_sha256 --name elsewhere --vault "$second" > /dev/null
policy_of one > default.json
pleiad key create --type hmac_sha256 --name own --vault "$first" --policy default.json > /dev/null
ok "two default keys have one policy" test "$(digest one)" = "$(digest two)"
ok "another vault sees another salt" test "$(salt one)" != "$(salt elsewhere)"
ok "a policy from a file gets a salt of its own" test "$(salt one)" != "$(salt own)"
edit default.json narrow.json "p['operations'][0]['allow'] = ['mac_verify']"
ok "one key's policy is narrowed" run 0 pleiad policy set --key one --yes narrow.json
ok "which stops that key" refused DENIED pleiad mac --key one app.tar.gz
ok "and not the other" run 0 pleiad mac --key two app.tar.gz
finish
