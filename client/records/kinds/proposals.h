/* The builds that members have proposed for the lists. All are in the record `pleiad.builds`, which
 * is stored like the head of a waiting request (request_head.h). Its contents are a vec for each
 * proposal: a signed envelope, whose statement has a date, the team, and the message `staged`.
 *
 * Whoever can write records can erase a proposal or bring back an old one, but cannot alter it. */
#ifndef PL_CLIENT_RECORDS_KINDS_PROPOSALS_H
#define PL_CLIENT_RECORDS_KINDS_PROPOSALS_H

#include "client/records/register/register.h"
#include "policy/team/builds.h"

#define PL_PROPOSALS_RECORD "pleiad.builds"
#define PL_PROPOSAL_TYP     "pleiad-proposal-1"

enum { PL_PROPOSAL_LIFE_S = 30 * 24 * 3600 };

/* Its spans borrow from the record's contents. */
struct pl_proposal {
    struct pl_build_id id;
    const struct pl_roster_member *by;
    int64_t date_s;
    struct pl_span text, staged, profile;
};

struct pl_proposals {
    size_t n;
    struct pl_proposal at[PL_LIMIT_PROPOSALS];
};

/* Takes the proposals that a present creator or administrator has signed for this team, and that
 * are valid at `now_s`. It skips everything else. */
void pl_proposals_parse(struct pl_proposals *out, struct pl_crypto *c,
                        const struct pl_roster *roster, struct pl_span contents, int64_t now_s);
/* Appends a proposal's statement. `staged` is canonical. */
PL_CHECKED pl_err pl_proposal_write(struct pl_wr *out, struct pl_span staged, int64_t date_s,
                                    const uint8_t team[static 32]);

/* Reads the record into the cell, from which *out borrows. RECORD_FEW, RECORD_ALTERED. */
PL_CHECKED pl_err pl_proposals_read(struct pl_proposals *out, struct pl_register *reg,
                                    struct pl_cell *cell);
/* Replaces the value that was read into the cell. DESCRIPTOR_BUSY if another has replaced it. */
PL_CHECKED pl_err pl_proposals_store(struct pl_register *reg, struct pl_cell *cell,
                                     const struct pl_proposals *all);

#endif
