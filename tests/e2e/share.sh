#!/bin/bash
# pleiad share combine: the forms that it reads, and every way to fail with its message.
. "$(dirname "$0")/lib.sh"
split=$(realpath "$(dirname "$0")/../harness/share_files.py")
cd "$work" || exit 99
share=("$PLEIAD" share)

flip() { # file offset: flips a bit of that byte
    python3 -c 'import sys; f = open(sys.argv[1], "r+b"); b = bytearray(f.read()); b[int(sys.argv[2])] ^= 1; f.seek(0); f.write(b)' "$1" "$2"
}

printf 'a disk key of 32 bytes, or so it is' > secret
combines() { run 0 "${share[@]}" combine "$@" && cmp -s "$work/out" secret; }
refused() { code=$1; shift; run 1 "${share[@]}" combine "$@" && [ ! -s "$work/out" ] && says "\\[$code\\]\$"; }

"$split" a 3 5 < secret
ok "three combine" combines a/share-1.share a/share-3.share a/share-5.share
ok "another three combine, in another order" combines a/share-4.share a/share-2.share a/share-1.share
base64 a/share-1.share | sed 's/$/\r/' > one.txt
od -An -v -tx1 a/share-2.share > two.txt
ok "shares in base64 and hex combine" combines one.txt two.txt a/share-3.share
ok "five combine" combines a/*
ok "a secret file is private and new" run 0 "${share[@]}" combine --out got a/*
ok "it holds the secret" cmp got secret
ok "its mode is 0600" test "$(stat -c %a got)" = 600
ok "it is not overwritten" run 1 "${share[@]}" combine --out got a/*
ok "and that is said" says 'got: .*\[FILE_EXISTS\]'
"$split" b 3 5 < secret

ok "too few shares" refused SHARE_FEW a/share-1.share a/share-2.share
ok "says how many are needed" says '3 needed, 2 given'
ok "one share" refused SHARE_FEW a/share-1.share
ok "shares of different splits" refused SHARE_SPLIT a/share-1.share a/share-2.share b/share-3.share
ok "names both" says 'b/share-3.share: .*unlike a/share-1.share'
ok "the same share twice" refused SHARE_POINT a/share-1.share a/share-2.share a/share-1.share
ok "names both" says 'a/share-1.share: .*as in a/share-1.share'
cp -r a c; flip c/share-2.share 24
ok "k differs" refused SHARE_HEAD c/share-1.share c/share-2.share c/share-3.share
ok "names the file and both counts" says 'c/share-2.share: .*2 of 5 here, 3 of 5 in c/share-1.share'
rm -r c; cp -r a c; head -c 91 a/share-3.share > c/share-3.share
ok "length impossible" refused SHARE_LENGTH c/share-1.share c/share-2.share c/share-3.share
head -c 123 a/share-3.share > c/share-3.share
ok "length differs" refused SHARE_LENGTH c/share-1.share c/share-2.share c/share-3.share
ok "names both" says 'c/share-3.share: .*unlike c/share-1.share'
rm -r c; cp -r a c; flip c/share-2.share 60
ok "a wrong share among three is detected" refused SHARE_CHECK c/share-1.share c/share-2.share c/share-3.share
ok "a wrong share among four is named" combines c/share-1.share c/share-2.share c/share-3.share c/share-4.share
ok "by its file, alone" test "$(grep -c 'wrong' "$work/err"):$(grep -c '^pleiad: c/share-2.share: this share is wrong' "$work/err")" = 1:1
ok "named in JSON too" run 0 "${share[@]}" combine --json --out got2 c/*
ok "as JSON" test "$(cat "$work/out")" = '{"bytes":35,"wrong":["c/share-2.share"]}'
python3 - <<'P' # an x that no other share has: x is random, and one that collides is another error
import glob
used = {open(f, 'rb').read()[26] for f in glob.glob('c/*')}
with open('c/share-1.share', 'r+b') as f:
    f.seek(26)
    f.write(bytes([next(x for x in range(1, 256) if x not in used)]))
P
ok "an x that was altered is found as well" combines c/*
flip c/share-5.share 100
ok "too many wrong ones are refused" refused SHARE_CHECK c/*
rm -r c; cp -r a c; for i in 1 2 3 4 5; do flip c/share-$i.share 9; done
ok "another split id in all files is detected" refused SHARE_CHECK c/*
ok "no share file" refused SHARE_FILE secret a/share-1.share
ok "an empty file" refused SHARE_FILE /dev/null a/share-1.share
ok "a missing file" refused FILE_MISSING a/share-1.share a/nothing
ok "is named" says 'a/nothing: '
ok "a folder" refused FILE_KIND a/share-1.share a
head -c 70000 /dev/zero > big
ok "a huge file" refused FILE_SIZE a/share-1.share big

cp secret short; head -c 65536 /dev/urandom > secret
"$split" large 2 3 < secret
ok "65,536 bytes combine" combines large/share-3.share large/share-1.share
head -c 1 short > secret
"$split" many 255 255 < secret
ok "and one byte, from 255 of 255" combines many/*
cp short secret
ok "JSON on the standard output that carries the secret is a usage error" run 2 "${share[@]}" combine --json a/*
ok "a full disk for the secret" bash -c '! "$0" share combine a/* > /dev/full 2> err && grep -q "standard output" err' "$PLEIAD"

"$split" p 3 5 --plain < secret
ok "plain combine" combines --plain p/share-2.share p/share-3.share p/share-4.share
ok "one plain share is too few" refused SHARE_FEW --plain p/share-2.share
ok "the same plain share twice" refused SHARE_POINT --plain p/share-2.share p/share-2.share
printf '\0abc' > zero
ok "a plain share at x = 0" refused SHARE_POINT --plain zero p/share-2.share
printf '\1' > only-x
ok "a plain share without y" refused SHARE_LENGTH --plain only-x p/share-2.share
ok "a share file is not plain by accident" refused SHARE_FILE p/share-1.share p/share-2.share

# Terminals: python gives the command one.
cat > terminal.py <<'P'
import os, pty, sys
command = sys.argv[1:]
pid, fd = pty.fork()
if pid == 0:
    os.execv(command[0], command)
seen = b''
try:
    while True:
        piece = os.read(fd, 4096)
        if not piece:
            break
        seen += piece
except OSError:
    pass
sys.stdout.buffer.write(seen)
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
P
terminal() { want=$1; shift; run "$want" python3 terminal.py "$@"; }
ok "combine refuses a terminal" terminal 1 "${share[@]}" combine a/share-1.share a/share-2.share a/share-3.share
ok "says so and shows nothing" bash -c 'grep -q TERMINAL out && ! grep -q disk out'
finish
