/* The file with a folder's chain of rosters.
 *
 * Applications of release 0.6.0 may share the folder of a team that is as old, and they refuse a
 * chain that ends with a closing roster. Such a team's file therefore ends with the quorum's last
 * roster, and FILE.closing has the whole chain. */
#ifndef PL_CLIENT_VAULT_LIST_CHAIN_H
#define PL_CLIENT_VAULT_LIST_CHAIN_H

#include "client/vault_list/team.h"

/* Orders chains by their last serials, and puts the quorum's roster after a closing one that has
 * the same serial. */
uint64_t pl_chain_rank(const struct pl_chain *chain);
/* The same for a team's or a sole owner's list. It is 0 for NULL. */
uint64_t pl_list_rank(const struct pl_vault_list *list);

/* `out` is an empty writer for PL_CHAIN_BYTES. */
PL_CHECKED pl_err pl_chain_file_read(struct pl_wr *out, const char *path);
/* It also writes a sole owner's list. */
PL_CHECKED pl_err pl_chain_file_write(const char *path, const struct pl_vault_list *list);

#endif
