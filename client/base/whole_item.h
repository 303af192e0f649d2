/* Whether the calling thread's changes are meant for an item as a whole. Its requests then have the
 * header Pleiad-Item, and a team's vaults keep a numbered hold (policy/holds/numbered.h). */
#ifndef PL_CLIENT_BASE_WHOLE_ITEM_H
#define PL_CLIENT_BASE_WHOLE_ITEM_H

void pl_mean_whole_item(bool is_meant);
bool pl_means_whole_item(void);

#endif
