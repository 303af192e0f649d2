#!/usr/bin/env bash
# upgrade: an application's disk and signing key survive a new container, new vault software and the loss of a vault
. "$(dirname "$0")/lib.sh"

image() { echo "sha256:$(sha256sum <<< "billing $1" | cut -c 1-64)"; }
measure() { pleiad sim measure --as billing --image "$(image "$1")" --measured anchor.json -- pleiad; }
# container VERSION ARGUMENT...: runs pleiad in that version of the application's container.
container() {
    pleiad sim run --as billing --image "$(image "$1")" --measured anchor.json -- \
        pleiad "${@:2}" --anchor anchor.json --dir .pleiad/app
}
works() {
    expect 0 'opens with the recovered key' container "$1" luks open --test disk.img
    container "$1" sign --key release message > signature
    quietly openssl pkeyutl -verify -pubin -inkey release.pem -rawin -in message -sigfile signature
    say "Version $1 also signs with the same key."
}

step "The team approves version 1 of a container, which creates a disk and a signing key"
quietly pleiad dev up --team --no-maintainer
cp .pleiad/anchor.json .
measure 1 > v1.profile
for kind in disk signing; do
    quietly pleiad policy new $kind --app billing=v1.profile --out $kind.json
    quietly pleiad team add --policy $kind.json billing-$kind --sign-with .pleiad/ben/identity.pem
done
expect 0 2-of-4 container 1 luks format --grant disk.json --size 17 disk.img
run container 1 key create --grant signing.json --type ed25519 --name release
container 1 key public --key release > release.pem
cp disk.img snapshot.img
echo 'release 1.0' > message
works 1

step "Version 2 is refused until two administrators promote it, for all keys at once"
measure 2 > v2.profile
run pleiad profile stage --key 'billing-*/*' --app billing --name billing-v2 v2.profile
expect 1 denied container 2 luks open --test disk.img
run pleiad profile review --key 'billing-*/*' --out review.json billing-v2
asks pleiad profile promote --key 'billing-*/*' --reviewed review.json billing-v2
approves .pleiad/ben
works 2

step "Version 2 gives the disk new shares, and version 1 is retired"
expect 0 'generation 1' container 2 luks reshare disk.img
expect 0 ' 0 failed' pleiad profile retire --key 'billing-*/*' --yes billing-v1
expect 1 'denied|refused' container 1 luks open --test snapshot.img
say "The retirement has also reached the shares that a snapshot from before the reshare names."

step "Every vault is updated to a new build"
pleiad dev build > next.profile
# shellcheck disable=SC2016 # the update sets that variable
expect 0 '4 of 4 vaults are serving' pleiad constellation update --build next.profile \
    --sign-with .pleiad/ben/identity.pem --run 'pleiad dev update $PLEIAD_ENDPOINT'
works 2

step "A vault is lost, and a repair restores both keys without the application"
run pleiad dev up --replace 2 --no-maintainer
expect 0 ' 0 with something left' pleiad repair --all
works 2
printf '\nNo administrator could use either key at any time.\n'
