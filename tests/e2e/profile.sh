#!/bin/bash
# The upgrade gate from end to end: version 2 of an app reads the key of version 1 once its owner promoted it.
. "$(dirname "$0")/lib.sh"
examples=$(cd "$(dirname "$0")/../../examples" && pwd)
export PLEIAD_HOME=$work/home
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
cd "$work" || exit 99
json() { python3 -c "import json,sys; d=json.load(open('$work/out')); sys.exit(not ($1))"; }
# A version is a program with another measured file beside it.
version() { v=$1; shift; "$PLEIAD" sim run --as billing --measured anchor.json --measured "$v/release" -- "$PLEIAD" "$@"; }
recover() { version "$1" key recover --anchor anchor.json --descriptor disk.key; }
profile() { verb=$1; shift; "$PLEIAD" profile "$verb" --anchor anchor.json --descriptor disk.key "$@"; }
stage() { profile stage --identity ci.pem --app billing --name "billing-$1" --claim "commits=a1..$1" "$1.profile"; }
# The whole id of the proposal that waits for a version.
id() {
    profile list --json 2> /dev/null | python3 -c 'import base64, json, sys
print({base64.urlsafe_b64decode(p["id"] + "=").hex() for v in json.load(sys.stdin) for p in v.get("pending", [])
       if p["document"]["name"] == sys.argv[1]}.pop())' "billing-$1"
}
all() { test "$(grep -c "$1" "$work/out")" = 3; }
# What a review of this proposal of this key ends with: a promotion without a question is of that, and no other.
seen() {
    "$PLEIAD" profile review --json --deadline 1500 --anchor anchor.json --descriptor "$1" "$2" 2> /dev/null | python3 -c 'import json, sys
print({v["becomes"] for v in json.load(sys.stdin) if "becomes" in v}.pop())' 2> /dev/null
}
promote() { profile promote --yes --seen "$(seen disk.key "${!#}")" "$@"; }

"$PLEIAD" dev up --sole-owner --vaults 3 > /dev/null
"$PLEIAD" identity anchor --out anchor.json
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out ci.pem 2> /dev/null
for v in v1 v2 v3; do
    mkdir $v; echo "release $v" > $v/release
    "$PLEIAD" sim measure --as billing --measured anchor.json --measured $v/release -- "$PLEIAD" > $v.profile
done
python3 - "$examples/../tests/e2e/disk.json" "$(openssl pkey -in ci.pem -pubout -outform DER | sha256sum | cut -d' ' -f1)" << 'END'
import json, sys
policy = json.load(open(sys.argv[1]))
policy["principals"]["platforms"] = {"ci": {"kind": "key", "spki_sha256": sys.argv[2]}}
policy["staging"] = {"by": ["platforms/*", "owner/*"]}
json.dump(policy, open("staged.json", "w"))
END
"$PLEIAD" grant issue --policy staged.json --set profiles.billing-v1=@v1.profile --out grant.json
ok "version 1 makes its key" run 0 version v1 key split --name disk -n 3 --generate 32 --grant grant.json --anchor anchor.json --descriptor disk.key
ok "and recovers it" run 0 recover v1
cp out first

ok "version 2 does not" run 1 recover v2
ok "each vault refuses it" says 'all 3 vaults: .*DENIED'
why=$(sed -n 's/.*the key.s owner can see why with pleiad policy explain --refused \([A-Za-z0-9_-]*\).*/\1/p' "$work/err" | head -1)
explain() { "$PLEIAD" policy explain --anchor anchor.json --descriptor disk.key "$@"; }
ok "whose number the owner can look up" run 0 explain --refused "$why"
ok "it was that build" prints "asked 20.* by attested code with the mrenclave $(sed 's/.*"mrenclave":\["\(......\).*/\1/' v2.profile)"
ok "which nobody else can" run 1 explain --refused "$why" --identity ci.pem
ok "of a number that none gave nothing is known" run 1 explain --refused AAAAAAAAAAAAAAAAAAAAAA
ok "and that is said" says NUMBER_UNKNOWN
ok "the platform stages it" run 0 stage v2
ok "at all three" all 'waits for the owner'
ok "which gives no access" run 1 recover v2
ok "nothing came out" test ! -s "$work/out"
ok "the platform may not promote it" run 1 promote --identity ci.pem "$(id v2)"
ok "nor see what waits" run 1 profile list --identity ci.pem
ok "nor retire version 1" run 1 profile retire --identity ci.pem billing-v1
ok "the owner sees it" run 0 profile list
ok "and by whom" all 'billing-v2.*platforms/ci'
ok "he reviews it" run 0 profile review billing-v2
ok "what the platform says" prints 'commits=a1..v2'
ok "what would be new" prints "^new Profile billing-v2: .*$(sed 's/.*"mrenclave":\["\([0-9a-f]*\)"\].*/\1/' v2.profile)"
ok "beside what is old" prints "^    Profile billing-v1: .*$(sed 's/.*"mrenclave":\["\([0-9a-f]*\)"\].*/\1/' v1.profile)"
ok "and what it may do" prints '^    \[boot\] apps/billing may export'
ok "without a word of assent nothing changes" run 1 profile promote billing-v2 < /dev/null
ok "version 2 is refused still" run 1 recover v2
ok "nor does assent to a mere name" run 1 profile promote --yes billing-v2
ok "nor to an id alone" run 1 profile promote --yes "$(id v2)"
ok "he promotes it" run 0 promote "$(id v2)"
ok "version 2 reads the key" run 0 recover v2
ok "the same key" cmp out first
ok "so does version 1" run 0 recover v1
ok "until it is retired" run 0 profile retire billing-v1
ok "which is at once" run 1 recover v1
ok "and said again, changes nothing" run 0 profile retire billing-v1
ok "anywhere" all 'not present'
ok "version 2 goes on" run 0 recover v2

# With a vault silent each step is done at the others; the same command again does the rest.
away() { kill "-$1" "$(cut -d' ' -f1 "$PLEIAD_HOME/run/vault-1.pid")"; }
away STOP
ok "staged at two vaults" run 3 profile stage --deadline 1500 --identity ci.pem --app billing --name billing-v3 v3.profile
v3=$(id v3)
ok "promoted at two" run 3 promote --deadline 1500 "$v3"
ok "the third is named" says 'vault [0-9a-f]{8} .*NET_'
away CONT
ok "staged again it waits at the third alone" run 0 profile stage --identity ci.pem --app billing --name billing-v3 v3.profile
ok "the others have it" test "$(grep -c 'already present' out)" = 2
ok "promoted again" run 0 promote --json "$v3"
ok "all agree" json 'sorted(v["state"] for v in d) == ["has it already"] * 2 + ["promoted"]'
ok "list" run 0 profile list --json
ok "all have the same profiles, and nothing waits" json '{tuple(v["profiles"]) for v in d} == {("billing-v2", "billing-v3")} and all(v["pending"] == [] for v in d)'

# Whoever objects to a build that is in force at some vaults wants it nowhere.
away STOP
run 3 profile stage --deadline 1500 --identity ci.pem --app billing --name billing-v1 --claim again v1.profile
run 3 promote --deadline 1500 "$(id v1)"
away CONT
run 0 profile stage --identity ci.pem --app billing --name billing-v1 --claim again v1.profile
ok "a build is in force at two vaults and waits at the third" run 0 recover v1
ok "who revokes it drops what waits" run 1 profile revoke billing-v1 < /dev/null
ok "and is told that the app has it elsewhere" says '2 of 3 vaults already let this build use the key'
ok "which it keeps" run 0 recover v1
run 0 profile stage --identity ci.pem --app billing --name billing-v1 --claim again v1.profile
ok "unless he agrees" run 0 profile revoke --json --yes billing-v1
ok "to take it back at each" json 'sorted(v["state"] for v in d) == ["retired", "retired", "revoked"]'
ok "it is refused" run 1 recover v1
ok "one that is in force everywhere" run 1 profile revoke billing-v3
ok "is to be retired, which is said" says 'profile retire billing-v3'

ok "what is dropped" run 0 stage v1
gone=$(id v1)
ok "by the owner" run 0 profile revoke billing-v1
ok "is gone" run 1 promote "$gone"
ok "and said to be" says STAGED_NONE

# Somebody changes the policy between the review and the promotion.
ok "proposed anew" run 0 stage v1
v1=$(id v1) was=$(seen disk.key "$v1")
"$PLEIAD" policy render --json --anchor anchor.json --descriptor disk.key | python3 -c 'import json, sys
policy = json.load(sys.stdin)[0]["policy"]
policy["operations"].append({"id": "too", "allow": ["audit"], "to": ["apps/billing"]})
json.dump(policy, open("more.json", "w"))'
ok "the app gets a right" run 0 "$PLEIAD" policy set --yes --anchor anchor.json --descriptor disk.key more.json
ok "what was reviewed is not promoted any more" run 1 profile promote --yes --seen "$was" "$v1"
ok "and it is said that another policy stands" says POLICY_VERSION
ok "beside what would be now" prints 'apps/billing may audit'
ok "nothing was done" run 0 profile revoke "$v1"

# An owner who would rather object than agree: a release comes in by itself, an hour later.
python3 - << 'END'
import json
policy = json.load(open("staged.json"))
policy["profiles"]["billing-v1"] = json.load(open("v1.profile"))
policy["lifecycle"] = {"auto_migrate_to_next_attestation_profile": {"after": "1h", "by": ["platforms/*"]}}
policy["mutability"]["lifecycle"] = policy["mutability"]["principals.platforms"] = policy["mutability"]["profiles"]
json.dump(policy, open("released.json", "w"))
END
make() { "$PLEIAD" key split -n 3 --generate 32 --anchor anchor.json --policy released.json --name released --descriptor released.key "$@"; }
ok "a policy that lets builds in without its owner is taken only when that is meant" run 1 make
ok "which is asked" says 'add --auto-migrate .*POLICY_MIGRATES'
ok "and then made" run 0 make --auto-migrate
release() { verb=$1; shift; "$PLEIAD" profile "$verb" --identity ci.pem --anchor anchor.json --descriptor released.key "$@"; }
ok "the platform proposes a release" run 0 release stage --app billing --name billing-v2 v2.profile
ok "sees what waits" run 0 release list --json
new=$(python3 -c 'import base64, json; print(base64.urlsafe_b64decode(json.load(open("out"))[0]["pending"][0]["id"] + "=").hex())')
ok "and has to wait itself" run 1 release promote --yes --seen "$(seen released.key "$new")" "$new"
ok "for an hour" says 'only replaces `mrenclave`, 1 hour after both its proposal .* must be platforms/ci; wait until then'
ok "the owner sees from when on it could" run 0 "$PLEIAD" profile review --anchor anchor.json --descriptor released.key billing-v2
ok "at each vault" test "$(grep -c 'from 20.*, its proposer may promote it' out)" = 3
"$PLEIAD" policy render --json --anchor anchor.json --descriptor released.key | python3 -c 'import json, sys
policy = json.load(sys.stdin)[0]["policy"]
policy["principals"]["platforms"]["eve"] = {"kind": "key", "spki_sha256": "ab" * 32}
json.dump(policy, open("eve.json", "w"))'
ok "a platform that a star would let do the same comes in only when that is meant" \
    run 1 "$PLEIAD" policy set --yes --anchor anchor.json --descriptor released.key eve.json
ok "which is asked" says 'add --auto-migrate .*POLICY_MIGRATES'
ok "and then done" run 0 "$PLEIAD" policy set --yes --auto-migrate --anchor anchor.json --descriptor released.key eve.json

# Where the policy asks for it, two managers agree to a new build; to one build of one key, once.
for who in ann bob; do "$PLEIAD" identity new --json --dir $who > $who.json; done
python3 - << 'END'
import json
policy = json.load(open("staged.json"))
spki = {who: json.load(open(who + ".json"))["owner_spki_sha256"] for who in ("ann", "bob")}
policy["principals"]["managers"] = {who: {"kind": "key", "spki_sha256": k} for who, k in spki.items()}
two = {"by": ["owner/*"], "approvals": {"of": ["managers/*"], "at_least": 2, "fresh_for": "1h"}}
policy["mutability"] = {**policy.get("mutability", {}), **{f: two for f in ("profiles", "operations", "vault_profiles", "narrow")}}
policy["profiles"]["billing-v1"] = json.load(open("v1.profile"))
json.dump(policy, open("guarded.json", "w"))
END
for key in guarded other; do
    "$PLEIAD" key split -n 3 --generate 32 --anchor anchor.json --policy guarded.json --name $key --descriptor $key.key
    "$PLEIAD" profile stage --identity ci.pem --anchor anchor.json --descriptor $key.key --app billing --name billing-v2 v2.profile > /dev/null
done
at() { key=$1; shift; "$PLEIAD" "$@" --as owner --identity me.pem --anchor anchor.json --descriptor "$key.key"; }
agree() { "$PLEIAD" approval sign "$1" --identity "$2/owner.pem" --yes --out "$3"; }
waiting=$("$PLEIAD" profile list --json --anchor anchor.json --descriptor guarded.key | python3 -c 'import base64, json, sys
print({base64.urlsafe_b64decode(p["id"] + "=").hex() for v in json.load(sys.stdin) for p in v["pending"]}.pop())')
seen=$(seen guarded.key "$waiting")
ok "alone the owner may not promote it" run 1 "$PLEIAD" profile promote --yes --seen "$seen" --anchor anchor.json --descriptor guarded.key "$waiting"
ok "he asks" run 0 at guarded approval request --op promote --profile billing-v2 --minutes 50 --out ask
ok "which needs a profile" run 2 at guarded approval request --op promote
ok "one agrees" run 0 agree ask ann one
ok "having read which build" says "The build billing-v2 could then do all that the application"
ok "and its measurement" says "measured as mrenclave $(sed 's/.*"mrenclave":\["\([0-9a-f]*\)"\].*/\1/' v2.profile)"
ok "which is too few" run 1 at guarded profile promote --yes --seen "$seen" --approval one "$waiting"
ok "which is explained" run 0 at guarded policy explain --approval one
ok "with how many came" prints 'received: 1'
ok "so does the other" run 0 agree one bob both
ok "and then it would do" run 0 at guarded policy explain --approval both
ok "at each" prints ': "ok"'
ok "not for another key" run 1 at other profile promote --yes --seen "$(seen other.key "$waiting")" --approval both "$waiting"
ok "not for another build" run 0 "$PLEIAD" profile stage --identity ci.pem --anchor anchor.json --descriptor guarded.key --app billing --name billing-v3 v3.profile
third=$("$PLEIAD" profile list --json --anchor anchor.json --descriptor guarded.key | python3 -c 'import base64, json, sys
print({base64.urlsafe_b64decode(p["id"] + "=").hex() for v in json.load(sys.stdin) for p in v["pending"] if p["document"]["name"] == "billing-v3"}.pop())')
ok "which each vault refuses" run 1 at guarded profile promote --yes --seen "$(seen guarded.key "$third")" --approval both "$third"
ok "none of them" says 'all 3 vaults: .*DENIED'
ok "for this one they are good" run 0 at guarded profile promote --yes --seen "$seen" --approval both "$waiting"
ok "at all three" all promoted
ok "to retire one needs them too" run 1 "$PLEIAD" profile retire --anchor anchor.json --descriptor guarded.key billing-v2
ok "and not those" run 1 at guarded profile retire --approval both billing-v2
ok "he asks anew" run 0 at guarded approval request --op retire --profile billing-v2 --minutes 50 --out ask.retire
ok "ann agrees" run 0 agree ask.retire ann one.retire
ok "having read what goes" says 'It takes away /profiles/billing-v2'
ok "bob agrees" run 0 agree one.retire bob both.retire
ok "which would do" run 0 at guarded policy explain --approval both.retire
ok "here, too" prints ': "ok"'
ok "not to another" run 1 at guarded profile retire --approval both.retire billing-v1
ok "it is retired" run 0 at guarded profile retire --approval both.retire billing-v2
ok "at all three" all retired
ok "proposed again" run 0 "$PLEIAD" profile stage --identity ci.pem --anchor anchor.json --descriptor guarded.key --app billing --name billing-v2 v2.profile
ok "it needs them again: they are spent, and for an older policy" run 1 at guarded profile promote --yes --seen "$seen" --approval both "$waiting"
ok "they agree to drop it" run 0 at guarded approval request --op revoke --profile "$waiting" --minutes 50 --out ask.revoke
agree ask.revoke ann one.revoke 2> /dev/null; agree one.revoke bob both.revoke 2> /dev/null
ok "which none can alone" run 1 "$PLEIAD" profile revoke --anchor anchor.json --descriptor guarded.key "$waiting"
ok "and it is dropped" run 0 at guarded profile revoke --approval both.revoke "$waiting"
ok "everywhere" all revoked

# What would these approvals get? Asking uses none up.
"$PLEIAD" approval request --op freeze --as owner --identity me.pem --anchor anchor.json --descriptor guarded.key --minutes 50 --out ask.freeze
agree ask.freeze ann one.freeze 2> /dev/null; agree one.freeze bob both.freeze 2> /dev/null
ok "one approval is explained" run 0 at guarded policy explain freeze --approval one.freeze
ok "as too few" prints 'received: 1'
ok "two" run 0 at guarded policy explain --approval both.freeze
ok "as enough" prints ': "ok"'
ok "without any it must be named" run 2 at guarded policy explain
ok "and then they are" run 0 at guarded key freeze --approval both.freeze
finish
