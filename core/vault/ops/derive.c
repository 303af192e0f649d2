/* derive: the extended public key of a BIP-32 child, and on request a ticket for the child. */
#include "vault/ops/ops.h"

static pl_err keep_child(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    struct ticket ticket = {.type = pl_key_type_of(pl_span_str(item->keep))};
    struct pl_key_material *child = (void *)pl_arena_take(u->env->secrets, sizeof(*child));
    PL_REQUIRE(child, NO_MEMORY);
    PL_TRY(pl_type_derive(u->key, child, pl_span_str(item->path), ticket.type));
    ticket.secret = pl_span(child->secret, child->secret_n);
    ticket.pub = pl_span(child->pub, child->pub_n);
    return pl_ticket_seal(u, out, &ticket);
}

static pl_err derive(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    char *xpub = (char *)pl_arena_take(u->env->secrets, PL_XPUB_SIZE);
    PL_REQUIRE(xpub, NO_MEMORY);
    PL_TRY(pl_type_xpub(u->key, xpub, pl_span_str(item->path)));
    out->has_xpub = true;
    out->xpub = xpub;
    return item->has_keep ? keep_child(u, item, out) : PL_OK;
}

const struct use_kind pl_use_derive = {
    .takes = USE_KEEP | USE_PATH | USE_VERSION,
    .needs = USE_PATH,
    .run = derive,
};
