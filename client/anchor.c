/* The anchor: what measured input says about whose key it is, which key, and which vaults. */
#include "client/customers/customer.h"
#include "client/text.h"
#include "client/vault_list/list.h"
#include "client/internal.h"
#include "client/vault_list/team.h"
#include "platform/input/input.h"
#include "private/import.h"
#include "policy/customer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ANCHOR_BYTES = 256 * 1024, SOURCES_MAX = 16 };

static pl_err load_profile(struct pl_anchor *a, struct pl_app *app, size_t i, struct pl_span text)
{
    struct pl_refusal why = {0};
    const pl_err e = pl_profile_load(&a->profile[i], a->profile_sha256[i], app->crypto, text, &why);
    pl_app_say(app, why.pointer, why.text);
    PL_TRY(e);
    free(a->profile_text[i]); /* of an older list */
    a->profile_text[i] = pl_text_copy(text);
    PL_REQUIRE(a->profile_text[i], NO_MEMORY);
    pl_app_say(app, "vault_profiles", "a profile without config_root");
    PL_REQUIRE(a->customer || a->profile[i].config_roots > 0, ANCHOR_CONFIG);
    pl_app_say(app, "", "");
    return PL_OK;
}

static pl_err load_profiles(struct pl_anchor *a, struct pl_app *app, const struct pl_spans *texts)
{
    PL_REQUIRE((texts->n > 0 || a->team) && texts->n <= PL_ANCHOR_PROFILES, ANCHOR_FORM);
    for (a->profiles = 0; a->profiles < texts->n; a->profiles++)
        PL_TRY(load_profile(a, app, a->profiles, texts->v[a->profiles]));
    return PL_OK;
}

/* Once the anchor is full, each further profile takes the place of the oldest. */
pl_err pl_anchor_add_profile(struct pl_anchor *a, struct pl_app *app, struct pl_span text)
{
    for (size_t i = 0; i < a->profiles; i++)
        if (a->profile_text[i] && pl_span_is(text, a->profile_text[i]))
            return PL_OK;
    PL_TRY(load_profile(a, app, a->accepted % PL_ANCHOR_PROFILES, text));
    a->accepted++;
    a->profiles = a->accepted < PL_ANCHOR_PROFILES ? a->accepted : PL_ANCHOR_PROFILES;
    return PL_OK;
}

pl_err pl_anchor_follow(struct pl_anchor *a, struct pl_app *app, struct pl_vault_list *list)
{
    pl_vault_list_free(&a->list);
    a->list = list;
    a->follows = true;
    if (a->customer)
        return PL_OK;
    const struct pl_roster *roster = pl_chain_head(&list->chain);
    if (roster) {
        a->owner = (struct pl_pub){.type = PL_PUB_NONE};
        pl_app_learn_authorities(app, roster);
    }
    if (roster && roster->m.has_adopted)
        PL_TRY(pl_pub_from_spki(&a->owner, roster->m.adopted));
    return load_profiles(a, app, &list->m.vault_profiles);
}

static pl_err set_owner(struct pl_anchor *a, struct pl_app *app, const struct pl_api_anchor *m)
{
    PL_REQUIRE(m->has_instance_id != m->has_key_id, ANCHOR_FORM);
    a->has_instance = m->has_instance_id;
    memcpy(a->id, m->has_instance_id ? m->instance_id : m->key_id, sizeof(a->id));
    a->k = (unsigned)m->k;
    PL_TRY(pl_pub_from_spki(&a->owner, m->owner));
    return pl_sha256_one(app->crypto, a->owner_sha256, m->owner);
}

static pl_err read_pinned(struct pl_anchor *a, struct pl_app *app, struct pl_api_in *in)
{
    struct pl_api_anchor m;
    const pl_err e = pl_api_read_anchor(&m, in);
    pl_app_say(app, e == PL_OK ? "" : in->pointer, "");
    PL_TRY(e);
    PL_TRY(set_owner(a, app, &m));
    return load_profiles(a, app, &m.vault_profiles);
}

static pl_err read_following(struct pl_anchor *a, struct pl_app *app, struct pl_api_in *in,
                             struct pl_span list)
{
    struct pl_api_list_anchor m;
    const pl_err e = pl_api_read_list_anchor(&m, in);
    pl_app_say(app, e == PL_OK ? "" : in->pointer, "");
    PL_TRY(e);
    struct pl_api_anchor common = {.has_instance_id = m.has_instance_id,
                                   .has_key_id = m.has_key_id,
                                   .k = m.k,
                                   .owner = m.owner};
    memcpy(common.instance_id, m.instance_id, sizeof(m.instance_id));
    memcpy(common.key_id, m.key_id, sizeof(m.key_id));
    PL_TRY(set_owner(a, app, &common));
    return pl_vault_list_obtain(a, app,
                                &(struct pl_list_terms){m.sources, m.min_serial, NULL, list});
}

static pl_err read_team(struct pl_anchor *a, struct pl_app *app, struct pl_api_in *in,
                        struct pl_span list)
{
    struct pl_api_team_anchor m;
    char id[65];
    const pl_err e = pl_api_read_team_anchor(&m, in);
    pl_app_say(app, e == PL_OK ? "" : in->pointer, "");
    PL_TRY(e);
    PL_REQUIRE(m.has_instance_id != m.has_key_id, ANCHOR_FORM);
    a->team = true;
    a->has_instance = m.has_instance_id;
    a->k = (unsigned)m.k;
    memcpy(a->id, m.has_instance_id ? m.instance_id : m.key_id, sizeof(a->id));
    memcpy(a->owner_sha256, m.team, sizeof(m.team));
    memcpy(a->team_id, m.team, sizeof(m.team));
    pl_hex(id, PL_ARR(m.team));
    snprintf(a->certificate, sizeof(a->certificate), "{\"team\":\"%s\"}", id);
    return pl_vault_list_obtain(
        a, app, &(struct pl_list_terms){m.sources, 0, m.has_roster ? m.roster : NULL, list});
}

static pl_err load_accepted(struct pl_anchor *a, struct pl_app *app,
                            const struct pl_api_customer_anchor *m)
{
    a->acceptance = pl_text_copy(m->acceptance);
    a->vault_profiles = pl_text_copy(m->vault_profiles);
    PL_REQUIRE(a->acceptance && a->vault_profiles, NO_MEMORY);
    PL_EACH_FIELD(profile, m->vault_profiles)
        PL_TRY(pl_anchor_add_profile(a, app, profile.value));
    PL_REQUIRE(a->accepted > 0 && a->accepted <= PL_ANCHOR_PROFILES, ANCHOR_FORM);
    a->has_recovery = m->has_recovery;
    memcpy(a->recovery, m->recovery, sizeof(a->recovery));
    return PL_OK;
}

static pl_err read_customer(struct pl_anchor *a, struct pl_app *app, struct pl_api_in *in,
                            struct pl_span list)
{
    struct pl_api_customer_anchor m;
    const pl_err e = pl_api_read_customer_anchor(&m, in);
    pl_app_say(app, e == PL_OK ? "" : in->pointer, "");
    PL_TRY(e);
    struct pl_api_anchor common = {.has_instance_id = true, .k = m.k, .owner = m.owner};
    memcpy(common.instance_id, m.instance_id, sizeof(m.instance_id));
    PL_TRY(set_owner(a, app, &common));
    a->customer = true;
    memcpy(a->team_id, m.team, sizeof(m.team));
    snprintf(a->certificate, sizeof(a->certificate), "%s", pl_customer_mark(a->owner_sha256).text);
    PL_TRY(load_accepted(a, app, &m));
    pl_app_serve(app, a);
    return pl_customer_obtain(a, app, &(struct pl_list_terms){m.sources, 0, NULL, list});
}

static pl_err read_anchor(struct pl_anchor *a, struct pl_app *app, struct pl_span json,
                          struct pl_span list)
{
    static const struct kind {
        const char *typ;
        enum pl_api_msg message;
        pl_err (*read)(struct pl_anchor *, struct pl_app *, struct pl_api_in *, struct pl_span);
    } kinds[] = {{"\"pleiad-anchor-2\"", PL_API_list_anchor, read_following},
                 {"\"pleiad-anchor-3\"", PL_API_team_anchor, read_team},
                 {PL_CUSTOMER_ANCHOR_TYP, PL_API_customer_anchor, read_customer},
                 {NULL, PL_API_anchor, NULL}};
    const struct kind *kind = kinds;
    while (kind->typ && !pl_span_is(pl_json_member(json, "typ"), kind->typ))
        kind++;
    const size_t n = pl_api_scratch(kind->message);
    void *mem PL_CLEANUP(pl_heap_cleanup) = malloc(n);
    PL_REQUIRE(mem, NO_MEMORY);
    struct pl_arena scratch = pl_arena(mem, n);
    struct pl_api_in in = {.body = json, .scratch = &scratch};
    return kind->read ? kind->read(a, app, &in, list) : read_pinned(a, app, &in);
}

enum trust { STRICT, FOLDERS };

static pl_err make_with_list(struct pl_anchor **out, struct pl_app *app, struct pl_span json,
                             enum trust trust, struct pl_span list)
{
    *out = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(ANCHOR_BYTES);
    struct pl_input_refusal why;
    PL_REQUIRE(json.n <= ANCHOR_BYTES, ANCHOR_FORM);
    pl_wr_bytes(&text, json);
    pl_input_text(&text);
    pl_input_mail(&text);
    if (pl_input_values(&text, &why) != PL_OK) {
        pl_app_say(app, why.pointer, why.cause);
        return PL_FAIL(ANCHOR_FORM);
    }
    PL_TRY(pl_wr_end(&text));
    struct pl_anchor *a = calloc(1, sizeof(*a));
    PL_REQUIRE(a, NO_MEMORY);
    a->is_folders = trust == FOLDERS;
    pl_err e = read_anchor(a, app, pl_wr_span(&text), list);
    if (e != PL_OK) {
        pl_anchor_free(a);
        return e;
    }
    if (a->follows && !list.n) {
        a->text = text;
        text = (struct pl_wr){0};
    }
    *out = a;
    return PL_OK;
}

static pl_err make_anchor(struct pl_anchor **out, struct pl_app *app, struct pl_span json,
                          enum trust trust)
{
    return make_with_list(out, app, json, trust, (struct pl_span){0});
}

pl_err pl_anchor_offline(struct pl_anchor **out, struct pl_app *app, struct pl_bytes anchor,
                         struct pl_bytes rosters)
{
    *out = NULL;
    pl_app_say(app, rosters.n ? "" : "the rosters are empty", "");
    PL_REQUIRE(rosters.n, ROSTER_FORM);
    return make_with_list(out, app, pl_span(anchor.p, anchor.n), STRICT,
                          pl_span(rosters.p, rosters.n));
}

pl_err pl_anchor_read(struct pl_anchor **out, struct pl_app *app, const void *json, size_t n)
{
    return make_anchor(out, app, pl_span(json, n), STRICT);
}

pl_err pl_anchor_of_member(struct pl_anchor **out, struct pl_app *app, struct pl_span json)
{
    return make_anchor(out, app, json, FOLDERS);
}

pl_err pl_anchor_renew(struct pl_anchor **out, struct pl_app *app, const struct pl_anchor *a)
{
    return make_anchor(out, app, pl_wr_span(&a->text), a->is_folders ? FOLDERS : STRICT);
}

pl_err pl_anchor_measured(struct pl_anchor **out, struct pl_app *app, const char *file_name)
{
    *out = NULL;
    struct pl_span json = pl_tee_file(&app->measured, file_name);
    pl_app_say(app, file_name, "not in this process's measured input");
    PL_REQUIRE(json.p, FILE_MISSING);
    return make_anchor(out, app, json, STRICT);
}

void pl_anchor_free(struct pl_anchor *a)
{
    for (size_t i = 0; a && i < PL_ANCHOR_PROFILES; i++)
        free(a->profile_text[i]);
    if (a) {
        pl_vault_list_free(&a->list);
        pl_wr_free(&a->text);
        pl_wr_free(&a->served);
        free(a->acceptance);
        free(a->vault_profiles);
    }
    free(a);
}

bool pl_anchor_is_customers(const struct pl_anchor *anchor) { return anchor && anchor->customer; }

pl_err pl_anchor_make(char **out_json, struct pl_app *app, const struct pl_anchor_order *order)
{
    struct pl_span profile[PL_ANCHOR_PROFILES];
    struct pl_anchor *check = NULL;
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(ANCHOR_BYTES);
    *out_json = NULL;
    PL_REQUIRE(order->vault_profiles > 0 && order->vault_profiles <= PL_ANCHOR_PROFILES,
               ANCHOR_FORM);
    for (size_t i = 0; i < order->vault_profiles; i++)
        profile[i] = pl_span_str(order->vault_profile[i]);
    struct pl_api_anchor m = {
        .has_instance_id = order->instance_id != NULL,
        .has_key_id = order->key_id != NULL,
        .has_k = order->k > 0,
        .k = order->k,
        .owner = pl_span(order->owner_spki, order->owner_spki_bytes),
        .vault_profiles = {profile, order->vault_profiles},
    };
    if (order->instance_id)
        memcpy(m.instance_id, order->instance_id, sizeof(m.instance_id));
    if (order->key_id)
        memcpy(m.key_id, order->key_id, sizeof(m.key_id));
    PL_TRY(pl_api_write_anchor(&w, &m));
    PL_TRY(make_anchor(&check, app, pl_wr_span(&w), STRICT)); /* nothing is made that is not read */
    pl_anchor_free(check);
    pl_wr_u8(&w, 0);
    PL_TRY(pl_wr_end(&w));
    *out_json = strdup((const char *)w.p);
    PL_REQUIRE(*out_json, NO_MEMORY);
    return PL_OK;
}

pl_err pl_anchor_make_following(char **out_json, struct pl_app *app,
                                const struct pl_anchor_order *order, const char *const *source,
                                size_t sources, uint64_t min_serial)
{
    struct pl_span address[SOURCES_MAX];
    struct pl_pub owner;
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(ANCHOR_BYTES);
    *out_json = NULL;
    PL_REQUIRE(order->vault_profiles == 0 && sources <= SOURCES_MAX, CALL_ARGUMENT);
    PL_REQUIRE(!order->instance_id != !order->key_id, CALL_ARGUMENT);
    for (size_t i = 0; i < sources; i++) {
        address[i] = pl_span_str(source[i]);
        pl_app_say(app, source[i], "a source is host:port");
        PL_REQUIRE(pl_endpoint_ok(address[i]), CALL_ARGUMENT);
    }
    pl_app_say(app, "", "");
    struct pl_api_list_anchor m = {
        .has_instance_id = order->instance_id != NULL,
        .has_key_id = order->key_id != NULL,
        .has_k = order->k > 0,
        .k = order->k,
        .has_min_serial = min_serial > 0,
        .min_serial = min_serial,
        .owner = pl_span(order->owner_spki, order->owner_spki_bytes),
        .sources = {address, sources},
    };
    if (order->instance_id)
        memcpy(m.instance_id, order->instance_id, sizeof(m.instance_id));
    if (order->key_id)
        memcpy(m.key_id, order->key_id, sizeof(m.key_id));
    PL_TRY(pl_pub_from_spki(&owner, m.owner));
    PL_TRY(pl_api_write_list_anchor(&w, &m));
    *out_json = pl_text_copy(pl_wr_span(&w));
    PL_REQUIRE(*out_json, NO_MEMORY);
    return PL_OK;
}

/* ---- what it decides ---- */

pl_err pl_anchor_key(struct pl_crypto *c, const struct pl_anchor *a, const char *name,
                     const uint8_t key_id[static 32])
{
    uint8_t want[32];
    memcpy(want, a->id, sizeof(want));
    if (a->has_instance)
        PL_TRY(pl_key_id(c, want, a->id, pl_span_str(name)));
    PL_REQUIRE(pl_ct_eq(want, key_id, sizeof(want)), ANCHOR_KEY);
    return PL_OK;
}

/* A certificate is for one key, or for the keys of an instance, which are known by their names. */
static pl_err covers(struct pl_crypto *c, const struct pl_owner_cert *cert,
                     const uint8_t key_id[static 32], const char *name)
{
    uint8_t id[32];
    memcpy(id, cert->id, sizeof(id));
    if (!cert->is_key)
        PL_TRY(pl_key_id(c, id, cert->id, pl_span_str(name)));
    PL_REQUIRE(pl_ct_eq(id, key_id, sizeof(id)), ANCHOR_OWNER);
    return PL_OK;
}

pl_err pl_anchor_cert(struct pl_crypto *c, const struct pl_anchor *a, struct pl_owner_cert *out,
                      struct pl_span carrier, const struct pl_commit *what, const char *name)
{
    uint8_t root[32];
    if (pl_anchor_follows_rosters(a) && pl_span_is(carrier, a->certificate)) {
        *out = (struct pl_owner_cert){.is_team = true};
        memcpy(out->owner_sha256, a->owner_sha256, sizeof(out->owner_sha256));
        return PL_OK;
    }
    PL_REQUIRE(a->owner.type != PL_PUB_NONE && !a->customer, ANCHOR_OWNER);
    PL_REQUIRE(!pl_json_member(carrier, "team").n && !pl_json_member(carrier, "customer").n,
               ANCHOR_OWNER);
    PL_TRY(pl_owner_cert_verify(c, out, carrier));
    PL_TRY(pl_pub_sha256(c, root, &a->owner));
    PL_REQUIRE(memcmp(out->root_sha256, root, sizeof(root)) == 0, ANCHOR_OWNER);
    PL_REQUIRE(memcmp(out->vault_id, what->vault_id, 32) == 0, ANCHOR_OWNER);
    return covers(c, out, what->key_id, name);
}
