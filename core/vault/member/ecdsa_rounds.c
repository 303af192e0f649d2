/* A member's three rounds of a P-256 signature (docs/review/protocols/ecdsa.md). The random value
 * of the ticket is its salt, and rounds.c gives each salt round 2 once and then round 3 once. */
#include "threshold/ecdsa.h"
#include "vault/member/member.h"

#include <string.h>

static_assert(sizeof(((struct round *)NULL)->random) == PL_ECDSA_SALT_BYTES, "it is the salt");
static_assert(MEMBER_SECRET_ROOM >= PL_ECDSA_MEMBERS_MAX * PL_ECDSA_PAIR_KEY_BYTES,
              "a share and its pair keys fit");

/* The input that the log and the ticket have for this item is also the digest that is signed. A
 * digest of another size would be hashed for the log, and so is refused. */
static pl_err check_input(const struct pl_turn *t, const struct pl_api_use *item)
{
    const struct pl_type_row *row = pl_type_row(t->record->birth.type);
    PL_REQUIRE(!item->has_digest || item->digest.n == PL_SHA256_BYTES, DIGEST_SIZE);
    PL_REQUIRE(pl_scheme_for(row, PL_OP_SIGN, pl_use_scheme(item)) != PL_SCHEME_COUNT, SIGN_SCHEME);
    return PL_OK;
}

pl_err pl_ecdsa_prepare_round(const struct pl_turn *t, const struct member *member, size_t i)
{
    const struct pl_api_use *item = &t->use.item[i];
    struct use_state *s = &t->use.state[i];
    size_t position = 0;
    PL_TRY(check_input(t, item));
    if (!item->has_salts || s->error != PL_OK)
        return PL_OK;
    s->error = pl_ecdsa_position(&position, (pl_member_set)item->signers, member->number,
                                 pl_membership_present(&member->of));
    memcpy(s->round->random,
           pl_span_sub(item->salts, position * PL_ECDSA_SALT_BYTES, PL_ECDSA_SALT_BYTES).p,
           PL_ECDSA_SALT_BYTES);
    return PL_OK;
}

static pl_err state_salt(struct use_run *u, const struct member *member, struct pl_api_used *out)
{
    const struct round *round = u->turn->use.state[u->item].round;
    uint8_t *room = pl_use_output(u, &out->sharing, PL_ECDSA_SHARING_BYTES);
    PL_REQUIRE(room, NO_MEMORY);
    struct pl_wr sharing = pl_wr_fixed(room, PL_ECDSA_SHARING_BYTES);
    pl_ecdsa_sharing_write(&sharing, member->of.n, u->pub);
    out->has_member = out->has_sharing = out->has_ticket = true;
    out->member = member->number;
    out->ticket = PL_ARR(round->ticket);
    out->data = PL_ARR(round->random);
    pl_member_mark_counted(out, u);
    return pl_wr_end(&sharing);
}

pl_err pl_ecdsa_answer_round(struct use_run *u, const struct member *member,
                             const struct pl_api_use *item, struct pl_api_used *out)
{
    const struct pl_ecdsa_member signer = {.number = member->number,
                                           .present = pl_membership_present(&member->of),
                                           .origin = member->of.origin,
                                           .version = u->version,
                                           .points = u->pub,
                                           .secret = u->held};
    struct pl_ecdsa_request request = {.signers = (pl_member_set)item->signers};
    struct pl_ecdsa_relayed relayed;
    out->has_data = true;
    if (!item->has_salts)
        return state_salt(u, member, out);
    memcpy(request.digest, u->turn->use.state[u->item].logged.input, sizeof(request.digest));
    memcpy(request.salt, pl_span_sub(item->salts, 0, sizeof(request.salt)).p, sizeof(request.salt));
    if (item->round == 2) {
        void *points = pl_use_output(u, &out->data, sizeof(struct pl_ecdsa_tagged_points));
        PL_REQUIRE(points, NO_MEMORY);
        return pl_ecdsa_tag_points(u->env->crypto, points, &signer, &request);
    }
    void *part = pl_use_output(u, &out->data, sizeof(struct pl_ecdsa_part));
    PL_REQUIRE(part, NO_MEMORY);
    memcpy(&relayed, pl_span_sub(item->relayed, 0, sizeof(relayed)).p, sizeof(relayed));
    return pl_ecdsa_sign_part(u->env->crypto, part, &signer, &request, &relayed);
}
