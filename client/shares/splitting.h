/* A split in progress, shared by client/split.c and first_cards.c. */
#ifndef PL_CLIENT_SHARES_SPLITTING_H
#define PL_CLIENT_SHARES_SPLITTING_H

#include "client/shares/choice.h"
#include "client/shares/rebuild.h"
#include "client/split.h"

enum phase { FIND = 0, CREATE, CARDS, ACTIVATE, UNDO };

/* A vault that could take a share. */
struct candidate {
    const struct pl_grant_candidate *grant;
    uint8_t rank[1 + 32]; /* its enum pl_preference, then an HMAC; the smallest is best */
    bool chosen, prepared;
    unsigned share; /* which one */
    uint8_t handle[16], policy_sha256[32];
    struct pl_locked body; /* of the request with the share, which may be repeated */
    struct pl_wr request;  /* in there */
    struct pl_wr statement, certificate;
};

struct split {
    struct pl_work w; /* first */
    struct pl_split_order o;
    struct pl_resplit resplit;
    struct pl_split_files files;
    struct pl_grant_file *grant;
    char *own_grant; /* made by the owner for himself: never sent */
    struct candidate c[PL_VAULTS_MAX];
    struct pl_choice choice;
    enum phase phase;
    struct pl_journal journal;
    uint8_t link_secret[32], key_id[32], bound[32], members[32];
    struct pl_split s;
    struct pl_locked locked;
    uint8_t *mac_key, *y; /* in it */
    size_t y_bytes;
    struct pl_share_relay cards;
    unsigned card_rounds;       /* that have begun */
    struct pl_wr recovery_copy; /* of a customer's secret, for these shares; may be empty */
};

/* split_descriptor.c: replaces *out by the descriptor's file. */
PL_CHECKED pl_err pl_split_describe(struct pl_wr *out, struct split *s);
/* Stores it under its temporary name, or gives it to the caller's hook. */
PL_CHECKED pl_err pl_split_write_descriptor(struct split *s);

/* The holders of a team's secret exchange cards over the split's own connections. They do so before
 * the activation, so that a share can be rebuilt as soon as the secret exists. */
void pl_first_cards_begin(struct split *s);
/* Once all vaults have answered: sends the next requests. False if there are none. */
bool pl_first_cards_ask(struct split *s);
PL_CHECKED pl_err pl_first_cards_take(struct split *s, unsigned position, struct pl_span answer);

#endif
