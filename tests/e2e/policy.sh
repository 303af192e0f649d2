#!/bin/bash
# pleiad policy diff, show and set: another policy at all vaults of a key, wherever the command died.
. "$(dirname "$0")/lib.sh"
examples=$(cd "$(dirname "$0")/../../examples" && pwd)
export PLEIAD_HOME=$work/home
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
cd "$work" || exit 99
json() { python3 -c "import json,sys; d=json.load(open('$work/out')); sys.exit(not ($1))"; }
set_to() { local doc=$1; shift; "$PLEIAD" policy set --anchor anchor.json --descriptor paper.key "$@" "$doc"; }
typed() { python3 -c 'import os, pty, subprocess, sys
ours, its = pty.openpty()
os.write(ours, b"yes\n")
sys.exit(subprocess.run(sys.argv[1:], stdin=its).returncode)' "$@"; }
# A change that reaches all but this vault.
misses() { away STOP "$1"; run 3 set_to "$2" --yes --deadline 1500; local is=$?; away CONT "$1"; return $is; }
resume() { typed "$PLEIAD" policy set --resume --anchor anchor.json --descriptor paper.key "$@"; }
away() { local i; for i in "${@:2}"; do kill "-$1" "$(cut -d' ' -f1 "$PLEIAD_HOME/run/vault-$i.pid")"; done; }
show() { run 0 "$PLEIAD" policy render --json --anchor anchor.json --descriptor paper.key; }

"$PLEIAD" dev up --sole-owner --vaults 3 > /dev/null
"$PLEIAD" identity anchor --out anchor.json
# Policies that differ in what the owner may do by himself; each lets him change the rules.
n=0
for may in '"export", "describe"' '"describe"' '"export", "describe", "audit"'; do
    n=$((n + 1))
    python3 - "$examples/../tests/e2e/disk.json" "$may" << 'END' > "own$n.json"
import json, sys
policy = json.load(open(sys.argv[1]))
policy["operations"].append({"id": "mine", "allow": json.loads("[" + sys.argv[2] + "]"), "to": ["owner/*"]})
print(json.dumps(policy))
END
done
printf 'kept by its owner' > secret
"$PLEIAD" key split -n 3 --anchor anchor.json --policy own1.json --name paper --descriptor paper.key < secret

ok "less is said to be less" run 0 "$PLEIAD" policy diff own1.json own2.json
ok "by its place" prints 'restricts   /operations/mine/allow'
ok "more is not" run 0 "$PLEIAD" policy diff --json own2.json own1.json
ok "also for programs" json 'd["takes_away"] is False and d["differences"][0]["pointer"] == "/operations/mine/allow"'
ok "show" show
ok "the first version everywhere, each with its own salt and owner" json 'len(d) == 3 and {v["version"] for v in d} == {1}
    and len({v["policy"]["salt"] for v in d}) == len({v["policy"]["principals"]["owner"]["me"]["spki_sha256"] for v in d}) == 3'
seen=$(python3 -c "import json; print({v['seen'] for v in json.load(open('out'))}.pop())")
ok "the same for people" run 0 "$PLEIAD" policy render --anchor anchor.json --descriptor paper.key
ok "shows by what it is replaced, and no other" prints "later: --seen $seen"
ok "without a word of assent nothing changes" run 1 set_to own2.json < /dev/null
ok "what would change was shown" prints 'restricts   /operations/mine/allow'
ok "set" run 0 set_to own2.json --yes --seen "$seen"
ok "all three changed" test "$(grep -c changed "$work/out")" = 3
ok "and it says when what is taken away is gone" says 'once 2 of the 3 vaults honestly enforce it; 3 report'
ok "a file that was made from an older policy does not replace this one" run 1 set_to own3.json --yes --seen "$seen"
ok "which is said" says POLICY_VERSION
ok "key status" run 0 "$PLEIAD" key status --as owner --json --anchor anchor.json --descriptor paper.key
ok "shows the version at each" json '[v["policy_version"] for v in d] == [2, 2, 2]'
ok "the owner recovers no more" run 1 "$PLEIAD" key recover --as owner --anchor anchor.json --descriptor paper.key
ok "and is told who may" says 'apps/billing may export; connect as one of these'
explain() { run "$1" "$PLEIAD" policy explain "${@:2}" --anchor anchor.json --descriptor paper.key; }
ok "it can be explained" explain 0 export
ok "with every rule" prints '\[boot\] apps/billing may export'
ok "also for programs, by each vault" explain 0 describe --json
ok "who is let" json 'len(d) == 3 and {v["code"] for v in d} == {"ok"} and "mine" in {r.get("rule") for r in d[0]["reasons"]}'
ok "the same once more changes nothing" run 0 set_to own2.json --yes --json
ok "and says so" json '{v["version"] for v in d} == {2}'
sed 's/"owner\/\*"/"nobody\/*"/' own1.json > bad.json
ok "a policy that does not load is refused before anything is sent" run 1 set_to bad.json --yes
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out other.pem 2> /dev/null
ok "somebody else sees and changes nothing" run 1 set_to own1.json --yes --identity other.pem
ok "nor has anything explained" explain 1 export --identity other.pem

away STOP 1
ok "with a vault silent the others change" run 3 set_to own1.json --yes --deadline 1500
ok "and it is named" says 'vault [0-9a-f]{8} .*NET_'
away CONT 1
ok "a journal says what is left" test -s paper.key.wanted
ok "key status names it" run 0 "$PLEIAD" key status --as owner --anchor anchor.json --descriptor paper.key
ok "with the command that goes on" says 'pleiad policy set --resume'
ok "which nobody follows unseen: others may have written it" run 2 "$PLEIAD" policy set --resume --yes --anchor anchor.json --descriptor paper.key
ok "which does the rest" run 0 resume
ok "and the journal is gone" test ! -e paper.key.wanted
ok "there is nothing else to resume" run 1 resume
ok "the file given again: nothing is left" run 0 set_to own1.json --yes
ok "show again" show
ok "all have the third version" json '{v["version"] for v in d} == {3} and {v["policy"]["operations"][-1]["allow"][0] for v in d} == {"export"}'
ok "the old descriptor still leads to the secret" run 0 "$PLEIAD" key recover --as owner --anchor anchor.json --descriptor paper.key
ok "the same" cmp "$work/out" secret

# Killed at some moment of its work; the same command again brings every vault to the same policy.
all=good versions=''
for at in 0.05 0.1 0.15 0.2 0.3 0.4 0.5 0.7; do
    want=own3.json; [ "$(grep -c audit <<< "$versions")" = 0 ] || want=own1.json
    timeout -s KILL "$at" "$PLEIAD" policy set --yes --anchor anchor.json --descriptor paper.key "$want" > /dev/null 2>&1
    run 0 set_to "$want" --yes && show || all=bad
    versions=$(python3 -c "import json; print({json.dumps(v['policy']['operations']) for v in json.load(open('$work/out'))})")
    json 'len({v["version"] for v in d}) == 1 and len({json.dumps(v["policy"]["operations"]) for v in d}) == 1' || all=bad
done
ok "killed and given again, every vault has the same policy, changed once" test "$all" = good

# Killed before each change that it makes to a file; --resume where there is a journal, else the same again.
if can_kill "interrupted changes"; then
    all=good at=0
    while at=$((at + 1)); do
        doc=own$((at % 2 + 1)).json
        SIMULATION_FAULT="kill nth=$at at=@(file:*|sync:*[!/])" set_to $doc --yes > /dev/null 2>&1
        [ $? = 137 ] || break
        if [ -e paper.key.wanted ]; then run 0 resume; else run 0 set_to $doc --yes; fi || all=bad
        show
        json "all(v['policy']['operations'] == json.load(open('$work/$doc'))['operations'] for v in d)" || all=bad
        [ "$(echo paper.key?*)" = 'paper.key?*' ] || { echo "# left at change $at: $(echo paper.key?*)"; all=bad; }
    done
    ok "wherever it died, every vault gets the policy and no file is left" test "$all" = good
    ok "and there were moments to die at" test "$at" -gt 4

    # Dead after all had it, with its journal: the next change misses one vault, whose policy is nobody else's doing.
    at=0
    while at=$((at + 1)) && [ $at -lt 20 ]; do
        SIMULATION_FAULT="kill nth=$at at=@(file:*|sync:*[!/])" set_to own3.json --yes > /dev/null 2>&1
        show
        [ -e paper.key.wanted ] && json '{v["policy"]["operations"][-1]["allow"][-1] for v in d} == {"audit"}' && break
        run 0 set_to own1.json --yes
    done
    ok "killed when all vaults had it" test -e paper.key.wanted
    misses 2 own1.json
    ok "the change after it goes on" run 0 resume
fi

# One journal: two who change at once would each take the other's.
away STOP 1
set_to own2.json --yes --deadline 30000 > first 2>&1 &
first=$!
for _ in $(seq 100); do grep -q ":$(stat -c %i paper.key) " /proc/locks && break; sleep 0.1; done
ok "who changes it meanwhile" run 1 set_to own3.json --deadline 1000 < /dev/null
ok "is told to wait" says DESCRIPTOR_BUSY
away CONT 1
wait $first
ok "the first comes to its end" test $? = 0

# A journal is of one key, whatever else gets its descriptor's path.
misses 3 own3.json
"$PLEIAD" key split -n 3 --anchor anchor.json --policy own1.json --name other --descriptor other.key < secret
cp paper.key.wanted other.key.wanted
ok "another key has no unfinished change" run 1 typed "$PLEIAD" policy set --resume --anchor anchor.json --descriptor other.key
ok "which is said" says 'no change of its policy is unfinished'
run 0 "$PLEIAD" key status --as owner --anchor anchor.json --descriptor other.key
ok "by key status, too" test -z "$(grep resume err)"
echo '{}' > other.key.wanted
ok "a journal that cannot be read is not none" run 1 typed "$PLEIAD" policy set --resume --anchor anchor.json --descriptor other.key
ok "it is named" says 'other.key.wanted'
run 0 "$PLEIAD" key status --as owner --anchor anchor.json --descriptor other.key
ok "also by key status" says 'cannot tell'
ok "--resume knows what it replaces" run 2 resume --seen "$(printf '%064d' 0)"
ok "the first key's goes on" run 0 resume

# With fewer vaults than recover the key, nobody knows what the others had.
away STOP 1 2
ok "one of three changes" run 3 set_to own1.json --yes --deadline 1500
away CONT 1 2
ok "nothing is promised" says 'run the same command again'
ok "nor kept" test ! -e paper.key.wanted
ok "the same again reaches all" run 0 set_to own1.json --yes

# Somebody goes on from a change that one vault missed: to resume would take his back.
ok "a vault misses a change" misses 2 own3.json
cp paper.key elsewhere.key
elsewhere() { "$PLEIAD" policy set --yes --anchor anchor.json --descriptor elsewhere.key "$@"; }
# The same while two vaults are silent: elsewhere_without VAULT VAULT FILE
elsewhere_without() { away STOP "$1" "$2"; run 3 elsewhere --deadline 1500 "$3"; away CONT "$1" "$2"; }
ok "another is made from elsewhere" run 0 elsewhere own2.json
ok "the first does not go on over it" run 1 resume
ok "and says why" says CHANGE_OVERTAKEN
away STOP 1 3
ok "nor where only the one that missed it answers" run 1 resume --deadline 1500
ok "for the same reason" says CHANGE_OVERTAKEN
away CONT 1 3
rm paper.key.wanted
run 0 set_to own1.json --yes
misses 2 own3.json
away STOP 1
ok "it goes on while one that has it is silent" run 3 resume --deadline 1500
away CONT 1
ok "somebody takes it back" run 0 elsewhere own1.json
away STOP 2 3
ok "what the silent one had was not forgotten" run 1 resume --deadline 1500
ok "so that he is not overruled" says CHANGE_OVERTAKEN
away CONT 2 3
rm paper.key.wanted
run 0 set_to own2.json --yes

# Each change misses another vault: so few have one policy that nobody can tell later whose doing the others' is.
misses 1 own3.json
misses 2 own1.json
ok "the second of two changes that missed some is given again" says 'run the same command again'
ok "and reaches all" run 0 set_to own1.json --yes
misses 3 own2.json
misses 3 own3.json
ok "one that missed two changes gets the second" run 0 resume
run 0 set_to own1.json --yes
# What an earlier change replaced is somebody's word again, where others were there in between.
misses 3 own2.json
run 0 elsewhere own3.json
misses 3 own2.json
elsewhere_without 1 2 own1.json
ok "what somebody put back is not taken away again" run 1 resume
ok "and it is said" says 'vault [0-9a-f]{8} .*CHANGE_OVERTAKEN'
run 0 set_to own1.json --yes
# A vault that was left behind once, and is silent then, was not forgotten either.
misses 3 own2.json
elsewhere_without 1 2 own3.json
ok "somebody was at the one that missed it" run 1 resume
elsewhere_without 1 2 own1.json
misses 3 own3.json
ok "so another change does not go on there" run 1 resume
run 0 set_to own1.json --yes
# The same file given again, over what somebody did in between.
misses 3 own2.json
run 0 elsewhere own3.json
misses 2 own2.json
ok "what it replaces is what stands there then" run 0 resume
run 0 set_to own1.json --yes
misses 3 own2.json
misses 3 own2.json
ok "given twice, it goes on all the same" run 0 resume
run 0 set_to own2.json --yes

# One vault that has another policy, or says so, keeps nobody from changing the others.
show
seen=$(python3 -c "import json; print({v['seen'] for v in json.load(open('out'))}.pop())")
elsewhere_without 2 3 own3.json
ok "what two of three have is replaced" run 1 set_to own1.json --yes --seen "$seen"
ok "at both" test "$(grep -c 'changed *$' "$work/out")" = 2
ok "and the third is named" says 'vault [0-9a-f]{8} .*POLICY_VERSION'
ok "to resume leaves it alone, too" run 1 resume
ok "and says why" says 'vault [0-9a-f]{8} .*CHANGE_OVERTAKEN'
ok "the file alone replaces it" run 0 set_to own1.json --yes
misses 3 own2.json
elsewhere_without 2 3 own3.json
ok "what was interrupted goes on" run 1 resume
ok "at the vault that was away" test "$(grep -c 'changed *$' "$work/out")" = 1
ok "and not over what somebody did at another" says 'vault [0-9a-f]{8} .*CHANGE_OVERTAKEN'
ok "however often" run 1 resume
ok "it is said again" says 'vault [0-9a-f]{8} .*CHANGE_OVERTAKEN'

# Managers must agree to another policy.
python3 - "$PLEIAD" << 'END'
import json, subprocess, sys
told = json.loads(subprocess.run([sys.argv[1], "identity", "new", "--json", "--dir", "ann"], check=True, capture_output=True).stdout)
policy = json.load(open("own2.json"))
policy["principals"]["managers"] = {"ann": {"kind": "key", "spki_sha256": told["owner_spki_sha256"]}}
for field in ("profiles", "operations", "vault_profiles"):
    policy["mutability"][field] = {"by": ["owner/*"], "approvals": {"of": ["managers/*"], "at_least": 1, "fresh_for": "1h"}}
json.dump(policy, open("was.json", "w"))
policy["operations"][-1]["allow"] = ["export"]
json.dump(policy, open("is.json", "w"))
policy["operations"][-1]["to"] = ["*"]
json.dump(policy, open("other.json", "w"))
END
"$PLEIAD" key split -n 3 --anchor anchor.json --policy was.json --name guarded --descriptor guarded.key < secret
guarded() { "$PLEIAD" "$@" --as owner --identity me.pem --anchor anchor.json --descriptor guarded.key; }
ok "the owner alone may not" run 1 "$PLEIAD" policy set --yes --anchor anchor.json --descriptor guarded.key is.json
ok "and is not told to try again" eval 'says "denied by 3 of 3" && ! grep -E "again|--resume" "$work/err"'
ok "he asks" run 0 guarded approval request --op update-policy --policy is.json --minutes 50 --out ask.json
ok "without the policy he cannot ask" run 2 guarded approval request --op update-policy
ok "she agrees" run 0 "$PLEIAD" approval sign ask.json --identity ann/owner.pem --details --yes --out agreed.json
ok "having read what changes" says 'It WIDENS /operations/mine/allow. .mine. owner/me may export.$'
ok "what that would get" run 0 guarded policy explain --approval agreed.json
ok "is said before" prints ': "ok"'
ok "what the owner alone would" run 0 "$PLEIAD" policy explain update-policy --policy is.json --anchor anchor.json --descriptor guarded.key
ok "too" prints ': "denied"'
ok "not to another change" run 1 guarded policy set --yes --approval agreed.json other.json
ok "to this one" run 0 guarded policy set --yes --approval agreed.json is.json
ok "all three changed it" test "$(grep -c changed "$work/out")" = 3
ok "nothing is left to agree to" run 1 guarded approval request --op update-policy --policy is.json
ok "which is said" says POLICY_SAME
finish
