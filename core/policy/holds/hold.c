#include "policy/holds/hold.h"
#include "policy/data_owner.h"
#include "policy/statement.h"
#include "attest/carrier.h"

#include <stdlib.h>
#include <string.h>

/* ---- Ascending sets -------------------------------------------------------------------------- */

bool pl_is_ascending(struct pl_span set, size_t size)
{
    if (set.n % size)
        return false;
    for (size_t at = size; at < set.n; at += size)
        if (memcmp(set.p + at - size, set.p + at, size) >= 0)
            return false;
    return true;
}

ptrdiff_t pl_ascending_find(struct pl_span set, struct pl_span item)
{
    for (size_t low = 0, high = set.n / item.n; low < high;) {
        const size_t middle = low + (high - low) / 2;
        const int order = memcmp(item.p, set.p + middle * item.n, item.n);
        if (order == 0)
            return (ptrdiff_t)middle;
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return -1;
}

static int compare_ids(const void *a, const void *b) { return memcmp(a, b, PL_HOLD_ID); }
static int compare_tags(const void *a, const void *b) { return memcmp(a, b, PL_HOLD_TAG); }

void pl_ascending_make(struct pl_wr *set, size_t size)
{
    size_t n = 0;
    PL_ASSERT(size == PL_HOLD_ID || size == PL_HOLD_TAG);
    if (set->n == 0)
        return;
    qsort(set->p, set->n / size, size, size == PL_HOLD_ID ? compare_ids : compare_tags);
    for (size_t at = 0; at + size <= set->n; at += size) {
        if (n && memcmp(set->p + n - size, set->p + at, size) == 0)
            continue;
        memmove(set->p + n, set->p + at, size);
        n += size;
    }
    set->n = n;
}

/* ---- Reading --------------------------------------------------------------------------------- */

static bool is_name(bool present, const char *text)
{
    return present && pl_is_policy_name(pl_span_str(text));
}

static bool fits_build(const struct pl_api_hold *m)
{
    if (m->subject != PL_API_HOLD_BUILD)
        return !m->has_application && !m->has_build && !m->has_profile;
    return is_name(m->has_application, m->application) && is_name(m->has_build, m->build) &&
           m->has_profile;
}

static bool fits_subject(const struct pl_api_hold *m)
{
    return fits_build(m) && m->has_credentials == (m->subject == PL_API_HOLD_MEMBER) &&
           m->has_credentials == (m->credentials.n > 0) &&
           m->has_keys == pl_subject_is_keys(m->subject) &&
           m->has_policy == (m->subject == PL_API_HOLD_POLICY) &&
           m->has_min_version == (m->subject == PL_API_HOLD_MIN_VERSION) &&
           pl_is_ascending(m->keys, PL_HOLD_TAG);
}

struct pl_hold_passkey {
    struct pl_signer signer; /* borrows from `proof` */
    uint8_t proof[PL_PROOF_BYTES];
};

/* A passkey cannot show what it signs, so a hostile page must not get a wider hold from one tap. */
static pl_err verify_passkey(struct pl_hold *h, struct pl_crypto *c,
                             const struct pl_carrier *carrier, const uint8_t digest[static 32])
{
    PL_REQUIRE(h->m.subject == PL_API_HOLD_BUILD, HOLD_FORGED);
    struct pl_hold_passkey *p = h->passkey = calloc(1, sizeof(*p));
    PL_REQUIRE(p, NO_MEMORY);
    PL_REQUIRE(pl_proof_verify(c, &p->signer, carrier, PL_HOLD_TYP, digest, p->proof) == PL_OK &&
                   memcmp(p->signer.authenticator, h->m.signer, sizeof(h->m.signer)) == 0,
               HOLD_FORGED);
    return PL_OK;
}

static pl_err read_hold(struct pl_hold *h, struct pl_crypto *c, struct pl_arena *scratch)
{
    struct pl_carrier carrier;
    uint8_t digest[PL_SHA256_BYTES];
    PL_REQUIRE(pl_carrier_read(c, &carrier, h->text) == PL_OK, HOLD_FORM);
    struct pl_api_in in = {.body = carrier.statement, .scratch = scratch};
    PL_REQUIRE(pl_api_read_hold(&h->m, &in) == PL_OK && fits_subject(&h->m), HOLD_FORM);
    PL_TRY(pl_sha256_one(c, digest, carrier.statement));
    memcpy(h->id, digest, sizeof(h->id));
    if (carrier.form == PL_CARRIER_PASSKEY)
        return verify_passkey(h, c, &carrier, digest);
    PL_REQUIRE(pl_carrier_verify(c, &carrier, PL_HOLD_TYP) == PL_OK &&
                   memcmp(carrier.signer_sha256, h->m.signer, sizeof(h->m.signer)) == 0,
               HOLD_FORGED);
    return PL_OK;
}

/* One allocation has the struct, what the message borrows, and the text. */
pl_err pl_hold_load(struct pl_hold **out, struct pl_crypto *c, struct pl_span text)
{
    const size_t head = (sizeof(struct pl_hold) + 63) / 64 * 64;
    const size_t scratch_bytes = pl_api_scratch(PL_API_hold);
    *out = NULL;
    PL_REQUIRE(text.n > 0 && text.n <= PL_LIMIT_HOLD_BYTES, HOLD_FORM);
    struct pl_hold *h = calloc(1, head + scratch_bytes + text.n);
    PL_REQUIRE(h, NO_MEMORY);
    uint8_t *rest = (uint8_t *)h + head;
    struct pl_arena scratch = pl_arena(rest, scratch_bytes);
    h->text = pl_span(memcpy(rest + scratch_bytes, text.p, text.n), text.n);
    const pl_err e = read_hold(h, c, &scratch);
    if (e == PL_OK)
        *out = h;
    else
        pl_hold_free(h);
    return e;
}

void pl_hold_free(struct pl_hold *h)
{
    if (h)
        free(h->passkey);
    free(h);
}

void pl_hold_cleanup(struct pl_hold **h) { pl_hold_free(*h); }

bool pl_hold_retires(struct pl_build_id *out, const struct pl_hold *h)
{
    *out = (struct pl_build_id){.application = ""};
    if (h->m.subject != PL_API_HOLD_BUILD)
        return false;
    memcpy(out->application, h->m.application, strlen(h->m.application));
    memcpy(out->name, h->m.build, strlen(h->m.build));
    memcpy(out->sha256, h->m.profile, sizeof(out->sha256));
    return true;
}

/* ---- Members --------------------------------------------------------------------------------- */

static const struct pl_roster_member *suspendable(const struct pl_roster *r, const uint8_t *spki)
{
    const struct pl_roster_member *who = pl_roster_by_credential(r, spki);
    return who && !who->admin_bit && !who->maintains ? who : NULL;
}

const struct pl_roster_member *pl_hold_suspends(const struct pl_hold *h, const struct pl_roster *r,
                                                const uint8_t spki_sha256[static 32])
{
    for (size_t i = 0; i < h->m.credentials.n; i++)
        if (memcmp(h->m.credentials.v[i].p, spki_sha256, 32) == 0)
            return suspendable(r, spki_sha256);
    return NULL;
}

const struct pl_roster_member *pl_hold_member(const struct pl_hold *h, const struct pl_roster *r)
{
    const struct pl_roster_member *who = NULL;
    for (size_t i = 0; !who && i < h->m.credentials.n; i++)
        who = suspendable(r, h->m.credentials.v[i].p);
    return who;
}

const struct pl_roster_member *pl_hold_signer(const struct pl_hold *h, const struct pl_roster *r)
{
    const struct pl_roster_member *who =
        h->passkey ? pl_roster_by_signer(r, &h->passkey->signer) : pl_roster_by_key(r, h->m.signer);
    return who && who->admin_bit ? who : NULL;
}

bool pl_policy_can_be_held(const struct pl_policy *p, const struct pl_roster *r)
{
    return r && !pl_policy_data_owner(p) &&
           pl_policy_team_owner(p, r->team) == pl_policy_group(p, PL_GROUP_OWNER);
}

/* ---- In force -------------------------------------------------------------------------------- */

bool pl_manifest_allows(const struct pl_roster *r, const uint8_t id[static PL_HOLD_ID],
                        uint64_t serial, bool by_admin)
{
    const struct pl_manifest *m = &r->manifest;
    return pl_ids_have(m->kept, id) || (m->exists && by_admin && serial >= m->floor &&
                                        serial <= r->m.serial && !pl_ids_have(m->lifted, id));
}

pl_err pl_hold_check(const struct pl_hold *h, const struct pl_roster *r)
{
    PL_REQUIRE(pl_roster_takes_holds(r), ROSTER_ANNEX);
    PL_REQUIRE(memcmp(h->m.team, r->team, sizeof(r->team)) == 0, HOLD_FORGED);
    const bool by_admin = pl_hold_signer(h, r) != NULL;
    if (pl_manifest_allows(r, h->id, h->m.serial, by_admin))
        return PL_OK;
    return by_admin || h->m.serial != r->m.serial ? PL_FAIL(HOLD_STALE) : PL_FAIL(HOLD_FORGED);
}

bool pl_hold_is_wanted(const struct pl_hold *h, const struct pl_roster *r,
                       const struct pl_api_hold_exchange *by)
{
    const struct pl_roster_member *signer = pl_hold_signer(h, r);
    return !pl_ids_have(by->have, h->id) &&
           (pl_hold_is_kept(h, r) || (signer && !(signer->admin_bit & by->flooded)));
}
