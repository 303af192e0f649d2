/* The configuration that the vaults of a home are born under: signed by its operator.pem, with the
 * root of its authority, where there is one, and the issuers of its issuers.json. */
#ifndef PL_TOOLS_CONFIG_H
#define PL_TOOLS_CONFIG_H

#include "ledger/witness.h"
#include "tools/client.h"

/* Their keys for logs, as they show them. */
struct tool_witness {
    char at[128]; /* host:port of a vault; else the url */
    char key[512], log[512];
    /* Of a vault, in hex: whom it was made for, its configuration, its program, itself. */
    char operator_id[65], root[65], program[129], id[65];
};
struct tool_witnesses {
    struct pl_quorum quorum; /* of each log */
    unsigned vaults, n;
    struct tool_witness of[PL_WITNESSES_MAX];
};
/* From what pl_vault_show() says of the vault at `endpoint`. */
PL_CHECKED pl_err tool_witness_of(struct tool_witness *out, const char *endpoint,
                                  struct pl_span evidence);
/* How many of them it takes, when n others cosign a log and f may lie; f -1: as many as leave one
 * that may be down. QUORUM. */
PL_CHECKED pl_err tool_witnesses_count(struct tool_witnesses *ws, int f);

/* What a configuration is made from. */
struct tool_config_files {
    const char *with;        /* NULL, or the file of a JSON object with the fields that change */
    struct pl_span previous; /* the configuration that the new one follows; empty for a first one */
    struct pl_span defaults; /* a JSON object of members that `with` does not name */
    bool *out_freezes; /* NULL, or set if the change freezes keys; the root is then not shown */
    bool *out_freezes_all; /* NULL, or set if that does not depend on the keys' policies */
    bool quiet;        /* neither the root nor the effects of the change are shown */
};
/* Writes the signed document, with the labels of --label. Without witnesses in `ws`, those of the
 * previous one stay. out_failed: what an error is about. */
PL_CHECKED pl_err tool_config_make(const struct tool *t, const struct tool_home *h,
                                   struct tool_witnesses *ws, const struct tool_config_files *files,
                                   struct pl_wr *out, char out_failed[static PATH_MAX]);

/* The configuration with which the operator's key makes the folder's team the authority. */
PL_CHECKED pl_err tool_config_for_team(const struct tool *t, const struct tool_home *h,
                                       struct pl_span previous, struct pl_wr *out,
                                       char out_failed[static PATH_MAX]);

/* What a vault's first start is told, in hex: who signs this configuration, a file; NULL: the
 * operator.pem of this home, made when there is none. out_failed: what an error is about. */
PL_CHECKED pl_err tool_operator(char out[static 65], const struct tool_home *h, const char *config,
                                char out_failed[static PATH_MAX]);

/* Turns a team's operator into that of a vault which its peers and custodians can open. */
PL_CHECKED pl_err tool_operator_unlockable(char hex[static 65]);
/* Whether a vault that shows this operator may take a configuration of `authority`. */
bool tool_operator_fits(const char *shown, const char authority[static 65]);

int tool_vault_operator(struct tool *t);
int tool_vault_backup(struct tool *t); /* vault_backup.c */

struct pl_root_path;
/* Writes the certificate in a file as a custom root of a configuration. */
PL_CHECKED pl_err tool_config_write_root(struct pl_jw *j, const struct pl_root_path *r);

#endif
