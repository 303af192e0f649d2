#!/bin/bash
# Offers and attestations on later days. A vault's certificate lasts a day, and an offer a week.
# shellcheck source=tests/e2e/import/common.sh
. "$(dirname "$0")/common.sh"
: "${CLOCK_PRELOAD:?the library that shifts the clock}"
after_days() { run "$2" env LD_PRELOAD="$CLOCK_PRELOAD" COMPAT_CLOCK_SHIFT=$(($1 * 86400)) "$PLEIAD" "${@:3}"; }

pleiad import prepare --type p256 --name moved --out offer
pleiad key create --type p256 --name inside > /dev/null
pleiad key attest --key inside --out attestation
ok "an offer can be sealed after three days" after_days 3 0 import seal --offer offer --out sealed p256.pem
ok "but not after eight" after_days 8 1 import seal --offer offer p256.pem
ok "since it has expired" says IMPORT_EXPIRED
ok "an attestation verifies after eight days" after_days 8 0 key verify-attestation --json attestation
ok "when the certificate has expired" json 'd["vault"]["certificate_not_after"] < d["vault"]["verified_at"]'
ok "not when the collateral has expired too" after_days 4000 1 key verify-attestation attestation
ok "except as of an earlier time" after_days 4000 0 key verify-attestation --at "$(date -u +%FT%TZ)" attestation
finish
