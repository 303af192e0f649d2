#!/usr/bin/env bash
# customer: a bank keeps its disk's key on the vaults of an operator whom it does not trust
targets=tools/pleiad-secret
. "$(dirname "$0")/lib.sh"

# The operator has the default folder. The folders bank and vm share no private key with it, or with each other.
measure() { pleiad sim measure --as "db-$1" --measured anchor.json -- pleiad; }
# vm VERSION ARGUMENT...: runs that build of the bank's VM on a simulated machine.
vm() { pleiad sim run --as "db-$1" --measured anchor.json -- pleiad "${@:2}" --anchor anchor.json --dir vm; }
ben=(--sign-with .pleiad/ben/identity.pem)
opens() { run vm "$1" luks open --key data disk.img; }

step "The operator runs four sealed vaults, and admits the customer bank"
quietly pleiad dev up --sealed --no-maintainer
run pleiad team invite --customer --out invitation.json
run pleiad join invitation.json --out bank.json --recovery recovery.pem --no-passphrase --dir bank
asks pleiad team add bank.json
approves .pleiad/ben

step "The bank lets version 1 of its VM create a disk"
pleiad identity anchor --dir bank > anchor.json
mkdir vm && cp -r bank/authority vm/
measure v1 > v1.profile
run pleiad policy new disk --app db=v1.profile --out disk.json --dir bank
run pleiad grant issue --policy disk.json --out grant.json --dir bank
run vm v1 luks format --grant grant.json --name data disk.img
opens v1
expect 0 'all is well' pleiad status --dir bank

step "The operator can propose version 2, but only the bank can let it in"
measure v2 > v2.profile
run pleiad repair --all
run pleiad profile stage --key 'bank/*' --app db --name v2 v2.profile
expect 1 'denied|refused' vm v2 luks open --key data disk.img
run pleiad profile review --all --out review.json v2 --dir bank
quietly pleiad profile review --key 'bank/*' --out own-review.json v2
expect 1 'denied|DENIED' pleiad profile promote --key 'bank/*' --reviewed own-review.json v2
run pleiad profile promote --all --reviewed review.json v2 --dir bank
opens v2

step "A host dies, and the operator has its share rebuilt without the bank"
run pleiad dev up --replace 2 --no-maintainer
expect 1 '3 of 4 shares' pleiad status --dir bank
run pleiad repair --all
expect 0 'all is well' pleiad status --dir bank
opens v2

step "The operator announces a vault build. The bank accepts it, and a second customer is away"
quietly pleiad join invitation.json --out clinic.json --recovery clinic.pem --no-passphrase --dir clinic
quietly pleiad team add clinic.json "${ben[@]}"
quietly pleiad key split --name records --dir clinic <<< 'a key of the clinic'
quietly pleiad repair --all
{ cat "$build/daemons/vaultd/pleiad-vaultd-sim" && echo; } > next-vaultd && chmod +x next-vaultd
pleiad sim measure --as vault -- ./next-vaultd > next.profile
run pleiad constellation update --build next.profile "${ben[@]}"
run pleiad vault-list accept --build next.profile --dir bank
expect 0 'clinic/records.*has not accepted' pleiad status

step "The operator replaces every host. The bank's VM boots after each"
mapfile -t old < <(pleiad dev status | awk '/^vault-/ { print $2 }')
quietly pleiad dev up --sealed --spare 4 --program={6..9}=./next-vaultd --no-maintainer
mapfile -t new < <(pleiad dev status | awk '/spare/ { print $4 }')
for i in 0 1 2 3; do
    replace=(pleiad constellation add "${new[i]}" --replace "${old[i]}" --yes "${ben[@]}")
    [[ $i != 1 ]] || expect 1 'without a spare share' "${replace[@]}"
    [[ $i == 0 ]] || replace+=(--force)
    run "${replace[@]}"
    pleiad repair --all > /dev/null 2>&1 || true # It fails for the clinic's secret.
    opens v2
done
expect 1 'clinic/records.*dormant' pleiad status

step "The clinic returns, and its recovery key brings its secret back"
quietly pleiad team invite --customer --out new-invitation.json
run pleiad join new-invitation.json --dir clinic
run pleiad vault-list accept --build next.profile --dir clinic
run pleiad key reshare --key records --recovery clinic.pem --dir clinic
expect 0 'a key of the clinic' pleiad key recover --key records --dir clinic
printf '\nThe operator ran every vault, and could never read these secrets.\n'
