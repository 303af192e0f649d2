/* A team's state inside the library. private/team_state.h describes it. */
#ifndef PL_CLIENT_TEAM_STATE_H
#define PL_CLIENT_TEAM_STATE_H

#include "client/team/documents.h"
#include "private/team_state.h"

#define PL_INSTANCE_REMEDY "whoever has made their folder during this restore must run `pleiad join` with an invitation from an older folder, and delete the restore file"

struct pl_team_state {
    struct pl_team_state_info info;
    struct pl_crypto *crypto;
    struct pl_vault_list *list;
    bool has_instance;
    uint8_t instance[32];
    /* For each unverified file: a vec with its path in a folder and a NUL, and a vec with its
     * bytes.
     */
    struct pl_wr files;
    struct pl_wr text; /* of a parsed state */
};

struct pl_state_file {
    const char *path;
    struct pl_span content;
};
/* Reads the next of a state's files. False after the last. */
bool pl_state_next_file(struct pl_state_file *out, struct pl_rd *files);
/* The bytes of one of them; empty if there is none. */
struct pl_span pl_state_find_file(const struct pl_team_state *s, const char *path);
bool pl_is_collateral_path(const char *path);

/* ROSTER_FORK unless one of the chains continues the other. */
PL_CHECKED pl_err pl_chains_agree(const struct pl_chain *a, const struct pl_chain *b);
/* Gives the folder this instance id, unless it has one. */
PL_CHECKED pl_err pl_team_set_instance(const char *folder, const uint8_t instance[static 32]);

#endif
