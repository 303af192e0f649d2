#!/usr/bin/env bash
# team: three administrators own the keys together, and neither a lost laptop nor a leaver puts them at risk
. "$(dirname "$0")/lib.sh"

# Each person has a folder, which stands for their machine. Ann's first is the default one, which runs the vaults.
join() { quietly pleiad join invitation.json --dir "$1" --no-passphrase; }
signs() {
    pleiad sign --key release --dir "$1" app.txt > app.sig || die "$1 cannot sign"
    quietly openssl pkeyutl -verify -pubin -inkey release.pem -rawin -in app.txt -sigfile app.sig
}

step "Ann, Ben and Cy found a team in which two must agree, with four vaults and two signing keys"
for who in ben cy; do quietly pleiad identity new --out "$who.pem" --no-passphrase; done
expect 0 '2 of 3' pleiad team init ann --name acme --admin ben=ben.pem.pub --admin cy=cy.pem.pub --quorum 2 \
    --no-passphrase
quietly pleiad dev up --witnesses --sign-with ben.pem
quietly pleiad team invite --out invitation.json
for who in ben cy; do quietly pleiad join invitation.json --dir "$who" --identity "$who.pem"; done
expect 0 created pleiad key create --type ed25519 --name release
quietly pleiad key create --type ed25519 --name firmware
echo 'release 1.0' > app.txt
pleiad key public --key release > release.pem

step "A CI job gets the right to sign with one key"
join ci
asks pleiad team add ci=ci/identity.pem.pub
approves ben
say "The job is a member now. Ann alone cannot give it a right either, so her command leaves another request."
asks pleiad key allow --key release --to ci --op sign
approves ben
signs ci
say "The job has found the key by its name, and signed. It can do nothing else."
expect 1 DENIED pleiad sign --key firmware --dir ci app.txt
expect 1 TEAM_ROLE pleiad key create --type ed25519 --name other --dir ci

step "Ann loses her laptop"
join ann
say "She has joined again with a new key. Ben requests that it replace the old one."
asks pleiad team add ann=ann/identity.pem.pub --reason lost --dir ben
approves cy
signs ann
say "Ann signs again without any backup, because the vaults keep the descriptors. The old laptop is refused."
expect 1 'DENIED|TEAM_MEMBER' pleiad sign --key release app.txt

step "Cy leaves, and keeps the whole folder"
asks pleiad team remove cy --reason resigned --dir ann
approves ben
expect 1 'DENIED|TEAM_MEMBER' pleiad key freeze --key release --dir cy
signs ci
say "No key's policy had to change, and the CI job still signs."
expect 0 ci pleiad key access --all --dir ann
printf '\nThe keys belong to the team, and do not depend on any single laptop or person.\n'
