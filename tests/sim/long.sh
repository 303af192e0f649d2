#!/bin/sh
# long.sh SEEDS: so many seeds of both simulations, 50 by 50, as many parts at a time as there are processors.
cd "$(dirname "$0")/../.." || exit 1
ci/meson.py build gcc >/dev/null || exit 1
part='said=$(PL_SIM="$2 50" "build/gcc/tests/sim/test_$1" 2>&1) && echo "ok - $1, 50 seeds from $2 on" && exit
    echo "$said" | sed "s/^/# /"
    echo "not ok - $1, 50 seeds from $2 on"
    exit 1'
for first in $(seq 1 50 "$1"); do
    echo sim "$first" fleet "$first"
done | xargs -n 2 -P "$(nproc)" sh -c "$part" part
