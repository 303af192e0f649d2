#!/bin/bash
# One key for each user of an application (examples/notes), the audit of a key at all of its vaults,
# and test_admin.c, on one constellation.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
examples=$(cd "$(dirname "$0")/../../../examples" && pwd)
export PLEIAD_HOME=$work/home
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
cd "$work" || exit 99
"$PLEIAD" dev up --sole-owner --replicas 1 --threshold 1 --vaults 2 > /dev/null || exit 99

json() { python3 -c "import json, sys; d = json.load(open('out')); sys.exit(not ($1))"; }
notes() { "$PLEIAD" sim run --as notes -- "$1" "$2" "$PLEIAD_HOME" "data/$3"; }
reads() { run 0 notes "$1" read "$2" && prints "^secret of $2\$"; }
is_denied() { run 1 notes "$1" read "$2" && says DENIED && test ! -s out; }
stage() {
    "$PLEIAD" profile stage --identity provider.pem --anchor "data/$1/anchor.json" \
        --descriptor "data/$1/note.key" --app notes --name notes-v2 "$2"
}

openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out provider.pem 2> /dev/null
provider=$(openssl pkey -in provider.pem -pubout -outform DER | sha256sum | cut -d' ' -f1)
sed -E "s/(42){32}/$provider/" "$examples/notes/policy.json" > policy.json
"$PLEIAD" sim measure --as notes -- "$NOTES_V1" > v1.profile
"$PLEIAD" sim measure --as notes -- "$NOTES_V2" > v2.profile
for user in alice bob; do
    mkdir -p "data/$user"
    "$PLEIAD" identity new --dir "$user" > /dev/null
    cp -r home/vaults home/replicas home/threshold home/vaults.profile home/authority "$user"
    "$PLEIAD" identity anchor --dir "$user" --out "data/$user/anchor.json"
    "$PLEIAD" grant issue --dir "$user" --type aes256_gcm --count 1 --policy policy.json \
        --set profiles.notes-v1=@v1.profile --out "data/$user/grant.json"
    ok "version 1 creates $user's key" run 0 notes "$NOTES_V1" enrol "$user"
    ok "and stores a note" run 0 notes "$NOTES_V1" write "$user" <<< "secret of $user"
    ok "the provider stages version 2" run 0 stage "$user" v2.profile
done
ok "staging gives no access" is_denied "$NOTES_V2" alice
ok "the operator of the vaults cannot promote it" run 1 "$CONSENT" home data/alice/note.key notes-v2 <<< yes
ok "nor can another user" run 1 "$CONSENT" bob data/alice/note.key notes-v2 <<< yes
ok "alice promotes it" run 0 "$CONSENT" alice data/alice/note.key notes-v2 <<< yes
ok "after seeing both measurements" json "d['plan']['current']['notes-v1'] == json.load(open('v1.profile'))
    and d['plan']['document']['profile'] == json.load(open('v2.profile'))"
ok "bob declines" run 0 "$CONSENT" bob data/bob/note.key notes-v2 <<< no
ok "which drops the proposal" run 1 "$CONSENT" bob data/bob/note.key notes-v2 <<< yes
ok "as he is told" says STAGED_NONE
ok "version 2 reads alice's note" reads "$NOTES_V2" alice
ok "and not bob's" is_denied "$NOTES_V2" bob
ok "version 1 still serves bob" reads "$NOTES_V1" bob
ok "alice retires version 1" run 0 "$PLEIAD" profile retire --dir alice --key data/alice/note.key notes-v1
ok "which then cannot read her note" is_denied "$NOTES_V1" alice

sed -E 's/[0-9a-f]{64}/'"$(printf '%064d' 0)"'/' v2.profile > zero.profile
ok "a placeholder measurement is not staged" run 1 stage bob zero.profile
ok "and the file is named" says 'zero.profile.*POLICY_PLACEHOLDER'

# ---- A split key: what an approver sees, and its audit ----

"$PLEIAD" key split --name disk -n 2 --generate 32 > /dev/null 2>&1
"$PLEIAD" policy render --key disk --json | python3 -c 'import json, sys
p = json.load(sys.stdin)[0]["policy"]
p["quotas"] = [{"id": "few", "ops": ["export"], "max": 2, "per": "1d", "by": "key"}]
json.dump(p, open("next.json", "w"))'
run 0 "$PLEIAD" approval request --as owner --key disk --op update-policy --policy next.json \
    --identity provider.pem --out ask.json
ok "an approver signs a change" run 0 "$PLEIAD" approval sign ask.json --identity provider.pem --details --yes
ok "and sees the policy once" test "$(grep -c '^The policy' err)" = 1
run 0 "$PLEIAD" approval show --json ask.json
ok "programs get the change once, too" json "[len(c['vaults']) for c in d['changes']] == [2]"

ok "audit verify --key checks every vault" run 0 "$PLEIAD" audit verify --key disk --json
ok "with its log and the key's entries" json "len(d) == 2 and all(v['entries'] > 1 and not v['error'] for v in d)"
printf 'log %s\nquorum none\n' 'sum.golang.org+033de0ae+Ac4zctda0e5eza+HJyk9SxEdh+s3Ux18htTTAD8OuAn8' > other.policy
ok "a policy that trusts other logs refuses them" run 1 "$PLEIAD" audit verify --key disk --policy other.policy
ok "--key does not go with a log" run 2 "$PLEIAD" audit verify --key disk ./log
ok "a log needs a policy" run 2 "$PLEIAD" audit verify ./log
ok "audit read --save creates its folder" run 0 "$PLEIAD" audit read --key disk --save saved/disk
ok "with its parents" test -d saved/disk
ok "a file in its place is refused" run 1 "$PLEIAD" audit read --key disk --save next.json
ok "by name" says 'next.json'

mkdir -m 700 card # the folder of an owner without a key file
cp -r home/vaults home/vaults.profile home/authority home/instance card
SECOND_VAULT=$(cut -d' ' -f1 home/run/vault-2.pid)
export SECOND_VAULT
sdk() { PLEIAD_HOME=card "$SDK_TEST" > sdk.tap 2>&1 && grep -q '^1\.\.[1-9]' sdk.tap || ! sed 's/^/# /' sdk.tap; }
ok "the SDK's lifecycle" sdk

kill -KILL "$SECOND_VAULT"
ok "a vault that is down fails the audit" run 3 "$PLEIAD" audit verify --key disk --deadline 1000
ok "and the other is still verified" test "$(grep -c verified out)" = 1
ok "--deadline ends the attempts to reach its log" run 3 "$PLEIAD" audit verify --policy other.policy \
    --deadline 200 "https://$(sed -n '2s/.*@//p' home/vaults)/log"
finish
