/* The signed statements that accompany a request: its approvals, and the owner's own request. */
#include "client/hsm/hsm.h"
#include "client/identity/signing_key.h"

#include <stdlib.h>
#include <string.h>

/* The owner's own request at this vault, signed with the owner's key for that vault. It names
 * the connection's key, as the approvals do. */
static pl_err sign_request(struct pl_wr *out, struct pl_crypto *c, const struct pl_app *app,
                           const struct pl_approval_seat *at, const struct pl_statement *like)
{
    const struct pl_act *act = &at->act;
    struct pl_locked locked PL_CLEANUP(pl_locked_unmap) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_BYTES);
    uint8_t target[1][32], fill[PL_STATEMENT_FILL];
    struct pl_statement_draft d = {.typ = PL_TYP_REQUEST,
                                   .op = act->op,
                                   .params = &act->params,
                                   .target = (const uint8_t(*)[32])target,
                                   .targets = 1,
                                   .iat_s = like->iat_s,
                                   .exp_s = like->exp_s,
                                   .policy = at->policy,
                                   .next = at->next,
                                   .requester = app->spki_sha256};
    PL_TRY(pl_entropy(d.nonce, sizeof(d.nonce)));
    PL_TRY(pl_entropy(fill, sizeof(fill)));
    PL_TRY(pl_target(c, target[0], d.typ, d.nonce, act));
    PL_TRY(pl_statement_build(&text, c, &d, fill));
    PL_TRY(pl_locked_map(&locked, sizeof(struct pl_priv)));
    struct pl_priv *key = (struct pl_priv *)(void *)locked.base;
    PL_TRY(pl_app_owner_at(key, app, act->vault_id));
    return pl_any_signed_make(c, out, key, pl_typ_word(d.typ), pl_wr_span(&text));
}

pl_err pl_owner_request_now(struct pl_wr *out, const struct pl_app *app,
                            const struct pl_approval_seat *at)
{
    struct pl_statement like = {0};
    PL_TRY(pl_clock_wall(&like.iat_s));
    like.exp_s = like.iat_s + PL_CLOCK_SKEW_S + PL_STATEMENT_LIFE_S;
    return sign_request(out, app->crypto, app, at, &like);
}

pl_err pl_owner_request(struct pl_wr *out, struct pl_crypto *c, const struct pl_app *app,
                        const struct pl_approval_file *f, const uint8_t vault_id[static 32])
{
    for (size_t i = 0; i < f->vaults; i++)
        if (memcmp(f->at[i].act.vault_id, vault_id, 32) == 0)
            return sign_request(out, c, app, &f->at[i], &f->statement);
    return PL_OK;
}

/* ---- Attaching approvals --------------------------------------------------------------------- */

static pl_err add_carrier(struct pl_statements *s, struct pl_span carrier)
{
    PL_REQUIRE(s->n < PL_STATEMENTS_MAX, STATEMENT_COUNT);
    s->carrier[s->n++] = carrier;
    return PL_OK;
}

static pl_err add_file(struct pl_statements *s, struct pl_crypto *c, struct pl_span text)
{
    struct pl_approval_file *f = &s->file[s->files++];
    const size_t before = s->n;
    PL_TRY(pl_hsm_explain(pl_approval_read(f, c, pl_without_bom(text)), "approval %zu", s->files));
    for (size_t i = 0; i < f->approvals; i++)
        if (f->by[i].proof == PL_OK)
            PL_TRY(add_carrier(s, f->by[i].carrier));
    if (s->n > before)
        return PL_OK;
    return pl_hsm_explain(
        PL_FAIL(CALL_ARGUMENT),
        "nobody has signed approval %zu yet; have an approver run `pleiad approval sign` on it",
        s->files);
}

/* If the file names none of the key's vaults, the first one will say so. */
static const struct pl_replica *named_replica(const struct pl_approval_file *f,
                                              const struct pl_replica *replica, size_t n)
{
    for (size_t i = 0; i < n; i++)
        for (size_t j = 0; j < f->vaults; j++)
            if (memcmp(f->at[j].act.vault_id, replica[i].place.vault_id, PL_ID_BYTES) == 0)
                return &replica[i];
    return replica;
}

pl_err pl_statements_read(struct pl_statements *out, const struct pl_hsm_key *key,
                          const struct pl_hsm_options *o)
{
    return pl_statements_for(out, key->hsm, key->replica, key->replicas, o);
}

pl_err pl_statements_for(struct pl_statements *out, const struct pl_hsm *hsm,
                         const struct pl_replica *replica, size_t n, const struct pl_hsm_options *o)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    const struct pl_app *app = hsm->app; /* only its constant keys are read */
    if (o->approvals == 0)
        return PL_OK;
    PL_REQUIRE(o->approvals <= PL_STATEMENTS_MAX, STATEMENT_COUNT);
    PL_TRY(pl_crypto_new(&c));
    out->file = calloc(o->approvals, sizeof(*out->file));
    PL_REQUIRE(out->file, NO_MEMORY);
    for (size_t i = 0; i < o->approvals; i++)
        PL_TRY(add_file(out, c, pl_span_of(o->approval[i])));
    if (!out->vault)
        out->vault = named_replica(out->file, replica, n);
    if (!app->owner || !app->own_key)
        return PL_OK;
    out->own = pl_wr_heap(PL_STATEMENT_BYTES);
    PL_TRY(pl_owner_request(&out->own, c, app, out->file, out->vault->place.vault_id));
    return out->own.n ? add_carrier(out, pl_wr_span(&out->own)) : PL_OK;
}

void pl_statements_free(struct pl_statements *s)
{
    for (size_t i = 0; i < s->files; i++)
        pl_approval_free(&s->file[i]);
    free(s->file);
    pl_wr_free(&s->own);
}
