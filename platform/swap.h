/* Whether memory that is not locked can reach a disk in clear. Any thread may call it. */
#ifndef PL_PLATFORM_SWAP_H
#define PL_PLATFORM_SWAP_H

/* False if the machine has no swap, if all of it is on dm-crypt or stays in memory, or if this
 * process's control group may not swap. Swap that cannot be examined counts as exposed. `root`
 * precedes the paths of /proc and /sys, and is "" for this machine's. */
bool pl_swap_is_exposed(const char *root);

#endif
