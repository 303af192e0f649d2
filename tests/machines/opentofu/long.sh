#!/bin/bash
# Validates the OpenTofu modules, and tests them with mock providers. OpenTofu and the providers run in a network
# namespace that has only loopback. TOFU_PREFIX names an existing conda environment with them.
set -euo pipefail
cd "$(dirname "$0")/../../.."
skip() { printf '%s\n' "ok - opentofu # SKIP $1" 1..1 && exit; }
export TOFU_PREFIX=${TOFU_PREFIX:-$PWD/build/opentofu/env}
unshare -n true 2> /dev/null || skip 'no network of its own can be made here'
if [ ! -d "$TOFU_PREFIX" ]; then
    command -v micromamba > /dev/null || skip 'micromamba is not installed'
    HOME=$PWD/build/opentofu micromamba create -y -q -r build/opentofu/root -p "$TOFU_PREFIX" --override-channels \
        -c conda-forge opentofu=1.11 terraform-provider-{aws=6.46,google=7.33,azurerm=4.74}
fi
PYTHONDONTWRITEBYTECODE=1 exec \
    unshare -n sh -c 'ip link set lo up && exec tests/machines/opentofu/modules.py "$@"' sh "$@"
