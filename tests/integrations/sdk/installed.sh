#!/bin/bash
# installed.sh GIT-URL LANGUAGE: follows a binding's README in the current folder, against an installed Pleiad.
set -euo pipefail
export PLEIAD_GIT=$1 HOME=$PWD GOPROXY=off
git clone -q "$PLEIAD_GIT" manual
trap 'pleiad dev down > /dev/null 2>&1 || true' EXIT
readme=manual/sdk/$2/README.md
blocks() { awk -v start="\`\`\`$1" '/^```/ { inside = $0 == start; next } inside' "$readme"; }
case $2 in
python) blocks python > billing.py ;;
go) blocks go > main.go ;;
rust) mkdir src && blocks rust > src/main.rs ;;
esac
# Without a terminal, a command that leaves a request exits with 1, and an approval needs the request's id.
cat > commands.sh << 'END'
approve() { pleiad approve "$@" --yes "$(pleiad approve "$@" --json | sed 's/.*"id":"\([0-9a-f]*\)".*/\1/')"; }
END
blocks sh | sed 's/^pleiad profile promote .*/& || [ $? = 1 ]/; s/^pleiad approve /approve /' >> commands.sh
bash -eu commands.sh | tee output
grep -qx 'two coffees' output
