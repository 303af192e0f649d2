#!/usr/bin/env bash
# Reproducible: a copy of the tree, built in another folder, gives the same bytes in every program,
# library and object as build/gcc. Not in tests: those know the folder where their vectors lie.
# Arguments name the files to compare instead, as ninja does.
set -eu
cd "$(dirname "$0")/.."
copy=$PWD/build/reproducible/a/rather/different/place
rm -rf build/reproducible
mkdir -p "$copy"
trap 'rm -rf build/reproducible' EXIT
git ls-files -z -co --exclude-standard | while IFS= read -r -d '' f; do [[ -e $f ]] && printf '%s\0' "$f"; done |
    tar -c --null -T - | tar -x -C "$copy"
ci/meson.py build gcc "$@"
files=("$@")
[[ $# -gt 0 ]] || mapfile -t files < <(cd build/gcc && find . -type f \( -name '*.o' -o -name '*.so' -o -perm -u+x \) \
    -not -path './meson-*' -not -path './tests/*' -printf '%P\n' | sort |
    comm -12 - <(ninja -t targets all | sed 's/: .*//' | sort))
"$copy/ci/meson.py" build gcc "${files[@]}"

failed=0
for file in "${files[@]}"; do
    if ! cmp "build/gcc/$file" "$copy/build/gcc/$file"; then
        failed=$((failed + 1))
    fi
done
if [[ ${#files[@]} == 0 || $failed != 0 ]]; then
    echo "not ok - $failed of ${#files[@]} files differ between two builds"
    exit 1
fi
echo "ok - ${#files[@]} files are the same in two builds"
