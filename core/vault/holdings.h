/* What a vault shows its team of the copies that it holds, and of their age. */
#ifndef PL_VAULT_HOLDINGS_H
#define PL_VAULT_HOLDINGS_H

#include "api/api.h"
#include "vault/team/team.h"
#include "vault/vault.h"

struct change;
struct record;

/* When a backup began: the size of the log, and the vault's time. A size of 0 means no backup. */
struct backup_start {
    uint64_t size;
    int64_t date_s;
};

/* The places in the log with which holdings compare a copy's age. */
struct milestones {
    uint64_t vault_left;        /* the entry by which a vault last left; 0: none has */
    struct backup_start backup; /* the last one with a receipt */
    /* The members of the message `changes`. They are not stored, so a restart may advance them. */
    uint64_t material, changed, keys_changed;
    /* What a receipt has said of replaced KV values, or 0, and its sender. These are not stored
     * either. A restart makes the maintainer's next backup due, whose receipt repeats them. */
    enum pl_api_replaced_fault replaced;
    uint8_t replaced_by[32];
};
/* Notes the last change of a record that has been stored. */
void pl_milestones_note(struct milestones *m, const struct record *r);
/* Notes a vault that leaves with the roster in entry `index`, and forgets the last backup if the
 * custodians change, since the new ones may be unable to open it. `now` may be NULL. */
void pl_milestones_follow(struct milestones *m, const struct pl_roster *now,
                          const struct pl_roster *next, uint64_t index);
/* Whether a vault leaves with `next`. A team's vaults leave by its roster, and not again when a
 * configuration retires them. `now` may be NULL. */
bool pl_config_drops_vault(const struct pl_config *now, const struct pl_config *next);
/* Whether a backup that began before this change may lack the key's material: the change brings new
 * material, or backups left the key out until now. `old` is NULL for a new key. */
bool pl_change_outdates_backups(const struct change *ch, const struct record *old);

struct holdings {
    bool all; /* the caller sees every live copy */
    struct milestones milestones;
    size_t copies;            /* that are shown */
    bool shown[PL_LIST_PAGE]; /* for each of pl_turn.look */
    bool held[PL_LIST_PAGE];  /* likewise: pl_copy_lags() */
};
/* Sets t->holdings.all. DENIED unless the caller is a member or the sole operator. */
PL_CHECKED pl_err pl_holdings_admit(struct pl_turn *t, struct pl_crypto *c);
/* Whether the caller sees this copy even if its policy hides it from their lists. */
bool pl_holdings_reveal(const struct pl_turn *t, const struct record *r);
/* Whether it has material, and is not prepared, deleted or handed over. */
bool pl_record_is_held(const struct record *r);
/* Why the key is frozen, if it is. */
const char *pl_record_frozen_by(const struct record *r);
/* Appends a holdings_page. `items` has one for each of t->list. */
PL_CHECKED pl_err pl_holdings_write(struct pl_wr *out, const struct pl_turn *t,
                                    const struct pl_env *env, const struct pl_api_key_item *items);

#endif
