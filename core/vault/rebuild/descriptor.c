/* The descriptor in the cards of a customer's share. The team looks after the secret by that
 * descriptor, so it must describe exactly these shares and name this customer. */
#include "vault/customer.h"
#include "vault/rebuild/run.h"

#include <stdlib.h>
#include <string.h>

static bool has_terms(const struct pl_api_descriptor *d, const struct pl_split_terms *s)
{
    return d->k == s->k && d->n == s->n && d->vaults.n == s->n && d->generation == s->generation &&
           memcmp(d->link_secret, s->link_secret, sizeof(d->link_secret)) == 0 &&
           memcmp(d->key_id, s->key_id, sizeof(d->key_id)) == 0 &&
           memcmp(d->split_id, s->split_id, sizeof(d->split_id)) == 0 &&
           memcmp(d->bound, s->bound, sizeof(d->bound)) == 0;
}

static bool describes(const struct cards *c, const struct pl_customer *customer,
                      struct pl_arena *scratch)
{
    const struct pl_customer_mark mark = pl_customer_mark(customer->key);
    struct pl_api_in in = {.body = c->descriptor, .scratch = scratch};
    struct pl_api_descriptor_file file;
    struct pl_api_descriptor d;
    if (pl_api_read_descriptor_file(&file, &in) != PL_OK || file.has_vaults)
        return false;
    in.body = file.descriptor;
    if (pl_api_read_descriptor(&d, &in) != PL_OK || !has_terms(&d, &c->split))
        return false;
    for (unsigned i = 0; i < c->split.n; i++) {
        const struct pl_api_descriptor_vault *v = &d.vaults.v[i];
        if (memcmp(v->vault_id, c->split.origin[i], HOLDER_BYTES) != 0 ||
            memcmp(v->handle, c->card[i].handle, PL_HANDLE_BYTES) != 0 ||
            !pl_span_is(v->certificate, mark.text))
            return false;
    }
    return true;
}

pl_err pl_cards_check_descriptor(struct pl_turn *t, const struct cards *c)
{
    const struct pl_customer *customer = pl_policy_customer(t->policy->policy);
    if (!customer) {
        PL_REQUIRE(!c->descriptor.n, CEREMONY_TERMS);
        return PL_OK;
    }
    if (c->split.n <= c->split.k || c->split.n > PL_LIMIT_CUSTOMER_SPLIT)
        return pl_rebuild_refuse(t, PL_FAIL(SHARE_CARDS), NULL,
                                 "a customer's secret has a spare share, and at most 8 in all");
    const size_t size = pl_api_scratch(PL_API_descriptor) + pl_api_scratch(PL_API_descriptor_file);
    void *memory PL_CLEANUP(pl_heap_cleanup) = malloc(size);
    PL_REQUIRE(memory, NO_MEMORY);
    struct pl_arena scratch = pl_arena(memory, size);
    if (!describes(c, customer, &scratch))
        return pl_rebuild_refuse(t, PL_FAIL(SHARE_CARDS), NULL,
                                 "the request lacks the descriptor of these shares");
    return PL_OK;
}

pl_err pl_cards_write_descriptor(struct pl_wr *out, const struct record *r)
{
    struct cards c;
    PL_TRY(pl_cards_read(&c, pl_record_cards(r)));
    PL_REQUIRE(c.descriptor.n, SHARE_CARDS);
    pl_wr_bytes(out, c.descriptor);
    return pl_wr_end(out);
}
