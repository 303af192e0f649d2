/* The actions on the constellation, a registry and single vaults. */
#include "client/sdk/manage.h"
#include "private/inventory.h"

#include <string.h>

pl_err pl_manage_status(struct pl_manage_call *c)
{
    struct pl_health *health PL_CLEANUP(pl_health_cleanup) = NULL;
    PL_TRY(pl_inventory_take(
        &health, c->hsm, &(struct pl_inventory_order){.deadline_ms = (unsigned)c->in.deadline_ms}));
    return pl_inventory_json(&c->result, health, true);
}

static void put_place(struct pl_jw *j, const struct pl_place *place)
{
    pl_put_text(j, "endpoint", place->endpoint);
    pl_jw_put_hex(j, "vault_id", PL_ARR(place->vault_id));
}

pl_err pl_manage_registry_list(struct pl_manage_call *c)
{
    struct pl_registry_list list PL_CLEANUP(pl_registry_free) = {0};
    const struct pl_registry_order order = {.url = c->in.url,
                                            .tee = c->in.tee,
                                            .measurement = c->in.measurement,
                                            .label = c->in.label,
                                            .deadline_ms = (unsigned)c->in.deadline_ms};
    struct pl_jw *j = &c->json;
    struct pl_app *app = pl_hsm_take_app(c->hsm, true);
    const pl_err e = pl_registry_read(app, &order, &list);
    pl_hsm_explain(e, "%s", pl_app_detail(app));
    pl_hsm_return_app(c->hsm, app, true);
    PL_TRY(e);
    pl_jw_put_u64(j, "rejected", list.bad + list.expired);
    pl_jw_put_open(j, "vaults", '[');
    for (size_t i = 0; i < list.n; i++) {
        const struct pl_registry_entry *entry = &list.entry[i];
        pl_jw_open(j, '{');
        put_place(j, &entry->place);
        pl_jw_put_hex(j, "config_root", PL_ARR(entry->config_root));
        pl_put_text(j, "labels", entry->labels);
        pl_put_text(j, "measurement", entry->measurement);
        pl_put_text(j, "tee", entry->tee);
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
    return PL_OK;
}

pl_err pl_manage_vault_list(struct pl_manage_call *c)
{
    pl_hsm_refresh(c->hsm);
    pl_hsm_lock(c->hsm);
    pl_jw_put_open(&c->json, "vaults", '[');
    for (size_t i = 0; i < c->hsm->places; i++) {
        pl_jw_open(&c->json, '{');
        put_place(&c->json, &c->hsm->place[i]);
        pl_jw_close(&c->json, '}');
    }
    pl_jw_close(&c->json, ']');
    return pl_hsm_unlock(c->hsm, PL_OK);
}

static pl_err find_vault(struct pl_place *out, const struct pl_manage_call *c)
{
    const char *name = c->in.vault;
    if (strchr(name, '@'))
        return pl_place_parse(out, name);
    pl_hsm_refresh(c->hsm);
    const struct pl_place *listed =
        pl_is_id_prefix(name) ? pl_find_place(c->hsm->place, c->hsm->places, name) : NULL;
    if (!listed)
        return pl_hsm_explain(
            PL_FAIL(CALL_ARGUMENT),
            "no listed vault has this id; give 8 or more digits of one from vault.list");
    *out = *listed;
    return PL_OK;
}

pl_err pl_manage_vault_status(struct pl_manage_call *c)
{
    struct pl_place place;
    PL_TRY(find_vault(&place, c));
    return pl_hsm_vault_status(c->hsm, &place, &c->result);
}

/* Printable ASCII without spaces. Anything else would break a connection that other calls share. */
static bool is_token(const char *text)
{
    size_t n = 0;
    while (text[n] > ' ' && text[n] < 0x7f)
        n++;
    return n > 0 && !text[n];
}

static void put_answer(struct pl_jw *j, const struct pl_answer *answer)
{
    const struct pl_span body = pl_span(answer->body, answer->n);
    struct pl_json json;
    pl_json_init(&json, body);
    pl_json_skip(&json);
    if (pl_json_end(&json) == PL_OK) {
        pl_put_json(j, "body", pl_bytes_of(body));
    } else {
        pl_jw_put_b64u(j, "bytes", body);
    }
    pl_jw_put_i64(j, "status", answer->status);
}

pl_err pl_manage_vault_call(struct pl_manage_call *c)
{
    struct pl_answer answer PL_CLEANUP(pl_answer_free) = {0};
    struct pl_report_vault seen = {0};
    struct pl_place place;
    char detail[PL_DETAIL_SIZE];
    PL_TRY(find_vault(&place, c));
    const struct pl_call_order order = {.place = &place,
                                        .anchor = c->hsm->anchor,
                                        .method = c->in.method ? c->in.method : "GET",
                                        .path = c->in.path,
                                        .body = c->in.body.p,
                                        .body_bytes = c->in.body.n,
                                        .deadline_ms = (unsigned)c->in.deadline_ms};
    PL_REQUIRE(is_token(order.method) && is_token(order.path) && *order.path == '/', NO_ROUTE);
    PL_REQUIRE(order.body_bytes <= PL_NET_REQUEST_MAX, INPUT_SIZE);
    struct pl_app *app = pl_hsm_lock(c->hsm);
    const pl_err e = pl_hsm_unlock(c->hsm, pl_vault_call(app, &order, &answer, &seen));
    if (e == PL_OK) {
        put_answer(&c->json, &answer);
    } else if (seen.why) {
        pl_vault_detail(detail, &seen);
        pl_hsm_explain(e, "%s", detail);
    }
    return e;
}
