#include "client/custody/parcels.h"

#include <stdlib.h>
#include <string.h>

struct requests {
    struct pl_replica replica[PL_VAULTS_MAX];
    struct pl_round_request each[PL_VAULTS_MAX];
    struct pl_wr body[PL_VAULTS_MAX];
};

void pl_parcels_free(struct pl_parcels *p)
{
    pl_round_free(&p->sealed);
    pl_round_free(&p->delivered);
}

uint64_t pl_round_ended_with(const struct pl_round *r, enum pl_code code)
{
    uint64_t vaults = 0;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        vaults |= (uint64_t)(r->answer[i] && pl_err_code(r->answer[i]->error) == code) << i;
    return vaults;
}

pl_err pl_parcel_delivery(struct pl_wr *out, struct pl_span sealed, struct pl_span source_offer)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_transferred parcel;
    PL_TRY(pl_parse(&memory, PL_API_transferred, &parcel, sealed));
    return pl_api_write_create(out, &(struct pl_api_create){.has_voucher = parcel.has_voucher,
                                                            .voucher = parcel.voucher,
                                                            .has_parcel = true,
                                                            .parcel = parcel.parcel,
                                                            .policy = parcel.policy,
                                                            .has_source = source_offer.n > 0,
                                                            .source = source_offer,
                                                            .type = parcel.type});
}

static pl_err write_sealing(struct requests *q, const struct pl_parcels *p, size_t i)
{
    struct pl_span holder[PL_VAULTS_MAX];
    struct pl_api_transfer m = {.offer = pl_round_body(p->offers, i), .holders.v = holder};
    for (size_t k = 0; k < PL_VAULTS_MAX; k++)
        if (p->holders >> k & 1)
            holder[m.holders.n++] = PL_ARR(p->place[k].vault_id);
    m.has_holders = m.holders.n > 0;
    memcpy(m.vault_id, p->place[i].vault_id, sizeof(m.vault_id));
    q->replica[i] = p->source;
    return pl_api_write_transfer(&q->body[i], &m);
}

static pl_err write_delivery(struct requests *q, const struct pl_parcels *p, size_t i)
{
    q->replica[i] = (struct pl_replica){.place = p->place[i], .grant = p->source.grant};
    return pl_parcel_delivery(&q->body[i], pl_round_body(&p->sealed, i), p->source_offer);
}

/* Runs a round with a request for each target for which one can be written. */
static pl_err post(struct pl_parcels *p, struct pl_round *r, const char *path, uint64_t targets,
                   pl_err (*write)(struct requests *, const struct pl_parcels *, size_t))
{
    struct requests *q PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*q));
    PL_REQUIRE(q, NO_MEMORY);
    r->vaults = 0;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        if (!(targets >> i & 1))
            continue;
        q->body[i] = pl_wr_heap(PL_NET_REQUEST_MAX);
        const pl_err e = write(q, p, i);
        q->each[i].body = pl_wr_span(&q->body[i]);
        if (e == PL_OK)
            r->vaults |= UINT64_C(1) << i;
        else
            p->malformed = e;
    }
    r->replica = q->replica;
    r->each = q->each;
    r->method = "POST";
    r->path = path;
    r->repeatable = true;
    const pl_err e = pl_round_run(r, p->hsm);
    r->replica = NULL;
    r->each = NULL;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        pl_wr_free(&q->body[i]);
    return e;
}

pl_err pl_parcels_seal(struct pl_parcels *p, uint64_t targets)
{
    return post(p, &p->sealed, "/replicate", targets, write_sealing);
}

pl_err pl_parcels_deliver(struct pl_parcels *p, uint64_t targets)
{
    return post(p, &p->delivered, "/v1/keys", targets, write_delivery);
}
