#!/usr/bin/env bash
# upgrade: an application's disk, keys and token survive a new build, new vault software and the loss of a vault
targets='tools/pleiad-secret examples/shop-v1 examples/shop-v2'
. "$(dirname "$0")/lib.sh"
PATH=$build/examples:$PATH

measure() { pleiad sim measure --as shop --measured anchor.json -- "shop-v$1"; }
# shop VERSION VERB [FILE]: runs that build of examples/shop.c on a simulated machine.
shop() { pleiad sim run --as shop --measured anchor.json -- "shop-v$1" "$2" .pleiad/app "${@:3}"; }
takes_order() { shop "$1" serve <<< "$2"; }
works() {
    expect 0 'the disk opens' shop "$1" disk ledger.img
    expect 0 'has a key and a receipt' takes_order "$1" "order-$step_number"
}
# Version 1 stays running, and gets its next order when it has answered the last one. It ends at its first failure.
keep_ordering() {
    local order=0 answer
    coproc serving { shop 1 serve 2> serving.log; }
    until [[ -e enough ]]; do
        echo "web-$((++order))" >&"${serving[1]}"
        read -r answer <&"${serving[0]}" || exit 1
        echo "$answer" >> orders.log
        sleep 0.2
    done
}
await_order() {
    local before
    before=$(wc -l < orders.log)
    while [[ $(wc -l < orders.log) == "$before" ]]; do
        kill -0 "$ordering" 2> /dev/null || die "version 1 has failed: $(cat serving.log)"
        sleep 0.1
    done
}
clean_up() { touch "$work/enough" && wait; }

step "The team approves the application's templates, lists version 1, and gives it a token"
quietly pleiad dev up --no-maintainer
cp .pleiad/anchor.json .
for kind in disk signing; do
    run pleiad policy new $kind --application shop --out shop-$kind.json
    quietly pleiad team add --policy shop-$kind.json shop-$kind --sign-with .pleiad/ben/identity.pem
done
measure 1 > v1.profile
asks pleiad profile promote --app shop --name shop-v1 v1.profile
approves .pleiad/ben
printf 'sk-live-4f7c0a91' > token.txt
asks pleiad key split --application shop --name api-token < token.txt
approves .pleiad/ben
works 1
: > orders.log
keep_ordering &
ordering=$!
await_order
say "Version 1 now keeps running. It reads its token, creates a key and signs for each order."

step "Version 2 is refused until two administrators promote it, for all keys at once"
measure 2 > v2.profile
expect 0 'is staged' pleiad profile stage --app shop --name shop-v2 v2.profile --dir .pleiad/agent1
digest=$(grep -oE '[0-9a-f]{64}' "$work/said")
expect 1 'denied|refused' shop 2 disk ledger.img
asks pleiad profile promote --app shop --yes --seen "$digest" shop-v2
approves .pleiad/ben
works 2
await_order
await_order
touch enough
wait "$ordering" || die "version 1 has failed: $(cat serving.log)"
say "Meanwhile version 1 has taken $(wc -l < orders.log) orders without a failed call, and no file has changed."

step "One administrator retires version 1"
expect 0 'is retired' pleiad profile retire --app shop --yes shop-v1 --dir .pleiad/cy
expect 1 'denied|refused' shop 1 disk ledger.img
expect 1 'retired the build' takes_order 1 late

step "Every vault is updated to a new build"
pleiad dev build > next.profile
# shellcheck disable=SC2016 # the update sets that variable
expect 0 '4 of 4 vaults are serving' pleiad constellation update --build next.profile \
    --sign-with .pleiad/ben/identity.pem --run 'pleiad dev update $PLEIAD_ENDPOINT'
works 2

step "A vault is lost, and a repair restores everything without the application"
run pleiad dev up --replace 2 --no-maintainer
expect 0 ' 0 with something left' pleiad repair --all
works 2
printf '\nNo administrator could use the disk or the keys at any time.\n'
