#!/bin/bash
# Split keys get new shares, from their owner and from an application, and outlive a vault.
# shellcheck source=tests/e2e/upgrade/lib.sh
. "$(dirname "$0")/lib.sh"
reshare() { pleiad key reshare --key "$@"; }
holds() { grep -q "$2" ".pleiad/keys/$1.key"; }
app() { pleiad sim run --as billing --measured anchor.json -- "$PLEIAD" "$@" --anchor anchor.json; }
db=.pleiad/keys/db.key

ok "three vaults start" run 0 pleiad dev up --sole-owner --replicas 1 --threshold 1 --vaults 3
ok "a secret is split" run 0 pleiad key split --name db -k 2 -n 3 < secret
ok "a fourth vault joins" run 0 pleiad dev up --add 1
read_ids
edit_policy db "p['quotas'] = [{'id': 'marker', 'ops': ['export'], 'max': 99, 'per': '1d', 'by': 'key'}]" > db.json
ok "its policy changes" run 0 pleiad policy set --yes --key db db.json
cp $db first.key

ok "k above n is refused" fails SHARE_PARAMS reshare db -k 4
ok "more shares than vaults are refused" fails 'fewer than n are listed' reshare db -n 5
ok "a short id is refused" fails '8 to 64 digits' reshare db --replace abc
ok "an unlisted vault is refused" fails 'no such vault' reshare db --to 00000000
pleiad key create --type ed25519 --name typed > /dev/null
ok "a typed key is refused" fails DESCRIPTOR_KIND reshare typed
ok "a second command is refused" fails DESCRIPTOR_BUSY flock $db "$PLEIAD" key reshare --key db
ok "refusals change nothing" eval "cmp -s $db first.key && no_file '$db.*'"

ok "the threshold changes" eval 'run 0 reshare db -k 3 && prints "3-of-3, generation 1; no old share"'
ok "the secret is the same" recovers db
ok "the vaults are the same" eval "! holds db ${id[4]}"
ok "the policy is the same" eval 'run 0 pleiad policy render --key db --json && prints marker'
ok "the old descriptor gives nothing" fails 'it is deleted' pleiad key recover --key first.key
ok "only the wanted state is left" no_file "$db.[^w]*"
ln -s $db link.key
ok "through a link, the file itself is rewritten" eval 'run 0 reshare link.key -k 2 && recovers db && test -L link.key'
cp $db second.key

cp $db $db.retired-00000000
ok "a record of the present shares deletes nothing" eval 'run 0 reshare db --retire && recovers db'
cp first.key swapped.key && cp $db swapped.key.retired-00000000
ok "nothing is deleted for a descriptor that does not work" fails 'only while k' reshare swapped.key --retire

stop_vault 3
ok "a dead vault is replaced" eval "run 0 reshare db --replace ${id[3]:0:8} && prints 'old shares left: 1,'"
ok "by the spare one" eval "holds db ${id[4]} && ! holds db ${id[3]} && recovers db"
ok "the same command makes no more shares" \
    eval "run 0 reshare db --replace ${id[3]:0:8} && prints 'still split 2-of-3, generation 3'"
ok "the dead vault comes back" run 0 pleiad dev up
ok "its one share recovers nothing" fails RECOVER_FEW pleiad key recover --key second.key
pleiad key destroy --yes --key second.key > /dev/null 2>&1 # the other two, as after seven days
ok "the owner deletes it" eval "run 0 reshare db --retire && prints 'no old share' && no_file '$db.[^w]*'"

stop_vault 4
edit_policy db "p['quotas'][0]['max'] = 50" > db.json
cp $db elsewhere.key # so that the change is not recorded beside the key
run 3 pleiad policy set --yes --key elsewhere.key --deadline 2000 db.json
pleiad dev up > /dev/null
ok "vaults that disagree on the policy stop a reshare" fails 'same policy' reshare db
ok "unless the one that differs is replaced" run 0 reshare db --replace "${id[4]}" --to "${id[3]}"

edit_policy db "p['principals']['managers'] = {'ann': $(new_manager ann)}
next(r for r in p['operations'] if r['id'] == 'use')['when'] = \
    {'approvals': {'of': ['managers/*'], 'at_least': 1, 'fresh_for': '1h'}}
p['mutability']['lifecycle_acts']['approvals'] = {'of': ['managers/*'], 'at_least': 1, 'fresh_for': '1h'}" > guarded.json
pleiad key split --name guarded --policy guarded.json -n 2 < secret
ok "a reshare needs the approval that an export needs" fails RECOVER_FEW reshare guarded
pleiad approval request --key guarded --as owner --identity me.pem --out ask.json &&
    pleiad approval sign ask.json --identity ann/owner.pem --yes --out approved.json 2> /dev/null
ok "and works with it" run 0 reshare guarded --as owner --identity me.pem --approval approved.json -n 3
ok "an owner who may not delete alone is told what is left" prints 'old shares left: 2,'
ok "the new shares need approvals too" fails RECOVER_FEW pleiad key recover --key guarded

pleiad identity anchor > anchor.json
pleiad sim measure --as billing --measured anchor.json -- "$PLEIAD" > billing.profile
grant() { pleiad grant issue --policy "$1" --set profiles.billing-v1=@billing.profile --count 9 --out "$2"; }
sed 's|"mutability": {|& "quotas": {"by": ["owner/*"]}, "mutability": {"by": ["owner/*"]},|' "$here/../disk.json" > own.json
grant own.json grant.json
ok "an application splits a secret" run 0 app key split --name own --descriptor own.key --grant grant.json -n 3 < secret
ok "an owner who may not export cannot reshare it" fails RECOVER_FEW reshare own.key
ok "the application needs a grant" fails "owner's --grant" app key reshare --key own.key
cp own.key replaced.key
ok "with one it reshares" run 0 app key reshare --key own.key --grant grant.json -n 4
ok "and names the command that deletes the old shares" says 'reshare --retire'
ok "which are frozen already" fails frozen app key recover --key replaced.key
ok "the owner deletes them" eval 'run 0 reshare own.key --retire && prints "no old share"'
change() { edit_policy own.key "$1" > own.json && pleiad policy set --yes --key own.key "${@:2}" own.json > /dev/null 2>&1; }
current_grant() { edit_policy own.key "$2" > current.json && pleiad grant issue --policy current.json --profile billing-v1 --out "$1"; }
outdated() { fails 'present policy' app key reshare --key own.key --grant "$1" && no_file 'own.key.next*'; }
quota="p['quotas'] = [{'id': 'few', 'ops': ['export'], 'max': 9, 'per': '1d', 'by': 'key'}]"
stop_vault 1
change "$quota" --deadline 1000
pleiad dev up > /dev/null
ok "a vault that missed a restriction does not vouch for the old grant" outdated grant.json
ok "the restriction reaches every vault" change "$quota"
ok "the old grant does not undo the restriction" outdated grant.json
current_grant second-grant.json pass
ok "a grant of the present policy is accepted" run 0 app key reshare --key own.key --grant second-grant.json
pleiad key reshare --key own.key --retire > /dev/null
change "p['operations'][0]['allow'].append('read_policy'); p['mutability']['narrow']['by'].append('apps/billing')"
ok "an application that may read the policy refuses another one too" outdated second-grant.json
current_grant third-grant.json "p['salt'] = 'A' * 22"
ok "an application that may freeze its old shares does" eval \
    'run 0 app key reshare --key own.key --grant third-grant.json --json && prints "frozen.:4,.*recoverable.:false"'
ok "its secret is the same" eval 'run 0 app key recover --key own.key && cmp -s out secret'
finish
