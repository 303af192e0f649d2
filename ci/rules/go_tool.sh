#!/bin/sh
# For `go vet -toolexec`: skips the analysis of imported packages, which reports nothing and takes most of the time.
for config; do :; done
case $config in
*/vet.cfg) ! grep -q '"VetxOnly": true' "$config" || exit 0 ;;
esac
exec "$@"
