#!/bin/bash
# The example of a command's --help does what the command is for: each is run as it stands there.
. "$(dirname "$0")/lib.sh"
source=$(cd "$(dirname "$0")/../.." && pwd)
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
cd "$work" || exit 99
export PLEIAD_HOME=$work/home PATH=${PLEIAD%/*}:$PATH
ln -s "$source/examples" .
head -c 32 /dev/urandom > secret
example() { # EXIT NOUN VERB
    local line; line=$(pleiad "$2" "$3" --help | sed -n 's/^  \(pleiad .*\)/\1/p' | tail -1)
    run "$1" bash -c "$line" || { echo "# $line"; return 1; }
}
same() { cmp secret "$1"; }

"$source/tests/harness/share_files.py" shares 3 5 < secret
mv secret kept && ok "share combine" example 0 share combine
ok "gives the secret back" same kept
ok "dev up" example 0 dev up
# Grants, and changes without a second signature, need a sole owner.
{ pleiad dev down && rm -r home && pleiad dev up --sole-owner; } > /dev/null 2>&1
ok "identity anchor" example 0 identity anchor
pleiad sim measure --as billing --measured anchor.json -- pleiad > billing.profile
ok "grant issue" example 0 grant issue
ok "grant show" example 0 grant show
for verb in split recover status list describe freeze unfreeze delete restore; do
    ok "key $verb" example 0 key "$verb"
done
ok "what was recovered is the secret" same kept
for verb in create public rotate; do ok "key $verb" example 0 key "$verb"; done
pleiad sim run --as billing --measured anchor.json -- pleiad key split --name backup --generate 32 \
    --grant grant.json --anchor anchor.json --descriptor backup.key
ok "luks format" example 0 luks format
ok "policy render" example 0 policy render
ok "audit read" example 0 audit read
finish
