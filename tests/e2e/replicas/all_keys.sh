#!/bin/bash
# Staging, reviewing, promoting and retiring a profile for every key of a folder, and unfreezing them.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
disk_policy=$(cd "$(dirname "$0")/.." && pwd)/disk.json
unset PLEIAD_HOME
cd "$work" || exit 99
trap 'signal CONT; "$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
pleiad() { "$PLEIAD" "$@"; }
shows() { run "$1" pleiad "${@:3}" && prints "$2"; }
signal() { kill "-$1" "$(cut -d' ' -f1 .pleiad/run/vault-1.pid)"; }
edit() { # KEY STATEMENT: prints the key's policy `p` after the statement
    pleiad policy render --key "$1" --json | python3 -c "import json, sys; p = json.load(sys.stdin)[0]['policy']; $2; print(json.dumps(p))"
}
has() { edit "$1" pass | grep -q "\"$2\""; }
typed() { # WORD COMMAND...: answers the question at a terminal
    python3 -c "import os, pty, subprocess, sys
master, slave = pty.openpty()
os.write(master, sys.argv[1].encode() + b'\n')
sys.exit(subprocess.run(sys.argv[2:], stdin=slave).returncode)" "$1" "$PLEIAD" "${@:2}"
}
stage=(profile stage --all --vault .pleiad/vaults.profile --name)

ok "three vaults start" run 0 pleiad dev up --sole-owner --replicas 1 --threshold 1 --vaults 3
second=$(cut -c 1-8 .pleiad/vaults | sed -n 2p)
{
    pleiad key create --type ed25519 --name release --replicas 3
    pleiad key create --type aes256_gcm --name data --replicas 3
    pleiad key split --name db --generate 32 -k 2 -n 3
    pleiad key create --type p256 --name gone --replicas 1 --vault "$second" && pleiad key delete --key gone
    edit release "del p['staging']; p['mutability'] = {g: p['mutability'][g] for g in ('narrow', 'profiles')}; p['lifecycle']['replicas'] = 1" > fixed.json
    pleiad key create --type ed25519 --name fixed --policy fixed.json --replicas 1 --vault "$second"
    for build in v1 v2; do pleiad sim measure --as $build -- "$PLEIAD" > $build.profile; done
    python3 - "$disk_policy" > disk.json << 'END'
import json, sys
p = json.load(open(sys.argv[1]))
p["profiles"]["billing-v1"], p["staging"] = json.load(open("v1.profile")), {"by": ["owner/*"]}
del p["mutability"]["vault_profiles"]
print(json.dumps(p))
END
    pleiad key split --name disk --generate 32 -k 2 -n 3 --policy disk.json
} > setup.log 2>&1
ok "with six keys" test "$(find .pleiad/keys -name '*.key' | wc -l)" = 6

ok "a vault profile is staged where it applies" shows 0 '^3 staged, 0 already done, 3 not concerned, 0 failed' "${stage[@]}" next
ok "keys that cannot take it are named" prints 'disk fixed'
ok "the review shows the same change once" shows 0 '^  data db release$' profile review --all --out review.json next
ok "and only once" test "$(grep -c 'was proposed' "$work/out")" = 1
ok "--yes does not promote what nobody reviewed" run 2 pleiad profile promote --all --yes next
ok "nor does a script without a review" run 1 pleiad profile promote --all next < /dev/null
ok "nor an answer other than yes" run 1 typed no profile promote --all next
ok "nor a file that is no review" eval 'run 1 pleiad profile promote --all --reviewed disk.json next && says "not a review"'
ok "nothing has changed" eval '! has db next'

edit data "p['operations'][0]['allow'].remove('wrap')" > narrower.json
ok "a policy changes after the review" run 0 pleiad policy set --key data --yes narrower.json
ok "that key alone is not promoted" shows 1 '^2 promoted, .* 1 failed' profile promote --all --reviewed review.json next
ok "and is named" prints '^  data$'
ok "nor is it by itself" run 1 pleiad profile promote --key data --reviewed review.json next
ok "it lacks the profile, and the others have it" eval '! has data next && has db next && has release next'
ok "a repetition finds the others done" shows 1 '^0 promoted, 2 already done' profile promote --all --reviewed review.json next
ok "one question at a terminal does the rest" eval 'run 0 typed yes profile promote --all next && has data next'
ok "a name that is staged nowhere is an error" run 1 pleiad profile promote --all nxet

ok "an application's build is staged for its key alone" shows 0 '^1 staged, 0 already done, 5 not' \
    profile stage --all --app billing --name billing-v2 v2.profile
ok "its review is recorded" run 0 pleiad profile review --key disk --out one.json billing-v2
ok "and promoted" eval 'run 0 pleiad profile promote --key disk --reviewed one.json billing-v2 && has disk billing-v2'

signal STOP
ok "with a vault silent, its keys fail for one reason" shows 3 '^3 keys failed: vault .* does not answer' "${stage[@]}" later --deadline 1000
run 0 pleiad profile review --all --deadline 1000 --out review.json later
ok "and are promoted at the others" shows 3 '"key":"db","outcome":"failed"' \
    profile promote --all --deadline 1000 --reviewed review.json --json later
signal CONT
run 0 pleiad "${stage[@]}" later
ok "the same commands finish it" shows 0 '^3 promoted' profile promote --all --reviewed review.json later

ok "retiring for all keys asks first" run 1 pleiad profile retire --all next < /dev/null
ok "a vault profile is retired" eval "shows 0 '^3 retired' profile retire --all --yes next && ! has db next && has db later"
ok "a repetition says that no key has it" eval 'run 0 pleiad profile retire --all next && says "no key has a profile"'
ok "one key's unknown profile is reported" eval 'run 0 pleiad profile retire --key db next && says "no profile .next.*it has.* later"'
anchor=$(edit fixed "p = list(p['vault_profiles'])[0]" | tr -d '"')
ok "a vault profile that nobody could add again stays" eval "run 1 pleiad profile retire --key fixed $anchor && says DENIED"

pleiad key freeze --key db > /dev/null 2>&1
ok "a key frozen on request is not unfrozen with all" shows 0 '^1 key skipped: frozen on request' key unfreeze --all --yes
ok "unless that is asked for and confirmed" run 1 pleiad key unfreeze --all --include-deliberate < /dev/null
ok "so it is still frozen" run 3 pleiad drill --key db
ok "then it is" eval 'run 0 typed yes key unfreeze --all --include-deliberate && run 0 pleiad drill --key db'
finish
