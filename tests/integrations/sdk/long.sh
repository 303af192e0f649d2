#!/bin/sh
# The story with all tests of each binding.
cd "$(dirname "$0")/../../.." || exit 1
ci/meson.py product gcc >&2 || exit 1
export PLEIAD="$PWD/build/gcc/tools/pleiad" PYTHONDONTWRITEBYTECODE=1
status=0
for language in python go rust; do
    tests/integrations/sdk/story.py "$PWD/build/gcc" "$language" || status=1
done
exit $status
