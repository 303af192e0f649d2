#!/bin/bash
# A folder or an anchor that another user could replace is refused.
. "$(dirname "$0")/lib.sh"
cd "$work" || exit 99
umask 022
unset SUDO_UID

# refuses PART ARGUMENT...: the command fails, and names that part of the path.
refuses() {
    part=$1; shift
    ! "$PLEIAD" "$@" > out 2> err && says "other users can replace it through [^ ]*/$part,"
}

# quiet FOLDER [WRAPPER...]
quiet() {
    folder=$1; shift
    run 0 "$@" "$PLEIAD" constellation init --dir "$folder" && ! grep -q 'other users' err
}

mkdir -p safe/home open/inner/home sticky group foreign
chmod 777 open
chmod 1777 sticky
chmod 775 group
ln -s safe/home good
ln -s "$work/open/inner/home" bad
ln -s ../safe/home open/link
ln -s open/link chain
ln -s loop loop
echo '{}' | tee open/anchor.json > loose.json
chmod 666 loose.json

ok "a writable ancestor is named" refuses open constellation init --dir open/inner/home
ok "and nothing is stored there" test -z "$(ls open/inner/home)"
ok "unless that directory is declared private" quiet open/inner/home env PLEIAD_TRUSTED_DIR=open
ok "unlocking at boot checks it" refuses open luks unlock --dir open/inner/home
mkdir boot && cp -p loose.json boot/anchor.json
ok "and the anchor in its folder" refuses anchor.json luks unlock --dir boot
mv boot/anchor.json boot/team.json
ok "as a command does in a folder that others can enter" refuses team.json status --dir boot
ok "the library checks it too" refuses open sign --key any --dir open/inner/home loose.json
ok "a link is followed" refuses open constellation init --dir bad
ok "also through a directory that has only another link" refuses open constellation init --dir chain
ok "an anchor's directory is checked" refuses open sign --key any --dir good --anchor open/anchor.json loose.json
ok "so is its file" refuses loose.json vault list --signed --dir good --anchor loose.json
ok "a loop of links ends" run 1 "$PLEIAD" vault list --signed --dir good --anchor loop
ok "a link between safe directories is accepted" quiet good
ok "so is a sticky directory" quiet sticky/home
chmod 777 safe/home
ok "a writable folder is refused" run 1 "$PLEIAD" constellation init --dir good

if [ "$(id -u)" != 0 ]; then
    ok "owners and groups # SKIP only root may act as another user" true
    finish
fi
chown 54321 foreign
ok "another user's directory is named" refuses foreign constellation init --dir foreign/home
ok "unless that user has run sudo" quiet foreign/home env SUDO_UID=54321
if unshare -r true 2> /dev/null; then
    ok "or is outside the user namespace" quiet foreign/home unshare -r
fi
if unshare -m true 2> /dev/null; then
    ok "a read-only mount is accepted" quiet open/inner/home unshare -m sh -c \
        'mount --bind open open && mount --bind open/inner open/inner && mount -o remount,bind,ro open && exec "$@"' sh
fi
ln -s home sticky/link
chown -h 54321 sticky/link
ok "another user's link in a sticky directory is named" refuses link vault list --signed --dir sticky/home --anchor sticky/link
chgrp users group
ok "so is a shared group's directory" refuses group constellation init --dir group/home
chgrp 54321 group
ok "and an unknown group's" refuses group constellation init --dir group/home
ok "unless the process was given that group, as a pod is" quiet group/home setpriv --groups 54321
chmod 755 .
chown -R daemon:daemon group
# The capability lets that user enter a clone below /root, and the secure bit makes access(2) respect it.
ok "a user's private group is accepted" quiet group/home setpriv --reuid daemon --regid daemon --clear-groups \
    --inh-caps +dac_override --ambient-caps +dac_override --securebits +no_setuid_fixup
finish
