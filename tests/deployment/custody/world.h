/* A model of one key's vaults and files, on which the real plan (client/plan/plan.c) runs. */
#ifndef PL_TESTS_CUSTODY_WORLD_H
#define PL_TESTS_CUSTODY_WORLD_H

#include "client/plan/plan.h"

enum { VAULTS = 12, SLOTS = 96, SHARES = 3, THRESHOLD = 2 };

struct vault {
    uint8_t machine;
    bool listed, up, full, lies, dead;
};

/* What a vault really holds under one handle. Policies are numbered in the order they were made. */
struct held {
    uint8_t vault, handle, generation;
    enum pl_copy_state state;
    uint8_t policy, version, min_version;
    bool derives;
    bool suspect; /* it comes from the lying vault, which chose its state */
};

/* What the owner has begun to ask for, and what an honest vault has acknowledged. */
struct intent {
    uint8_t policy, version, min_version;
    bool closed; /* frozen or deleted */
    bool removed;
};

struct world {
    uint64_t random;
    struct vault vault[VAULTS];
    struct held held[SLOTS]; /* held[i] is the truth about copy[i] */
    uint8_t vaults, generation;
    unsigned faults; /* the percentage of steps that end the command, and of lost answers */
    bool interrupted;

    struct pl_plan plan, record; /* in the running command, and in the descriptor and its record */
    struct pl_copy copy[SLOTS], recorded[SLOTS];
    struct intent asked, acknowledged;

    void (*before)(struct world *w, struct pl_action a); /* hears of each action */
    bool trace;
};

unsigned roll(struct world *w, unsigned sides);
static inline bool chance(struct world *w, unsigned percent) { return roll(w, 100) < percent; }
static inline struct held *held_by(struct world *w, const struct pl_copy *c)
{
    return &w->held[c - w->copy];
}
static inline struct vault *vault_of(struct world *w, const struct pl_copy *c)
{
    return &w->vault[held_by(w, c)->vault];
}

/* ---- vaults.c -------------------------------------------------------------------------------- */

/* Lists a further vault. Call it between commands. */
void add_vault(struct world *w, uint8_t machine);
struct pl_copy *copy_at(struct world *w, uint8_t vault, uint8_t handle); /* finds or adds it */
void describe(struct world *w, struct pl_copy *c);
/* Sends an action to its vault. A failure is marked in the copy, as the real loop does. */
bool request(struct world *w, struct pl_action a);
void transfer(struct world *w, struct pl_copy *source, struct pl_copy *target);
/* Makes new shares of the key; false if too few machines take one. */
bool split(struct world *w);

/* ---- commands.c: each does with the plan what the command of that name does ------------------ */

void create(struct world *w, bool is_split);
void change_state(struct world *w, enum pl_hsm_change change);
void change_policy(struct world *w);
void rotate(struct world *w, bool retires);
void replicate(struct world *w, unsigned copies, bool replaces);
void hand_over(struct world *w);
void abort_hand_over(struct world *w);
void destroy_source(struct world *w);
void repair(struct world *w);
/* Gives w->plan what a repair would find, and changes nothing else. */
void preview_repair(struct world *w);
/* Whether the last command would report that something is left in this part of the plan. */
bool is_left(struct world *w, unsigned part);

/* ---- status.c -------------------------------------------------------------------------------- */

struct advice {
    bool repairs, is_lost;
    const char *text; /* valid until the next call */
};
/* After preview_repair(): what `pleiad status` would say of the key. */
struct advice take_status(const struct world *w);

#endif
