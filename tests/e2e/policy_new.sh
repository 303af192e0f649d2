#!/bin/bash
# Policies from `pleiad policy new` do at real vaults what the manual says.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
export PLEIAD_HOME=$work/home
cd "$work" || exit 99
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
pleiad() { "$PLEIAD" "$@"; }
fails() { run "$1" pleiad policy new "${@:3}" && says "$2" && test ! -s "$work/out"; }
denied() { ! pleiad "$@" > denied.out 2> "$work/err" && says 'denied|DENIED' && test ! -s denied.out; }
unchanged() { ! pleiad "$@" > /dev/null 2> "$work/err" && says 'denied|DENIED' && run 0 pleiad policy render --json --key release && prints at_least; }
app() { pleiad sim run --as "$1" --measured anchor.json -- "$PLEIAD" "${@:2}" --anchor anchor.json; }

pleiad dev up --sole-owner --replicas 1 --threshold 1 --vaults 2 > /dev/null
pleiad identity anchor --out anchor.json
pleiad identity new --dir ben > /dev/null
for who in ci ann; do openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out $who.pem; done
openssl pkey -in ci.pem -pubout -out ci.pub
openssl pkey -in ci.pem -pubout -outform DER -out ci.der
openssl req -x509 -key ci.pem -subj /CN=ci -out ci.crt
openssl pkey -in ann.pem -pubout -out ann.pub
pleiad sim measure --as web --measured anchor.json -- "$PLEIAD" > web.profile
echo release > app.bin

pleiad policy new signing --client ci.pub > by-public-key.json
ok "a client is named by the hash of its public key" grep -q "\"ci\": .*$(sha256sum < ci.der | cut -c1-64)" by-public-key.json
ssh-keygen -i -m PKCS8 -f ci.pub | sed 's/$/ ci@host\r/' > ci.ssh
coordinate() { tail -c "$1" ci.der | head -c 32 | basenc --base64url | tr -d =; }
echo "{\"kty\": \"EC\", \"crv\": \"P-256\", \"x\": \"$(coordinate 64)\", \"y\": \"$(coordinate 32)\"}" > ci.jwk
for form in ci.der ci.crt ci.pem ci.ssh ci.jwk; do
    ok "$form gives the same policy" cmp by-public-key.json <(pleiad policy new signing --client "$form")
done
ssh-keygen -q -t ed25519 -N '' -f cy
pleiad policy new signing --client cy > by-private-key.json
ok "both halves of an OpenSSH key give the same policy" cmp by-private-key.json <(pleiad policy new signing --client cy.pub)

pleiad policy new owner --out owner.json
ok "the owner's policy suits a typed key" run 0 pleiad key create --type ed25519 --name mine --policy owner.json
ok "which the owner uses" run 0 pleiad sign --key mine app.bin
ok "and nobody else" denied sign --key mine --identity ci.pem app.bin

pleiad policy new signing --client ci.pub --approver ann.pub --approver ben/ --out release.json
ok "a signing key with approvers" run 0 pleiad key create --type p256 --name release --policy release.json
ok "takes its requester as a key file" run 0 pleiad approval request --op sign --key release --requester ci.pub --out request.json app.bin
pleiad approval sign request.json --identity ann.pem --yes --out ann.json > /dev/null 2>&1
pleiad approval sign request.json --identity ben/owner.pem --yes --out ben.json > /dev/null 2>&1
ok "one approval is too few" denied sign --key release --identity ci.pem --approval ann.json app.bin
ok "two are enough" run 0 pleiad sign --key release --identity ci.pem --approval ann.json --approval ben.json app.bin
cp "$work/out" app.sig
ok "verifying needs none" run 0 pleiad verify --key release --signature app.sig app.bin
ok "the owner cannot remove the approvers alone" unchanged policy set --key release --yes by-public-key.json

pleiad policy new disk --app web.profile --out disk.json
echo secret > secret.txt
ok "a disk's policy is accepted" run 0 pleiad key split --name disk -n 2 --anchor anchor.json --descriptor disk.key --policy disk.json < secret.txt
ok "the machine recovers the key" cmp secret.txt <(app web key recover --descriptor disk.key)
ok "another does not" test -z "$(app other key recover --descriptor disk.key 2> /dev/null)"
ok "nor does the owner" denied key recover --key disk.key
ok "a grant takes the policy's only profile" run 0 pleiad grant issue --policy disk.json --out grant.json
ok "and that machine can use it" run 0 app web key split --name granted -n 2 --descriptor granted.key --grant grant.json < secret.txt
pleiad sim measure --as other -- "$PLEIAD" > other.profile
pleiad policy new disk --app web.profile --app other.profile --out two.json
ok "one of two profiles must be named" run 2 pleiad grant issue --policy two.json
ok "--set is not ignored in a policy without profiles" run 1 pleiad policy set --key mine --yes owner.json --set profiles.web-v1=@web.profile
ok "but refused, since no principal uses it" says 'web-v1.*POLICY_UNUSED'

sed -E 's/[0-9a-f]{64}/'"$(printf '%064d' 0)"'/' web.profile > zero.profile
ok "an unknown kind" fails 2 'KIND is' vault
ok "a disk without a machine" fails 2 'needs --app' disk
ok "more approvals than approvers" fails 2 'names only 1' signing --approver ann.pub --approvals 2
ok "a name that is not text for a policy" fails 2 'NAME=FILE' signing --client 'a"b=ci.pub'
ok "a file that is no key" fails 1 'app.bin' signing --client app.bin
cat ann.pub ci.pub > both.pub
cat cy.pub ci.ssh > both.ssh
cut -c1-60 cy.pub > cut.ssh
ok "two keys in one file" fails 1 'both.pub.*several public keys' signing --approver both.pub
ok "two OpenSSH keys in one file" fails 1 'both.ssh.*several public keys' signing --approver both.ssh
ok "a truncated OpenSSH key" fails 1 'cut.ssh.*incomplete or damaged' signing --approver cut.ssh
sed -E 's/("min_svn": ?[0-9]+)/\1.5/' web.profile > fraction.profile
ok "a fraction is located in its file" fails 1 'fraction.profile:1:[0-9]+' disk --app fraction.profile
ok "a placeholder measurement" fails 1 'zero.profile.*POLICY_PLACEHOLDER' disk --app zero.profile
ok "one person as two approvers" fails 1 'ann.p.*POLICY_TWICE' signing --approver a=ann.pub --approver b=ann.pem
finish
