/* The descriptor of a split whose shares are prepared. */
#include "client/customers/customer.h"
#include "client/customers/last_known.h"
#include "client/shares/splitting.h"

#include <string.h>

static void fill_place(struct split *s, size_t i, struct pl_api_descriptor_vault *v,
                       struct pl_span *endpoint)
{
    const struct pl_vc *vc = &s->w.fan.vc[i];
    const struct candidate *c = &s->c[i];
    *endpoint = pl_span_str(vc->place.endpoint);
    *v = (struct pl_api_descriptor_vault){.certificate = pl_wr_span(&c->certificate),
                                          .endpoints = {endpoint, 1},
                                          .statement = pl_wr_span(&c->statement)};
    memcpy(v->handle, c->handle, sizeof(v->handle));
    memcpy(v->policy_sha256, c->policy_sha256, sizeof(v->policy_sha256));
    memcpy(v->profile_sha256, s->w.fan.anchor->profile_sha256[vc->profile], 32);
    memcpy(v->vault_id, vc->place.vault_id, sizeof(v->vault_id));
}

static pl_err write_inner(struct split *s, struct pl_wr *out)
{
    struct pl_api_descriptor_vault v[PL_VAULTS_MAX];
    struct pl_span endpoint[PL_VAULTS_MAX];
    struct pl_api_descriptor m = {.k = s->o.k, .n = s->s.n, .name = s->o.name};
    for (size_t share = 0; share < s->choice.n; share++)
        fill_place(s, s->choice.chosen[share], &v[share], &endpoint[share]);
    m.generation = s->resplit.generation;
    m.vaults.v = v;
    m.vaults.n = s->s.n;
    memcpy(m.bound, s->bound, sizeof(m.bound));
    memcpy(m.key_id, s->key_id, sizeof(m.key_id));
    memcpy(m.link_secret, s->link_secret, sizeof(m.link_secret));
    memcpy(m.split_id, s->s.id, sizeof(m.split_id));
    const struct pl_api_descriptor *previous = s->resplit.previous;
    m.has_origin = previous && s->o.anchor->customer; /* a team has that in its records */
    if (m.has_origin)
        memcpy(m.origin, previous->has_origin ? previous->origin : previous->split_id,
               sizeof(m.origin));
    m.has_recovery = s->o.anchor->has_recovery;
    if (m.has_recovery && !s->recovery_copy.n) /* the cards and the file have the same text */
        PL_TRY(pl_recovery_copy_seal(&s->recovery_copy, s->w.app->crypto, s->o.anchor, &m,
                                     pl_span(s->o.secret->p, s->o.secret->n)));
    m.recovery = pl_wr_span(&s->recovery_copy);
    return pl_api_write_descriptor(out, &m);
}

/* No request of the split is open now, so the app is free for others. */
static pl_err announce(struct split *s, struct pl_span descriptor)
{
    if (!s->resplit.announce)
        return PL_OK;
    pl_fan_lend(&s->w.fan);
    s->w.app->busy = false;
    const pl_err e = s->resplit.announce(s->resplit.arg, descriptor);
    s->w.app->busy = true;
    return e;
}

/* A resumed first split activates the shares in its file, so they must have been announced. A
 * resumed reshare withdraws the announcement, and needs the file for that. */
static pl_err store_descriptor(struct split *s, struct pl_span text)
{
    PL_TRY(s->resplit.generation ? PL_OK : announce(s, text));
    PL_TRY(pl_file_write(s->files.fresh, text, 0600, PL_FILE_NEW));
    return s->resplit.generation ? announce(s, text) : PL_OK;
}

pl_err pl_split_describe(struct pl_wr *out, struct split *s)
{
    struct pl_wr inner PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_api_descriptor_file m = {0};
    pl_wr_free(out);
    *out = pl_wr_heap(PL_DESCRIPTOR_MAX);
    PL_TRY(write_inner(s, &inner));
    if (s->resplit.unlinkable)
        pl_descriptor_make_unlinkable(&inner);
    m.descriptor = pl_wr_span(&inner);
    PL_TRY(pl_descriptor_mac(s->w.app->crypto, m.mac, pl_span(s->mac_key, PL_MAC_KEY_BYTES),
                             m.descriptor));
    return pl_api_write_descriptor_file(out, &m);
}

pl_err pl_split_write_descriptor(struct split *s)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_split_describe(&file, s));
    if (s->o.anchor->customer)
        PL_TRY(pl_last_known_note(s->w.app, pl_wr_span(&file), (struct pl_span){}, s->grant->policy,
                                  PL_LAST_ACTIVE));
    if (s->resplit.record)
        return s->resplit.record(s->resplit.arg, pl_wr_span(&file));
    return store_descriptor(s, pl_wr_span(&file));
}
