#!/usr/bin/env bash
# disaster: a team loses all four hosts and its founder's key, and the others restore everything in six commands
packages=locksmith targets='tools/pleiad-secret tools/pleiad-agent'
. "$(dirname "$0")/lib.sh"

team=$PLEIAD_HOME
clean_up() { [[ -z ${PLEIAD_AGENT_PID-} ]] || kill "$PLEIAD_AGENT_PID"; }
# as NAME ARGUMENT...: runs pleiad with that person's folder and GnuPG, which stand for their computer.
as() { GNUPGHOME=$team/$1/gnupg PLEIAD_HOME=$team/$1 pleiad "${@:2}"; }
# types REGEX NAME ARGUMENT...: shows that command, which must succeed, and the lines of its output that match.
types() {
    echo "    $2\$ pleiad ${*:3}"
    quietly as "${@:2}"
    grep -E "$1" "$work/said" > "$work/shown" || die "the output lacks $1: $(cat "$work/said")"
    quote < "$work/shown"
}
app() { pleiad sim run --as billing --measured "$team/anchor.json" -- pleiad "$@" --anchor "$team/anchor.json"; }
api() { curl -sS --fail-with-body --unix-socket run/transit.sock "http://localhost/v1/$1" "${@:2}"; }

step "A team has four vaults, three administrators and three custodians. Two of each are a quorum"
run pleiad dev up --no-maintainer
id=$(sed 's/.*"team":"\([0-9a-f]*\)".*/\1/' "$team/team.json")

step "An application gets an encrypted disk, an agent stores a secret, and Ben encrypts an order"
run app luks format --grant .pleiad/policies/disk.json --size 17 disk.img
eval "$(as agent1 agent --policy "$team/policies/transit.json" --kv secret --kv-policy "$team/policies/kv.json" \
    --socket-dir run --detach 2> agent.log)"
run api secret/data/db -d '{"data":{"password":"swordfish"}}'
quietly as ben key create --type aes256_gcm --name orders
echo 'order 1' | as ben wrap --key orders > order.blob

step "The maintainer takes a backup, which only the custodians can open. Ben then creates one more key"
types 'is complete' maintainer maintain --backup backups --once
quietly as ben key create --type ed25519 --name latecomer

step "All four hosts are lost, and empty ones get their addresses. Ann's key is lost too, and Cy has only a key left"
run pleiad dev lose 1 2 3 4
mv "$team/cy/identity.pem" cy.pem
rm -r "$team/identity.pem" "$team/cy"

step "Cy leads the restore from an empty laptop, and Ben approves the new vaults"
types 'newest known|must sign' cy restore backups --team "$id" --identity cy.pem --yes
types 'vaults serve|custodians, for' ben approve restore.json --yes

step "Two custodians open the backup for those vaults"
types 'gets the backup|more custodian' custodian1 restore --open restore.json --yes
types 'is open' custodian3 restore --open restore.json --yes

step "Cy sends the backup. Ben reads what is lost and confirms, which also repairs the keys"
types 'Restored|must sign' cy restore backups
types 'latecomer|repaired|is complete' ben approve restore.json --yes

step "Everything that the backup had works again, and the agent was never restarted"
expect 0 'opens with the recovered key' app luks open --test disk.img
expect 0 swordfish api secret/data/db --retry 10
expect 0 'order 1' as ben unwrap --key orders order.blob
printf '\nThe loss of every host has cost no key that was backed up.\n'
