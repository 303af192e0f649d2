#!/usr/bin/env bash
# disaster: a team's keys survive an update of every host, the loss of two hosts, and then the loss of all four
packages=locksmith
. "$(dirname "$0")/lib.sh"

app() { pleiad sim run --as billing --measured anchor.json -- pleiad "$@" --anchor anchor.json; }
measure() { pleiad sim measure --as billing --measured anchor.json -- pleiad; }
# as NAME ARGUMENT...: runs pleiad with a custodian's GnuPG and folder, which stand for their machine.
as() { GNUPGHOME=$work/gnupg-$1 PLEIAD_HOME=$work/$1 pleiad "${@:2}"; }
clean_up() {
    local home
    for home in "$work"/gnupg-*; do [[ ! -d $home ]] || gpgconf --homedir "$home" --kill all; done
}
# numbers: the numbers of the present vaults, one on each line.
numbers() { pleiad dev status | sed -n 's/^vault-\([0-9]*\) .*/\1/p' || true; }
# lose NUMBER...: these hosts burn down, and new ones take their place.
lose() {
    local pid options=() number
    for number; do
        options+=(--replace "$number")
        read -r pid _ < "$PLEIAD_HOME/run/vault-$number.pid"
        kill -KILL "$pid"
    done
    quietly pleiad dev up "${options[@]}"
}
everything_works() {
    expect 0 'opens with the recovered key' app luks open --test disk.img
    pleiad sign --key release message | cmp -s - signature || die "the signature differs"
    pleiad unwrap --key orders order.blob | cmp -s - message || die "the ciphertext does not open"
    measure | cmp -s - billing.profile || die "the application's measurement has changed"
    say "The signing key makes the same signature, the first ciphertext opens, and the application's measurement is" \
        "still $(grep -oE '[0-9a-f]{64}' billing.profile | cut -c 1-16)."
}

step "Ann founds a team with four vaults. Dee, Eli and Fay are its custodians, and two of them are a quorum"
for name in dee eli fay; do
    mkdir -m 700 "gnupg-$name"
    quietly gpg --homedir "gnupg-$name" --batch --passphrase '' --quick-generate-key "${name^} <$name@example.org>" \
        future-default
    gpg --homedir "gnupg-$name" --export --armor >> custodians.asc
done
quietly pleiad team init ann --name acme --no-passphrase --custodians custodians.asc --custodian-quorum 2
quietly pleiad dev up --witnesses
expect 0 'peers, custodians' pleiad constellation status

step "An application gets an encrypted disk, and Ann a signing key and an encryption key"
cp .pleiad/anchor.json .
measure > billing.profile
pleiad policy new disk --app billing.profile > disk.json
quietly pleiad team add --policy disk.json disk
expect 0 2-of-4 app luks format --grant disk.json -k 2 -n 4 --size 17 disk.img
quietly pleiad key create --type ed25519 --name release
quietly pleiad key create --type aes256_gcm --name orders
echo 'order 1' > message
pleiad sign --key release message > signature
pleiad wrap --key orders message > order.blob
everything_works

step "All four hosts are updated in place, one after another"
pleiad dev build > next.profile
# shellcheck disable=SC2016 # the update sets that variable
expect 0 '4 of 4 vaults are serving' pleiad constellation update --build next.profile \
    --run 'pleiad dev update $PLEIAD_ENDPOINT'
say "Each vault started locked, and the other three opened it, because the roster accepts its new build."
everything_works

step "Two hosts are lost. The others have no quorum until Ann confirms the loss"
quietly pleiad key track disk.img
lose 1 2
quietly pleiad repair --all
expect 0 OK pleiad drill --all
everything_works

step "A backup goes to a folder that anybody may read. Ann creates one more key, and then all four hosts are lost"
expect 0 . pleiad constellation backup backups
quietly pleiad key create --type ed25519 --name latecomer
# shellcheck disable=SC2046 # a list of numbers
lose $(numbers)
expect 1 'a backup may have it' pleiad sign --key release message

step "Two of the three custodians restore the backup on the new hosts"
pleiad team invite > invitation.json
for name in dee fay; do
    quietly as "$name" join invitation.json --no-passphrase
    echo "    $name\$ pleiad constellation recover --backup backups"
    expect_output 0 . as "$name" constellation recover --backup backups --yes
done
say "The keys are back, but frozen until the team's quorum has read what is lost, and confirmed the restore."
expect 0 'LOST' pleiad constellation confirm
expect 1 'latecomer was lost' pleiad sign --key latecomer message
quietly pleiad repair --key release
quietly pleiad repair --key orders
everything_works
printf '\nNo update and no loss of hosts has cost a key that was backed up.\n'
