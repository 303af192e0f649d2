/* Signing a vault list. */
#include "client/text.h"
#include "client/hsm/hsm.h"
#include "client/identity/signing_key.h"
#include "client/vault_list/list.h"

#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

enum { SUCCESSORS_MAX = 192, PROFILE_BYTES = 16 * 1024 };

struct draft {
    struct pl_app *app;
    struct pl_vault_list_spec spec;
    struct pl_pub owner;
    struct pl_vault_list *read;           /* from spec.previous */
    const struct pl_vault_list *previous; /* that, or a team's */
    const uint8_t *team;                  /* its id; NULL: a sole owner's list */
    struct pl_api_vault_list m;
    struct pl_api_listed_vault vault[PL_VAULTS_MAX];
    struct pl_api_succession successor[SUCCESSORS_MAX];
    size_t vaults, successors;
    struct pl_wr profile[PL_ANCHOR_PROFILES];
    struct pl_span profile_text[PL_ANCHOR_PROFILES];
};

static void draft_free(struct draft **d)
{
    if (!*d)
        return;
    for (size_t i = 0; i < PL_ANCHOR_PROFILES; i++)
        pl_wr_free(&(*d)->profile[i]);
    pl_vault_list_free(&(*d)->read);
    free(*d);
}

static pl_err refuse(const struct draft *d, const char *why)
{
    pl_app_say(d->app, why, "");
    return PL_FAIL(CALL_ARGUMENT);
}

static bool same_id(const uint8_t *a, const uint8_t *b) { return memcmp(a, b, PL_ID_BYTES) == 0; }

static const struct pl_api_succession *find_succession(const struct draft *d, const uint8_t *from)
{
    for (size_t i = 0; i < d->successors; i++)
        if (same_id(d->successor[i].from, from))
            return &d->successor[i];
    return NULL;
}

static bool is_listed(const struct draft *d, const uint8_t *id)
{
    for (size_t i = 0; i < d->vaults; i++)
        if (same_id(d->vault[i].vault_id, id))
            return true;
    return false;
}

/* Earlier successions to `from` now lead to `to`, so that readers follow no chains. */
static pl_err add_succession(struct draft *d, const uint8_t *from, const uint8_t *to)
{
    const struct pl_api_succession *known = find_succession(d, from);
    if (same_id(from, to))
        return refuse(d, "a vault cannot succeed itself");
    if (!known && d->successors == SUCCESSORS_MAX)
        return refuse(d, "a list holds at most 192 successors");
    struct pl_api_succession *s =
        &d->successor[known ? (size_t)(known - d->successor) : d->successors++];
    memcpy(s->from, from, PL_ID_BYTES);
    memcpy(s->to, to, PL_ID_BYTES);
    for (size_t i = 0; i < d->successors; i++)
        if (same_id(d->successor[i].to, from))
            memcpy(d->successor[i].to, to, PL_ID_BYTES);
    return PL_OK;
}

static pl_err set_vaults(struct draft *d)
{
    for (size_t i = 0; i < d->spec.places; i++) {
        const struct pl_place *p = &d->spec.place[i];
        if (!d->team && find_succession(d, p->vault_id))
            continue;
        if (d->vaults == PL_VAULTS_MAX || is_listed(d, p->vault_id))
            return refuse(d, "a list holds at most 64 vaults, each once");
        struct pl_api_listed_vault *v = &d->vault[d->vaults++];
        v->endpoint = p->endpoint;
        memcpy(v->vault_id, p->vault_id, PL_ID_BYTES);
        if (d->team)
            memcpy(v->owner, d->team, sizeof(v->owner));
        else
            PL_TRY(pl_owner_sha256_at(v->owner, d->app, p->vault_id));
    }
    return d->vaults > 0 ? PL_OK : refuse(d, "a list needs at least one vault");
}

static pl_err set_vaults_and_successors(struct draft *d)
{
    const struct pl_succession *given = d->spec.succession;
    size_t kept = 0;
    for (size_t i = 0; d->previous && i < d->previous->m.successors.n; i++)
        d->successor[d->successors++] = d->previous->m.successors.v[i];
    for (size_t i = 0; i < d->spec.successions; i++)
        PL_TRY(add_succession(d, given[i].from, given[i].to));
    PL_TRY(set_vaults(d));
    for (size_t i = 0; i < d->spec.successions; i++) {
        const struct pl_api_succession *s = find_succession(d, given[i].from);
        if (!s || !is_listed(d, s->to))
            return refuse(d, "a successor must be one of the listed vaults");
    }
    for (size_t i = 0; i < d->successors; i++)
        if (is_listed(d, d->successor[i].to))
            d->successor[kept++] = d->successor[i];
    d->m.vaults.v = d->vault;
    d->m.vaults.n = d->vaults;
    d->m.successors.v = d->successor;
    d->m.successors.n = kept;
    return PL_OK;
}

static pl_err set_profiles(struct draft *d)
{
    const size_t n = d->spec.vault_profiles;
    if (n == 0 || n > PL_ANCHOR_PROFILES)
        return refuse(d, "a list needs 1 to 8 vault profiles");
    for (size_t i = 0; i < n; i++) {
        d->profile[i] = pl_wr_heap(PROFILE_BYTES);
        pl_app_say(d->app, "a vault profile", "");
        PL_TRY(pl_jcs(&d->profile[i], pl_span_str(d->spec.vault_profile[i])));
        d->profile_text[i] = pl_wr_span(&d->profile[i]);
    }
    pl_app_say(d->app, "", "");
    d->m.vault_profiles = (struct pl_spans){d->profile_text, n};
    return PL_OK;
}

static uint64_t default_quorum(const struct draft *d)
{
    const struct pl_api_vault_list *before = d->previous ? &d->previous->m : NULL;
    if (!before || before->quorum == (before->vaults.n + 1) / 2)
        return (d->vaults + 1) / 2;
    return before->quorum < d->vaults ? before->quorum : d->vaults;
}

static pl_err set_terms(struct draft *d)
{
    int64_t now_s = 0;
    d->m.quorum = d->spec.quorum ? d->spec.quorum : default_quorum(d);
    if (d->m.quorum > d->vaults)
        return refuse(d, "the quorum exceeds the number of vaults");
    if (d->spec.valid_s == 0 && d->previous) {
        d->m.has_not_after = d->previous->m.has_not_after;
        d->m.not_after = d->previous->m.not_after;
    }
    if (d->spec.valid_s <= 0)
        return PL_OK;
    PL_TRY(pl_clock_wall(&now_s));
    d->m.has_not_after = true;
    PL_REQUIRE(!ckd_add(&d->m.not_after, now_s, d->spec.valid_s), CALL_ARGUMENT);
    return PL_OK;
}

/* Reads the result as an application will. */
static pl_err check(const struct draft *d, struct pl_span carrier)
{
    struct pl_vault_list *list;
    struct pl_anchor *a PL_CLEANUP(pl_anchor_cleanup) = calloc(1, sizeof(*a));
    PL_REQUIRE(a, NO_MEMORY);
    PL_TRY(pl_vault_list_read(&list, d->app->crypto, &d->owner, carrier));
    return pl_anchor_follow(a, d->app, list);
}

static pl_err sign(struct pl_wr *out, struct draft *d)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    d->m.serial = d->previous ? d->previous->m.serial : 1;
    PL_TRY(pl_api_write_vault_list(&text, &d->m));
    if (d->previous && pl_span_eq(pl_wr_span(&text), d->previous->statement)) {
        pl_wr_bytes(out, pl_wr_span(&d->previous->text));
        return pl_wr_end(out);
    }
    d->m.serial += d->previous != NULL;
    text.n = 0;
    PL_TRY(pl_api_write_vault_list(&text, &d->m));
    PL_TRY(pl_any_signed_make(d->app->crypto, out, d->app->owner, PL_VAULT_LIST_TYP,
                              pl_wr_span(&text)));
    return check(d, pl_wr_span(out));
}

pl_err pl_vault_list_sign(char **out_json, struct pl_app *app,
                          const struct pl_vault_list_spec *spec)
{
    struct draft *d PL_CLEANUP(draft_free) = calloc(1, sizeof(*d));
    struct pl_wr carrier PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    *out_json = NULL;
    PL_REQUIRE(d, NO_MEMORY);
    d->app = app;
    d->spec = PL_OR_DEFAULTS(spec);
    if (!app->owner)
        return refuse(d, "the app has no owner_key");
    PL_TRY(pl_any_public(app->crypto, &d->owner, app->owner));
    if (d->spec.previous)
        PL_TRY(pl_vault_list_read(&d->read, app->crypto, &d->owner, pl_span_str(d->spec.previous)));
    d->previous = d->read;
    PL_TRY(set_vaults_and_successors(d));
    PL_TRY(set_profiles(d));
    PL_TRY(set_terms(d));
    PL_TRY(sign(&carrier, d));
    *out_json = pl_text_copy(pl_span(carrier.p, carrier.n));
    PL_REQUIRE(*out_json, NO_MEMORY);
    return PL_OK;
}

pl_err pl_vault_list_of_team(struct pl_wr *out, struct pl_app *app,
                             const struct pl_vault_list_spec *spec,
                             const struct pl_vault_list *previous)
{
    struct draft *d PL_CLEANUP(draft_free) = calloc(1, sizeof(*d));
    PL_REQUIRE(d, NO_MEMORY);
    d->app = app;
    d->previous = previous;
    d->team = pl_chain_head(&previous->chain)->team;
    d->m.serial = d->m.quorum = 1;
    pl_app_say(app, "", "");
    d->spec = PL_OR_DEFAULTS(spec);
    PL_TRY(set_vaults_and_successors(d));
    PL_TRY(set_profiles(d));
    return pl_api_write_vault_list(out, &d->m);
}

pl_err pl_app_owner_sha256(uint8_t out[PL_ID_BYTES], struct pl_app *app,
                           const uint8_t vault_id[PL_ID_BYTES])
{
    PL_REQUIRE(app->owner, CALL_ARGUMENT);
    return pl_owner_sha256_at(out, app, vault_id);
}
