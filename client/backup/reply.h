/* A request to one vault, and the memory that its parsed response points into. */
#ifndef PL_CLIENT_BACKUP_REPLY_H
#define PL_CLIENT_BACKUP_REPLY_H

#include "client/hsm/round.h"

struct pl_reply {
    struct pl_round round;
    struct pl_parsed memory;
};

/* Call it once the vault has answered without an error. VAULT_ANSWER. */
static inline pl_err pl_reply_parse(struct pl_reply *reply, enum pl_api_msg kind, void *out)
{
    const struct pl_hsm_result *a = reply->round.answer[0];
    PL_REQUIRE(pl_parse(&reply->memory, kind, out, pl_result_span(a)) == PL_OK, VAULT_ANSWER);
    return PL_OK;
}

static inline void pl_reply_free(struct pl_reply *reply)
{
    pl_round_free(&reply->round);
    pl_parsed_free(&reply->memory);
}

#endif
