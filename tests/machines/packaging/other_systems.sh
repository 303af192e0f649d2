#!/bin/bash
# ./demo on a system without dpkg and apt, and on one that is not Linux. A stand-in takes the place of the build.
source=$(realpath "$(dirname "$0")/../../..")
PLEIAD=none
. "$source/tests/e2e/lib.sh"
cd "$work" || exit 1
mkdir -p tree/{ci,packaging} bin pkgconfig
cp -r "$source"/{demo,demos} tree
cp "$source"/ci/{setup.sh,packages.txt} tree/ci
cp "$source/packaging/compiler" tree/packaging
echo 'open("../built", "w"); raise SystemExit(1)' > tree/ci/meson.py

# A system that has this one's programs and libraries, but no package manager.
complete_system() {
    local folder folders
    rm -f built pkgconfig/*
    ln -sf /usr/bin/* bin
    ln -sf "$(command -v gcc)" bin
    rm -f bin/{dpkg,apt,sudo}*
    IFS=: read -ra folders < <(pkg-config --variable pc_path pkg-config)
    for folder in "${folders[@]}"; do
        [[ ! -d $folder ]] || find "$folder" -name '*.pc' -exec cp -t pkgconfig {} +
    done
}
demo() { run 1 env PATH="$work/bin" PKG_CONFIG_LIBDIR="$work/pkgconfig" tree/demo "$@"; }
builds() { demo "$@" && test -e built && rm built; }
# lacks NAME...: it stops before the build, and has a line for each of these and for nothing else.
lacks() {
    demo && test ! -e built &&
        diff <(printf '%s\n' "$@") <(sed -En 's/^  (the )?([^,(]*[^,( ]).*/\2/p' "$work/err") >&2
}

complete_system
for story in intro locksmith faults; do # together, they need every group of packages that a story can need
    ok "with nothing missing, the story $story goes on to the build" builds $story
done

rm bin/{ninja,ssh-keygen} pkgconfig/libqrencode.pc
sed -i 's/^Version:.*/Version: 0.1/' pkgconfig/libsecp256k1.pc
ok "missing programs, a missing library and an old one are named" \
    lacks 'program ninja' 'library libsecp256k1 0.2.0 or later' 'program ssh-keygen' 'library libqrencode'

complete_system
rm bin/pkg-config
ok "without pkg-config, no library is called missing" lacks 'program pkg-config'
ok "and the reason is given" says 'libraries cannot be looked for'

# gcc_is VERSION: the system's gcc calls itself so.
gcc_is() {
    rm -f bin/gcc
    printf '#!/bin/sh\necho %s\n' "$1" > bin/gcc
    chmod +x bin/gcc
}
chosen() { env PATH="$work/bin" tree/packaging/compiler "$@"; }

complete_system
ln -sf true bin/clang-22
for row in 12:clang-22 15.2.0:clang-22 16.2.0:gcc 17:gcc; do
    gcc_is "${row%:*}"
    ok "beside GCC ${row%:*}, the compiler is ${row#*:}" test "$(chosen)" = "${row#*:}"
done
ok "a cross build without a cross GCC uses Clang" test "$(chosen absent-linux-gnu)" = 'clang-22 --target=absent-linux-gnu'
rm bin/clang-22
ok "GCC 16 is enough without Clang" builds
gcc_is 15.2.0
ok "an older GCC is not" lacks 'GCC 16 or later'

complete_system
printf '%s\tbuild\t%s\n' a 'header absent.h' b 'python 3.999' c 'module absent' >> tree/ci/packages.txt
ok "a missing header, an old Python and a missing module are named" \
    lacks 'header absent.h' 'Python 3.999 or later' 'Python module absent'

rm bin/uname
printf '#!/bin/sh\necho Darwin\n' > bin/uname
chmod +x bin/uname
ok "a system that is not Linux is refused" demo
ok "in one sentence" test "$(grep -c . "$work/err")" = 1
ok "that names both systems" says 'only on Linux, and this system is Darwin'
finish
