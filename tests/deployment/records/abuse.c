#include "deployment/records/abuse.h"
#include "client/records/guarded/internal.h"
#include "private/cleanup.h"

#include <string.h>

/* Returns whether the vault has granted the request. */
static bool ask(struct pl_api_record_page *out, struct pl_parsed *memory,
                const struct pl_register *reg, size_t i, const char *name,
                struct pl_api_record_request m)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    m.has_address = m.has_id = m.has_roster = m.has_round = true;
    memcpy(m.roster, reg->by.roster, sizeof(m.roster));
    CHECK_OK(pl_guarded_id(m.id, reg, name));
    CHECK_OK(pl_register_address(m.address, reg, i, name));
    CHECK_OK(pl_api_write_record_request(&body, &m));
    struct pl_hsm_result *answer PL_CLEANUP(pl_result_cleanup) =
        deliver(vault_of(reg, i), &reg->by, m.has_value ? PL_REGISTER_ACCEPT : PL_REGISTER_PREPARE,
                pl_wr_span(&body));
    return pl_page_read(out, memory, answer) == PL_OK && out->granted;
}

static void encode(struct pl_wr *out, const struct pl_register *reg, const struct abuse *a)
{
    struct pl_wr sets PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SETS_BYTES);
    struct pl_value v = *a->value;
    pl_voters_join(&sets, pl_register_voters(reg), a->leaves_joint ? (struct pl_span){0} : v.sets);
    v.sets = pl_wr_span(&sets);
    v.ballot = (struct pl_ballot){reg->by.serial + a->spoils_mac, a->round + a->raises_round};
    CHECK_OK(pl_guarded_encode(out, reg, &v));
}

/* What a promise would show if its vault had this value. */
static void invent_vote(struct pl_wr *out, struct pl_span value)
{
    struct pl_guarded_value parsed;
    CHECK_OK(pl_guarded_parse(&parsed, value));
    struct pl_vote vote = {.ballot = {1, 2}, .header = parsed.header};
    CHECK_OK(pl_sha256_one(world.crypto, vote.digest, parsed.body));
    pl_vote_write(out, &vote);
}

uint64_t abuse_copying(const struct pl_register *reg, const struct abuse *a)
{
    struct pl_wr value PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_wr invented PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SHOWN_BYTES);
    struct pl_parsed memory[2 * VAULTS] = {0};
    struct pl_api_record_promise promise[VAULTS];
    struct pl_api_record_page page;
    uint64_t accepted = 0;
    encode(&value, reg, a);
    invent_vote(&invented, pl_wr_span(&value));
    struct pl_api_record_request prepare = {.has_copies = true, .round = a->round};
    struct pl_api_record_request accept = {.has_promises = true,
                                           .promises.v = promise,
                                           .round = a->round + a->raises_round,
                                           .has_value = true,
                                           .value = pl_wr_span(&value)};
    CHECK_OK(pl_sha256_one(world.crypto, prepare.copies, a->value->body));
    prepare.copies[0] ^= a->names_other_body;
    for (size_t i = 0; i < reg->n; i++)
        if ((a->prepares >> i & 1) && ask(&page, &memory[i], reg, i, a->value->name, prepare) &&
            (a->shows >> i & 1))
            promise[accept.promises.n++] = *page.promise.v;
    for (size_t i = 0; a->alters_promises && i < accept.promises.n; i++)
        promise[i].shown = pl_wr_span(&invented);
    for (size_t i = 0; i < reg->n; i++)
        if ((a->sends >> i & 1) && ask(&page, &memory[VAULTS + i], reg, i, a->value->name, accept))
            accepted |= UINT64_C(1) << i;
    for (size_t i = 0; i < sizeof(memory) / sizeof(*memory); i++)
        pl_parsed_free(&memory[i]);
    return accepted;
}
