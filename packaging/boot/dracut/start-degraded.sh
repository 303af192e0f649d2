# shellcheck shell=sh
# Sourced twice a second by dracut's queue. Its jobs that start incomplete arrays and volume groups run at two thirds
# of rd.retry, which is days here. This runs them once no device has been added for 30 seconds.
# shellcheck disable=SC2154 # dracut sets hookdir
IFS=. read -r pleiad_now _ < /proc/uptime
for pleiad_job in "$hookdir"/initqueue/timeout/*mdraid_start*.sh "$hookdir"/initqueue/timeout/*lvm_scan*.sh; do
    [ -e "$pleiad_job" ] || continue
    # udev writes the job again for each new member.
    # shellcheck disable=SC3013 # dash and bash have it
    if [ -z "${pleiad_since-}" ] || [ "$pleiad_job" -nt /tmp/pleiad-members ]; then
        : > /tmp/pleiad-members
        pleiad_since=$pleiad_now
    elif [ $((pleiad_now - pleiad_since)) -ge 30 ]; then
        # shellcheck disable=SC1090 # written by initqueue, and removed by itself
        job=$pleiad_job . "$pleiad_job"
    fi
done
