/* The health of every key in the folder. The descriptors are read first and give a sorted table of
 * (vault, handle); each vault's list is then matched against it page by page. */
#include "client/inventory/health.h"
#include "pleiad/vault_list.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct inventory {
    struct pl_health *report;
    struct pl_copy_health **copy; /* sorted by_place, in the report's memory */
    size_t copies;
};

static pl_err read_descriptor(struct pl_descriptor *out, char path[static PL_HSM_PATH_SIZE],
                              const char *folder, const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    bool named;
    PL_TRY(pl_hsm_folder_find(path, &named, folder, name));
    PL_TRY(pl_file_read(&text, path, PL_DESCRIPTOR_MAX));
    PL_TRY(pl_descriptor_read(out, NULL, pl_wr_span(&text)));
    PL_REQUIRE(strcmp(out->m.name, name) == 0, ANCHOR_KEY);
    return PL_OK;
}

static pl_err add_key(struct pl_health *h, struct pl_health_entry *entry, const char *name)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    const pl_err e = read_descriptor(&d, path, h->hsm->folder, name);
    if (e == PL_OK) {
        PL_TRY(pl_health_begin(h, entry, &d));
        return pl_health_read_wanted(h, entry, &d, path);
    }
    entry->key.name = pl_health_text(h, "%s", name);
    entry->key.warning = pl_health_text(h, "its descriptor is unreadable: %s [%s]",
                                        pl_error_text(e), pl_error_name(e));
    return PL_OK;
}

static int by_place(const void *one, const void *other)
{
    const struct pl_holder_health *a = &(*(struct pl_copy_health *const *)one)->holder;
    const struct pl_holder_health *b = &(*(struct pl_copy_health *const *)other)->holder;
    const int order = memcmp(a->handle, b->handle, sizeof(a->handle));
    return order ? order : memcmp(a->place->vault_id, b->place->vault_id, PL_ID_BYTES);
}

static pl_err sort_copies(struct inventory *v)
{
    struct pl_health *h = v->report;
    size_t n = 0;
    for (size_t i = 0; i < h->entries; i++)
        n += h->entry[i].key.holders;
    v->copy = pl_health_alloc(h, n * sizeof(struct pl_copy_health *));
    PL_REQUIRE(v->copy, NO_MEMORY);
    for (size_t i = 0; i < h->entries; i++)
        for (size_t k = 0; k < h->entry[i].key.holders; k++)
            v->copy[v->copies++] = &h->entry[i].copy[k];
    qsort(v->copy, n, sizeof(struct pl_copy_health *), by_place);
    return PL_OK;
}

static const char *keep_word(struct pl_health *h, const char *word)
{
    return strcmp(word, "active") == 0 ? "active" : pl_health_text(h, "%s", word);
}

static void match(struct inventory *v, const struct pl_health_vault *vault,
                  const struct pl_api_key_item *item)
{
    struct pl_copy_health wanted = {.holder.place = &vault->place}, *c = &wanted;
    memcpy(wanted.holder.handle, item->handle, sizeof(item->handle));
    struct pl_copy_health **found =
        bsearch(&c, v->copy, v->copies, sizeof(struct pl_copy_health *), by_place);
    if (!found || *(*found)->holder.state)
        return;
    c = *found;
    c->holder.state = keep_word(v->report, item->state);
    c->holder.policy_version = item->policy_version;
    c->holder.version = (uint32_t)item->version;
    c->holder.frozen_by = item->has_frozen_by ? keep_word(v->report, item->frozen_by) : "";
    c->min_version = item->min_version;
    c->expires_s = item->expires;
    c->kek_state = item->has_kek_state ? keep_word(v->report, item->kek_state) : NULL;
    c->share = (struct pl_share_health){.described = item->has_version,
                                        .voted = item->voted,
                                        .member = item->member,
                                        .generation = item->generation};
    memcpy(c->share.membership, item->membership, sizeof(item->membership));
    c->has_policy = item->has_policy_common;
    memcpy(c->policy, item->policy_common, sizeof(c->policy));
}

static void ask_page(struct pl_health_vault *vault)
{
    (void)snprintf(vault->path, sizeof(vault->path), "/v1/keys?%spage=%" PRIu64,
                   vault->without_details ? "" : "details=1&", vault->page);
}

static pl_err take_page(void *arg, struct pl_health_vault *vault, const struct pl_hsm_result *r)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_page m;
    if (pl_err_code(r->error) == PL_E_PATH_QUERY && !vault->without_details) {
        vault->without_details = true; /* it is of an older release */
        ask_page(vault);
        return PL_OK;
    }
    PL_TRY(r->error);
    PL_TRY(pl_parse(&parsed, PL_API_key_page, &m, pl_span(r->bytes, r->n)));
    PL_REQUIRE(!m.has_next || m.next > vault->page, VAULT_ANSWER);
    for (size_t k = 0; k < m.keys.n; k++)
        match(arg, vault, &m.keys.v[k]);
    vault->page = m.next;
    if (m.has_next)
        ask_page(vault);
    return PL_OK;
}

static pl_err read_lists(struct pl_health *h)
{
    struct inventory v = {.report = h};
    const size_t holding = h->vaults; /* witnesses that hold no key are added after these */
    PL_TRY(sort_copies(&v));
    PL_TRY(pl_health_check_vaults(h));
    for (size_t i = 0; i < holding; i++)
        ask_page(h->vault[i]);
    PL_TRY(pl_health_ask(h, take_page, &v));
    for (size_t i = 0; i < v.copies; i++)
        if (!*v.copy[i]->holder.state && v.copy[i]->vault->error == PL_OK)
            pl_holder_fail(&v.copy[i]->holder, PL_FAIL(DENIED),
                           "the vault does not list it to this caller");
    return PL_OK;
}

pl_err pl_hsm_inventory(struct pl_health **out, struct pl_hsm *hsm, unsigned deadline_ms)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    struct pl_hsm_result *names PL_CLEANUP(pl_result_cleanup) = NULL;
    *out = NULL;
    if (!hsm->folder)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "an inventory needs a folder");
    (void)!pl_hsm_sync(hsm, NULL); /* without it, the keys that the folder knows are listed */
    PL_TRY(pl_hsm_folder_list(&names, hsm->folder));
    PL_TRY(pl_health_new(&h, hsm, names->items, deadline_ms ? deadline_ms : pl_round_ms(hsm, 0)));
    for (size_t i = 0; i < names->items; i++)
        PL_TRY(add_key(h, &h->entry[i], pl_hsm_result_bytes(names->item[i], NULL)));
    PL_TRY(read_lists(h));
    PL_TRY(pl_health_conclude(h));
    *out = h;
    h = NULL;
    return PL_OK;
}

static bool was_silent(void *report, const struct pl_place *vault, unsigned waited_ms)
{
    const struct pl_report *r = *(const struct pl_report **)report;
    (void)waited_ms;
    for (const struct pl_report_vault *v = r->vault; v < r->vault + r->vaults; v++)
        if (memcmp(v->vault_id, vault->vault_id, PL_ID_BYTES) == 0)
            return v->why && (pl_err_code(v->why) == PL_E_NET_DEADLINE ||
                              pl_err_code(v->why) == PL_E_NET_CONNECT_TIME);
    return false;
}

pl_err pl_keys_health(struct pl_health **out, struct pl_app *app, const struct pl_list_order *order,
                      const struct pl_report *report, const char *folder,
                      struct pl_bytes descriptor)
{
    struct pl_hsm *hsm;
    pl_give_up_callback *const give_up = app->give_up;
    void *const give_up_arg = app->give_up_arg;
    const unsigned request_ms = order->deadline_ms ? order->deadline_ms : PL_RECOVER_MS;
    *out = NULL;
    PL_TRY(pl_hsm_borrow(&hsm, app, order->anchor, order->place, order->places));
    if (hsm->places == 0 && order->anchor->list)
        hsm->places = pl_anchor_places(order->anchor, hsm->place);
    hsm->folder = folder ? strdup(folder) : NULL;
    hsm->deadline_ms = 3 * request_ms;
    app->give_up = was_silent;
    app->give_up_arg = &report;
    const pl_err e = descriptor.n
                         ? pl_hsm_drill(out, hsm, &PL_DRILL_ORDER(.descriptor = descriptor))
                         : pl_hsm_inventory(out, hsm, request_ms);
    app->give_up = give_up;
    app->give_up_arg = give_up_arg;
    pl_hsm_close(hsm);
    return e;
}
