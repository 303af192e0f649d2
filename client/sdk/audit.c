/* The action that reads a key's logs. */
#include "private/audit.h"
#include "client/sdk/manage.h"

#include <string.h>

/* The listed vaults, and which of them have a copy according to those in the descriptor. */
struct holders {
    const struct pl_recover_order *key;
    bool holds[PL_VAULTS_MAX];
};

static pl_err note_holders(struct pl_reply *reply)
{
    struct holders *h = reply->ask->user;
    struct pl_api_key m;
    PL_TRY(pl_api_read_key(&m, &reply->in));
    for (size_t i = 0; i < h->key->places; i++)
        h->holds[i] |= pl_spans_have(m.holders, PL_ARR(h->key->place[i].vault_id)) ||
                       pl_spans_have(m.members, PL_ARR(h->key->place[i].vault_id));
    return PL_OK;
}

static bool is_in_descriptor(const struct pl_admin *a, const struct pl_place *place)
{
    for (size_t i = 0; i < a->info.vaults; i++)
        if (memcmp(a->info.vault[i].place.vault_id, place->vault_id, PL_ID_BYTES) == 0)
            return true;
    return false;
}

/* Adds a row for each holder that an outdated descriptor lacks. Failing instead would let one
 * faulty vault withhold the logs of all others. */
static pl_err put_unread(struct pl_jw *j, struct pl_admin *a)
{
    struct holders h = {.key = &a->key};
    const struct pl_ask ask = {
        .method = "GET", .rest = "?copies", .take = note_holders, .user = &h};
    PL_TRY(pl_admin_enter(a));
    PL_TRY(pl_admin_leave(a, pl_admin_ask(a, &ask, NULL)));
    for (size_t i = 0; i < a->key.places; i++) {
        const struct pl_place *place = &a->key.place[i];
        if (!h.holds[i] || is_in_descriptor(a, place))
            continue;
        pl_jw_open(j, '{');
        pl_put_text(j, "endpoint", place->endpoint);
        pl_put_json(j, "entries", pl_bytes_of(PL_LIT("[]")));
        pl_put_text(j, "error", pl_code_name(PL_E_NOT_A_MEMBER));
        pl_jw_put_u64(j, "omitted", 0);
        pl_jw_put_hex(j, "vault_id", PL_ARR(place->vault_id));
        pl_jw_close(j, '}');
    }
    return PL_OK;
}

pl_err pl_manage_audit_read(struct pl_manage_call *c)
{
    struct pl_hsm_result *vaults PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(pl_admin_history(c->admin, c->in.limit, &vaults));
    pl_jw_put_open(&c->json, "vaults", '[');
    pl_jw_raw(&c->json, pl_span(vaults->bytes + 1, vaults->n - 2)); /* without its brackets */
    PL_TRY(put_unread(&c->json, c->admin));
    pl_jw_close(&c->json, ']');
    return PL_OK;
}
