#!/bin/bash
# The owner at his desk: a split without a grant, with his own key at each vault; what he may see there.
. "$(dirname "$0")/lib.sh"
examples=$(cd "$(dirname "$0")/../../examples" && pwd)
export PLEIAD_HOME=$work/home
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
cd "$work" || exit 99
json() { python3 -c "import json,sys; d=json.load(open('$work/out')); sys.exit(not ($1))"; }
split() { "$PLEIAD" key split -n 3 --anchor anchor.json --policy own.json --name "$@" < secret; }
recover() { "$PLEIAD" key recover --as owner --anchor anchor.json --descriptor "$1" > again 2> said && cmp secret again; }

"$PLEIAD" dev up --sole-owner --replicas 1 --threshold 1 --vaults 3 > /dev/null
"$PLEIAD" identity anchor --out anchor.json
python3 - "$examples/../tests/e2e/disk.json" << 'END'
import json, sys
policy = json.load(open(sys.argv[1]))
policy["operations"].append({"id": "mine", "allow": ["export", "describe"], "to": ["owner/*"]})
json.dump(policy, open("own.json", "w"))
END
printf 'kept by its owner' > secret

ok "nothing is there yet" run 0 "$PLEIAD" key list --json --anchor anchor.json
ok "as JSON" json 'd == []'
ok "both grant and policy: usage" run 2 "$PLEIAD" key split --name x --grant own.json --policy own.json --anchor anchor.json --descriptor x.key
ok "both: usage" run 2 split x --grant own.json --descriptor x.key
ok "the owner splits without a grant" run 0 split paper --descriptor paper.key
ok "and recovers" recover paper.key
ok "a name that is no owner of the policy is refused" run 1 split x --owner nobody --descriptor x.key
sed 's/"instance_id":"..../"instance_id":"AAAA/' anchor.json > other.json
ok "with the anchor of another instance it is another key" run 1 "$PLEIAD" key recover --as owner --anchor other.json --descriptor paper.key
ok "which is said" says ANCHOR_KEY
root=$("$PLEIAD" identity show --json | sed 's/.*"owner_spki_sha256":"\([0-9a-f]*\)".*/\1/')
ok "each vault knows another key of his, none the root" python3 -c '
import json, sys
owners = [v["statement"]["statement"]["owners"] for v in json.load(open("paper.key"))["descriptor"]["vaults"]]
one = {o[0] for o in owners}
sys.exit(not (len(owners) == len(one) == 3 and sys.argv[1] not in one))' "$root"
ok "as a stranger nobody recovers" run 1 "$PLEIAD" key recover --as app --anchor anchor.json --descriptor paper.key
ok "which is called a denial" says 'paper.key: denied by 3 of 3 vaults.*RECOVER_FEW'
ok "outside a TEE the owner is the default, also with an anchor" run 0 "$PLEIAD" key recover --anchor anchor.json --descriptor paper.key
mv "$PLEIAD_HOME/owner.pem" owner.away
ok "without the owner's key the caller is the application" run 1 "$PLEIAD" key recover --anchor anchor.json --descriptor paper.key
ok "and reaches the vaults" says 'denied by 3 of 3 vaults'
mv owner.away "$PLEIAD_HOME/owner.pem"
ok "nothing came out" test ! -s "$work/out"

# A key of an app, under a grant: the owner sees it beside his own.
app() { "$PLEIAD" sim run --as keeper --measured anchor.json -- "$PLEIAD" "$@"; }
"$PLEIAD" sim measure --as keeper --measured anchor.json -- "$PLEIAD" > keeper.profile
"$PLEIAD" grant issue --policy "$examples/disk.json" --set profiles.billing-v1=@keeper.profile --out grant.json
ok "an app splits" run 0 app key split --name app -n 3 --generate 32 --grant grant.json --anchor anchor.json --descriptor app.key
ok "list" run 0 "$PLEIAD" key list --anchor anchor.json
ok "shows six keys to the owner" test "$(grep -c 'raw_share  active' "$work/out")" = 6
ok "list as the app: the policy does not let it" run 0 app key list --as app --anchor anchor.json
ok "so nothing is shown" test "$(wc -l < "$work/out")" = 1
ok "describe" run 0 "$PLEIAD" key describe --json --anchor anchor.json
ok "tells origins, digests, times" json 'sorted(k["origin"] for k in d) == ["granted"] * 3 + ["imported"] * 3
    and len({k["policy_sha256"] for k in d}) == 6 and all(k["created_earliest"] < k["created_latest"] for k in d)
    and all(k["custody"] == "split" and k["generation"] == 0 for k in d)'
ok "of one descriptor" run 0 "$PLEIAD" key describe --json --anchor anchor.json --descriptor app.key
ok "three, which he may not export" json 'len(d) == 3 and all("export" not in k["allowed"].split(",") for k in d)'
ok "the app describes its own by descriptor" run 0 app key describe --as app --json --anchor anchor.json --descriptor app.key
ok "which it may export" json 'len(d) == 3 and all("export" in k["allowed"].split(",") for k in d)'
ok "but not the owner's" run 1 app key describe --as app --anchor anchor.json --descriptor paper.key
ok "each vault says so" says 'all 3 vaults: .*DENIED'
ok "in one line" test "$(grep -c DENIED "$work/err")" = 1
ok "with --report" run 1 app key describe --as app --anchor anchor.json --descriptor paper.key --report
ok "each vault has its own line" test "$(grep -c DENIED "$work/err")" = 3
ok "a table for people" run 0 "$PLEIAD" key describe --anchor anchor.json
ok "with its heads" prints '^VAULT +HANDLE +TYPE +STATE +CUSTODY +ORIGIN +CREATED'

# Somebody else with the same list of vaults sees nothing.
mkdir -m 700 thief && cp -r home/authority home/vaults home/vaults.profile thief
"$PLEIAD" identity new --dir thief > /dev/null
"$PLEIAD" identity anchor --dir thief --out thief.json
ok "another owner lists" run 0 "$PLEIAD" key list --dir thief --json --anchor thief.json
ok "and sees no key" json 'd == []'
ok "nor describes one by its descriptor" run 1 "$PLEIAD" key describe --dir thief --anchor thief.json --descriptor paper.key
mkdir -m 700 ed && cp -r home/authority home/vaults home/vaults.profile ed
"$PLEIAD" identity new --dir ed > /dev/null
openssl genpkey -algorithm ed25519 -out ed/owner.pem 2> /dev/null
ok "an Ed25519 owner has no key for a channel" run 1 "$PLEIAD" key list --dir ed --anchor anchor.json
ok "and is told so" says 'P-256.*KEY_FORMAT'
ok "so he gives no grant for keys that he could not look after" run 1 "$PLEIAD" grant issue --dir ed --policy "$examples/disk.json" --set profiles.billing-v1=@keeper.profile --out ed.grant
ok "and is told so, too" says KEY_FORMAT

# Whoever may write beside the owner's descriptors lays a journal there that names a key in use.
python3 - > false.key.journal << 'END'
import json
for v in json.load(open("paper.key"))["descriptor"]["vaults"]:
    print(json.dumps({"endpoint": v["endpoints"][0], "journal": 1, "vault_id": v["vault_id"]}))
    print(json.dumps({"handle": v["handle"], "vault_id": v["vault_id"]}))
END
ok "a split drops what a journal names" run 0 split false --descriptor false.key
ok "and it says so" says 'interrupted split was discarded'
ok "but no key that is in use" recover paper.key
# Or he has the owner look at another key, where nothing happens.
python3 - > swapped.key << 'END'
import json
key, other = (json.load(open(f)) for f in ("paper.key", "false.key"))
there = {v["vault_id"]: v["handle"] for v in other["descriptor"]["vaults"]}
for v in key["descriptor"]["vaults"]:
    v["handle"] = there[v["vault_id"]]
print(json.dumps(key, separators=(",", ":"), sort_keys=True), end="")
END
ok "a key's log is read" run 0 "$PLEIAD" audit read --anchor anchor.json --descriptor paper.key
ok "not that of another key" run 1 "$PLEIAD" audit read --anchor anchor.json --descriptor swapped.key
ok "which is said" says ANCHOR_STATEMENT
ok "nor is another described" run 1 "$PLEIAD" key describe --anchor anchor.json --descriptor swapped.key

# Killed before each change that it makes to a file; the same command again brings it to its end.
if can_kill "interrupted splits"; then
    all=good at=0
    while at=$((at + 1)); do
        SIMULATION_FAULT="kill nth=$at at=@(file:*|sync:*[!/])" split "killed$at" --descriptor killed.key > /dev/null 2>&1
        [ $? = 137 ] || break
        run 0 split "killed$at" --descriptor killed.key || all=bad
        recover killed.key || all=bad
        [ "$(echo killed.key*)" = killed.key ] || { echo "# left at change $at: $(echo killed.key*)"; all=bad; }
        rm -f killed.key*
    done
    ok "a split that dies is repeated, wherever it died" test "$all" = good
    ok "and there were moments to die at" test "$at" -gt 8
    # Two at once: whoever says that it is split is right.
    all=good turns=good
    for i in $(seq 10); do
        rm -f race.key*
        "$PLEIAD" key split -n 3 --anchor anchor.json --policy own.json --name race --generate 20 --descriptor race.key > first.said 2>&1 & first=$!
        sleep "0.0$((i % 9))"
        "$PLEIAD" key split -n 3 --anchor anchor.json --policy own.json --name race --generate 20 --descriptor race.key > second.said 2>&1
        second=$?
        wait "$first" && second=0
        [ $second = 0 ] && "$PLEIAD" key recover --as owner --anchor anchor.json --descriptor race.key > again 2> said || all=bad
        [ "$(cat first.said second.said | grep -c FILE_EXISTS)" = 1 ] || { turns=bad; sed 's/^/# /' first.said second.said; }
    done
    ok "two splits at once: one succeeds, and its key is there" test "$all" = good
    ok "the other has waited for its turn, and finds the descriptor" test "$turns" = good
    ok "a split whose turn does not come gives up for now" run 3 flock turn.key.lock "$PLEIAD" key split -n 3 --anchor anchor.json --policy own.json --name turn --generate 20 --descriptor turn.key --deadline 500
    ok "and says so" says DESCRIPTOR_BUSY
    # Whole but for its name. The owner's is dropped, whatever comes next: he may not even read it back.
    die() { rm -f half.key*; SIMULATION_FAULT='kill at=file:rename:*/half.key' "$@" --descriptor half.key < secret > /dev/null 2>&1; [ -e half.key.new ]; }
    comes_back() { "$PLEIAD" key recover --as owner --anchor anchor.json --descriptor half.key > again && cmp other again; }
    printf 'another secret' > other
    ok "a split that died before its last step" die split half
    ok "while somebody has its journal it runs" run 1 flock half.key.journal "$PLEIAD" key split -n 3 --anchor anchor.json --policy own.json --name half --descriptor half.key < other
    ok "and is nobody else's" says DESCRIPTOR_BUSY
    ok "is done anew, with another secret" run 0 "$PLEIAD" key split --json -n 3 --anchor anchor.json --policy own.json --name half --descriptor half.key < other
    ok "as a program can tell" json 'd["split"] == "anew"'
    ok "and this one comes back" comes_back
    ok "again" die split half
    ok "under another name too" run 0 "$PLEIAD" key split -n 3 --anchor anchor.json --policy own.json --name quarter --descriptor half.key < other
    ok "and comes back" comes_back
    # An app's is brought to its end, for it may not delete what is active.
    "$PLEIAD" sim measure --as keeper --measured anchor.json -- "$PLEIAD" > keeper.profile
    "$PLEIAD" grant issue --policy own.json --set profiles.billing-v1=@keeper.profile --out keeper.json > /dev/null
    keeper() { "$PLEIAD" sim run --as keeper --measured anchor.json -- "$PLEIAD" key split -n 3 --anchor anchor.json --grant keeper.json --name "$@"; }
    ok "an app's that died before its last step" die keeper half
    ok "its end with another secret is no success" run 1 keeper half --descriptor half.key < other
    ok "and says that this one is stored nowhere" says 'was not stored.*SPLIT_EARLIER'
    ok "the first one is" recover half.key
    ok "once more" die keeper half
    ok "under another name it is not ended" run 1 keeper quarter --descriptor half.key < secret
    ok "which is said, with the way out" says 'anew.*SPLIT_OTHER'
    ok "dropped, the other secret is split" run 0 keeper quarter --anew --descriptor half.key < other
    ok "and comes back" comes_back
    ok "once more" die keeper half
    ok "what is drawn is drawn anew" run 0 keeper half --json --generate 18 --descriptor half.key
    ok "as a program can tell" json 'd["split"] == "anew"'
    ok "and is not what was given" run 0 "$PLEIAD" key recover --as owner --anchor anchor.json --descriptor half.key
    ok "but as long as was asked" test "$(stat -c %s "$work/out")" = 18
    ok "once more" die keeper half
    kill -STOP "$(cut -d' ' -f1 "$PLEIAD_HOME/run/vault-3.pid")"
    ok "with a vault away it waits" run 3 keeper half --deadline 1500 --descriptor half.key < secret
    ok "and says for what" says 'min-vaults.*SPLIT_STUCK'
    ok "or is content with two" run 0 keeper half --json --deadline 1500 --min-vaults 2 --descriptor half.key < secret
    ok "and says which" json 'sum(v["used"] for v in d["vaults"]) == 2 and d["split"] == "resumed"'
    kill -CONT "$(cut -d' ' -f1 "$PLEIAD_HOME/run/vault-3.pid")"
    ok "which give it back" recover half.key
fi

# While it has a secret, nobody gets it out of a core file.
mkfifo slow
"$PLEIAD" key split -n 3 --anchor anchor.json --policy own.json --name core --descriptor core.key < slow & waits=$!
exec 9> slow
hardened() { grep -q 'Max core file size  *0  *0 ' "/proc/$waits/limits"; }
for _ in $(seq 100); do hardened && break; sleep 0.1; done
ok "a process that is given a secret leaves no core file" hardened
printf 'kept by its owner' >&9
exec 9>&-
wait "$waits"
ok "and splits what it was given" recover core.key

# Typed on a terminal.
cat > type.py << 'END'
import os, pty, sys
pid, fd = pty.fork()
if pid == 0:
    os.execv(sys.argv[1], sys.argv[1:])
seen = b""
try:
    for _ in range(2):
        while not seen.endswith(b": "):
            seen += os.read(fd, 4096)
        os.write(fd, b"kept by its owner\n")
        seen += b"#"
    while True:
        seen += os.read(fd, 4096)
except OSError:
    pass
sys.stdout.buffer.write(seen)
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
END
ok "a secret is typed twice" run 0 python3 type.py "$PLEIAD" key split -n 3 --anchor anchor.json --policy own.json --name typed --descriptor typed.key
ok "without echo" bash -c '! grep -q kept "$0"' "$work/out"
ok "and comes back" recover typed.key

# Where less memory can be locked than the shares take, they are all stored, since no swap exposes them.
drop=''; [ "$(id -u)" != 0 ] || drop='setpriv --inh-caps -ipc_lock --bounding-set -ipc_lock'
head -c 65536 /dev/urandom > much
few() { (ulimit -l "$1" && exec $drop "$PLEIAD" key split -n 3 --min-vaults 2 --anchor anchor.json --policy own.json --name long --descriptor long.key < much); }
all=good
for kb in 4000 1000 500 64; do
    rm -f long.key
    few $kb > /dev/null 2> said && [ "$(grep -o '"endpoints"' long.key | wc -l)" = 3 ] || all=$kb
done
rm -f long.key
ok "with little memory to lock it is split whole" test "$all" = good
cp home/vaults once
{ cat once; head -1 once | sed 's/127.0.0.1/localhost/'; } > home/vaults
ok "a vault that is listed twice would count twice" run 1 split x --descriptor x.key
ok "which is said" says 'DEV_LIST'
mv home/hosts . # without this file, as in an older folder, every listed vault is a host
for i in $(seq 33); do printf '%064x@127.0.0.1:%d\n' "$i" "$i"; done > home/vaults
ok "more vaults than a development folder runs are not updated" run 1 "$PLEIAD" dev update 33
ok "and the limit is named" says 'at most 32 vaults'
cp once home/vaults
mv hosts home

cold() { "$PLEIAD" key "$1" --as owner --anchor anchor.json --descriptor cold.key; }
sed 's/"mine"/"his"/' own.json > mended.json
ok "another key" run 0 split cold --descriptor cold.key
ok "is frozen" run 0 cold freeze
ok "gets another policy" run 0 "$PLEIAD" policy set --yes --anchor anchor.json --descriptor cold.key mended.json
ok "and still serves nobody" run 1 cold recover

ok "the owner freezes the app's key" run 0 "$PLEIAD" key freeze --as owner --anchor anchor.json --descriptor app.key
ok "everywhere" test "$(grep -c frozen "$work/out")" = 3
ok "the app gets nothing" run 1 app key recover --anchor anchor.json --descriptor app.key
ok "nothing came out of it" test ! -s "$work/out"
ok "the app may not unfreeze it" run 1 app key unfreeze --anchor anchor.json --descriptor app.key
kill -STOP "$(cut -d' ' -f1 "$PLEIAD_HOME/run/vault-2.pid")"
ok "with a vault silent, two unfreeze" run 3 "$PLEIAD" key unfreeze --json --deadline 1500 --as owner --anchor anchor.json --descriptor app.key
ok "which is told, vault by vault" json 'sorted(v["state"] for v in d) == ["", "active", "active"] and sum(v["error"] != "" for v in d) == 1'
ok "and what to do" says 'KEYS_SOME'
kill -CONT "$(cut -d' ' -f1 "$PLEIAD_HOME/run/vault-2.pid")"
ok "said again it is done everywhere" run 0 "$PLEIAD" key unfreeze --as owner --anchor anchor.json --descriptor app.key
ok "the app has its key again" run 0 app key recover --anchor anchor.json --descriptor app.key
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out other.pem 2> /dev/null
ok "somebody with another key freezes nothing" run 1 "$PLEIAD" key freeze --identity other.pem --anchor anchor.json --descriptor app.key
ok "status as the owner" run 0 "$PLEIAD" key status --as owner --anchor anchor.json --descriptor app.key
ok "the owner deletes the app's key" run 0 "$PLEIAD" key delete --as owner --anchor anchor.json --descriptor app.key
ok "and sees that it is deleted" run 0 "$PLEIAD" key describe --json --anchor anchor.json --descriptor app.key
ok "at all three" json '[k["state"] for k in d] == ["deleted"] * 3'
ok "the app cannot take it back" run 1 app key restore --anchor anchor.json --descriptor app.key
ok "he can" run 0 "$PLEIAD" key restore --as owner --anchor anchor.json --descriptor app.key
ok "frozen" test "$(grep -c frozen "$work/out")" = 3
ok "so it serves nobody yet" run 1 app key recover --anchor anchor.json --descriptor app.key
ok "unfrozen" run 0 "$PLEIAD" key unfreeze --as owner --anchor anchor.json --descriptor app.key
ok "it does" run 0 app key recover --anchor anchor.json --descriptor app.key
ended() { "$PLEIAD" key "$@" --as owner --anchor anchor.json --descriptor app.key; }
ok "what serves is not destroyed" run 1 ended destroy --yes
ok "deleted again" run 0 ended delete
ok "without a word of assent neither" run 1 ended destroy < /dev/null
ok "the app may not" run 1 app key destroy --yes --anchor anchor.json --descriptor app.key
ok "the owner destroys it" run 0 ended destroy --yes
ok "everywhere" test "$(grep -c destroyed "$work/out")" = 3
ok "and cannot take it back" run 1 ended restore
ok "a repeated destroy is no outage" run 1 ended destroy --yes
ok "and names the likely cause" says 'already destroyed'
kill -9 "$(cut -d' ' -f1 "$PLEIAD_HOME/run/vault-1.pid")"
ok "with a vault gone, list says so" run 3 "$PLEIAD" key list --json --anchor anchor.json
ok "by name" says 'vault [0-9a-f]{8} .*NET_'
ok "and shows what the others have" json 'len({k["vault_id"] for k in d}) == 2'
ok "the owner still recovers" recover paper.key
finish
