/* A custodian's recovery keys: generating them, decrypting them, and opening parts with them. */
#include "client/custodians/custodian.h"

#include "client/approvals/approval.h"
#include "platform/name.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    SEED_BYTES = 32,
    SEALED_BYTES = 4096, /* as in api.def */
    SIGNATURE_BYTES = 2048,
    ENTRY_BYTES = 16 * 1024,
    LISTED_MAX = 240, /* present and former custodians */
};

/* In locked memory. */
struct secrets {
    uint8_t seed[SEED_BYTES], share[PL_PART_BYTES];
    bool has_keys;
    struct pl_holder_keys keys;
    struct pl_part_target target;
};

static const struct pl_chain *chain_of(const struct pl_team *team)
{
    return &team->anchor->list->chain;
}

/* ---- In the rosters -------------------------------------------------------------------------- */

static bool is_among(const char *const *texts, size_t n, const char *text)
{
    while (n && strcmp(texts[n - 1], text) != 0)
        n--;
    return n > 0;
}

bool pl_custodian_at(const struct pl_team *team, size_t i, struct pl_custodian_info *out)
{
    const struct pl_chain *chain = chain_of(team);
    const char *seen[LISTED_MAX];
    size_t n = 0;
    for (size_t at = chain->n; i < LISTED_MAX && at-- > 0;) {
        const struct pl_api_roster *m = &chain->roster[at]->m;
        for (size_t k = 0; k < m->custodians.n; k++) {
            const struct pl_api_team_custodian *one = &m->custodians.v[k];
            if (is_among(seen, n, one->fingerprint))
                continue;
            seen[n] = one->fingerprint;
            if (n++ < i)
                continue;
            *out = (struct pl_custodian_info){.who = {one->name, one->fingerprint},
                                              .renewed = one->has_signature,
                                              .former = at + 1 < chain->n};
            return true;
        }
    }
    return false;
}

unsigned pl_custodian_quorum(const struct pl_team *team)
{
    return (unsigned)pl_anchor_roster(team->anchor)->m.custodian_quorum;
}

struct pl_custodian_vault pl_custodian_row(const struct pl_api_team_vault *vault)
{
    struct pl_custodian_vault row = {.endpoint = vault->endpoint};
    memcpy(row.vault_id, vault->vault_id, sizeof(row.vault_id));
    return row;
}

/* ---- New entries ----------------------------------------------------------------------------- */

/* What a custodian signs: a label, the team's id and the entry without a signature, one a line. */
static pl_err signed_text(struct pl_wr *out, const uint8_t team[static 32],
                          struct pl_api_team_custodian entry)
{
    entry.has_signature = false;
    pl_wr_all(out, (const char *const[]){"pleiad-custodian-1\n", pl_hex32(team).text, "\n", NULL});
    PL_TRY(pl_api_write_team_custodian(out, &entry));
    pl_wr_u8(out, '\n');
    return pl_wr_end(out);
}

pl_err pl_custodian_verify(const struct pl_team *team, const struct pl_api_team_custodian *entry,
                           const struct pl_openpgp *openpgp)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(ENTRY_BYTES);
    if (!entry->has_signature)
        return PL_OK;
    PL_TRY(signed_text(&text, team->info.id, *entry));
    const pl_err e = openpgp->verify(openpgp->arg, entry->fingerprint,
                                     pl_bytes_of(pl_wr_span(&text)), pl_bytes_of(entry->signature));
    const char *cause = pl_failure_detail(e);
    return pl_hsm_explain(e, "%s%s%s", PL_NAME_SHOWN(entry->name), *cause ? ": " : "", cause);
}

pl_err pl_custodian_generate(struct pl_wr *out, const struct pl_team *team,
                             struct pl_custodian_name who, const struct pl_openpgp *openpgp)
{
    struct pl_locked locked PL_CLEANUP(pl_locked_unmap) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(ENTRY_BYTES);
    uint8_t sealed[SEALED_BYTES], signature[SIGNATURE_BYTES];
    char name[PL_PERSON_NAME_SIZE];
    const bool valid = strlen(who.name) < sizeof(name) && pl_utf8_ok(pl_span_str(who.name));
    struct pl_api_team_custodian m = {.fingerprint = who.fingerprint,
                                      .name = pl_name_escape(name, who.name),
                                      .sealed = PL_ARR(sealed),
                                      .signature = PL_ARR(signature)};
    PL_TRY(pl_locked_map(&locked, sizeof(struct secrets)));
    struct secrets *s = (struct secrets *)locked.base;
    PL_TRY(pl_entropy(s->seed, sizeof(s->seed)));
    PL_TRY(pl_custodian_keys(&s->keys, team->app->crypto, s->seed));
    PL_TRY(openpgp->encrypt(openpgp->arg, who.fingerprint, pl_bytes_of(PL_ARR(s->seed)), sealed,
                            &m.sealed.n));
    memcpy(m.key, s->keys.x25519_public.key, sizeof(m.key));
    memcpy(m.signing_key, s->keys.signing_public.raw, sizeof(m.signing_key));
    m.has_hybrid_key = s->keys.has_hybrid;
    m.hybrid_key = PL_ARR(s->keys.hybrid_public.key);
    if (!valid || signed_text(&text, team->info.id, m) != PL_OK)
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE), "a custodian's name is UTF-8 text of 1 to 127 "
                                                    "bytes, and their fingerprint has 40 to 64");
    PL_TRY(openpgp->sign(openpgp->arg, who.fingerprint, pl_bytes_of(pl_wr_span(&text)), signature,
                         &m.signature.n));
    m.has_signature = true;
    PL_TRY(pl_custodian_verify(team, &m, openpgp));
    return pl_api_write_team_custodian(out, &m);
}

/* ---- For the signers of a request ------------------------------------------------------------ */

static bool lacks_certificate(pl_err e) { return pl_err_code(e) == PL_E_CUSTODIAN_UNKNOWN; }

pl_err pl_custodian_verify_with(const uint8_t team[static 32],
                                const struct pl_api_team_custodian *entry, struct pl_bytes keyring,
                                pl_keyring_verify_fn *verify)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(ENTRY_BYTES);
    PL_REQUIRE(keyring.n, CUSTODIAN_UNKNOWN);
    PL_TRY(signed_text(&text, team, *entry));
    return verify(keyring, entry->fingerprint, pl_bytes_of(pl_wr_span(&text)),
                  pl_bytes_of(entry->signature));
}

static pl_err verify_in_request(const struct pl_roster_request *r,
                                const struct pl_api_team_custodian *entry, struct pl_bytes keyring,
                                pl_keyring_verify_fn *verify)
{
    PL_REQUIRE(verify, CUSTODIAN_UNKNOWN);
    pl_err e = pl_custodian_verify_with(r->next->team, entry, keyring, verify);
    for (size_t i = 0; lacks_certificate(e) && i < r->m.policies.n; i++) {
        struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
        struct pl_api_custodian_certificate m;
        if (pl_parse(&parsed, PL_API_custodian_certificate, &m, r->m.policies.v[i]) == PL_OK)
            e = pl_custodian_verify_with(r->next->team, entry, pl_bytes_of(m.certificate), verify);
    }
    return e;
}

pl_err pl_custodian_verify_request(const struct pl_approval *request, struct pl_bytes keyring,
                                   pl_keyring_verify_fn *verify)
{
    const struct pl_roster_request *r = &request->content->roster;
    pl_hsm_enter();
    for (size_t i = 0; r->next && i < r->next->m.custodians.n; i++) {
        const struct pl_api_team_custodian *entry = &r->next->m.custodians.v[i];
        if (!entry->has_signature && !pl_roster_has_custodian(r->current, entry))
            return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                                  "the custodian %s has not signed their new recovery key, so the "
                                  "requester could have kept it; have them run `pleiad join "
                                  "--custodian` on an invitation instead",
                                  PL_NAME_SHOWN(entry->name));
        /* The first roster had no signers who could have verified it. */
        const bool required =
            keyring.n || r->current->m.serial == 1 || !pl_roster_has_custodian(r->current, entry);
        const pl_err e =
            entry->has_signature && required ? verify_in_request(r, entry, keyring, verify) : PL_OK;
        if (lacks_certificate(e))
            return pl_hsm_explain(
                PL_FAIL(TEAM_CHANGE),
                "the signature of the custodian %s cannot be verified without their certificate; "
                "give it to `pleiad approval sign` with --custodians",
                PL_NAME_SHOWN(entry->name));
        PL_TRY(pl_hsm_explain(e, "%s", PL_NAME_SHOWN(entry->name)));
    }
    return PL_OK;
}

/* ---- At the custodian's desk ----------------------------------------------------------------- */

pl_err pl_custodian_open(struct pl_custodian **out, struct pl_team *team, const char *fingerprint,
                         const struct pl_openpgp *openpgp)
{
    const struct pl_chain *chain = chain_of(team);
    size_t at = 0;
    *out = NULL;
    pl_hsm_enter();
    while (at < chain->n && !pl_roster_custodian(&chain->roster[at]->m, fingerprint))
        at++;
    PL_REQUIRE(at < chain->n, CUSTODIAN_UNKNOWN);
    struct pl_custodian *c = calloc(1, sizeof(*c));
    PL_REQUIRE(c, NO_MEMORY);
    *c = (struct pl_custodian){.team = team, .openpgp = openpgp};
    snprintf(c->fingerprint, sizeof(c->fingerprint), "%s", fingerprint);
    const pl_err e = pl_locked_map(&c->secrets, sizeof(struct secrets));
    if (e == PL_OK)
        *out = c;
    else
        free(c);
    return e;
}

void pl_custodian_close(struct pl_custodian *custodian)
{
    if (custodian)
        pl_locked_unmap(&custodian->secrets);
    free(custodian);
}

static bool keys_match(const struct pl_holder_keys *keys, const struct pl_api_team_custodian *entry)
{
    return memcmp(keys->x25519_public.key, entry->key, sizeof(entry->key)) == 0 &&
           memcmp(keys->signing_public.raw, entry->signing_key, sizeof(entry->signing_key)) == 0 &&
           (!keys->has_hybrid || !entry->has_hybrid_key ||
            pl_span_eq(PL_ARR(keys->hybrid_public.key), entry->hybrid_key));
}

pl_err pl_custodian_entry_keys(const struct pl_holder_keys **out, struct pl_custodian *c,
                               const struct pl_api_team_custodian *entry)
{
    struct secrets *s = (struct secrets *)c->secrets.base;
    size_t n = sizeof(s->seed);
    *out = &s->keys;
    if (s->has_keys && keys_match(&s->keys, entry))
        return PL_OK;
    pl_wipe(s, sizeof(*s));
    pl_err e = c->openpgp->decrypt(c->openpgp->arg, c->fingerprint, pl_bytes_of(entry->sealed),
                                   s->seed, &n);
    if (e == PL_OK)
        e = pl_custodian_keys(&s->keys, c->team->app->crypto, s->seed);
    pl_wipe(s->seed, sizeof(s->seed));
    PL_TRY(e);
    s->has_keys = n == sizeof(s->seed) && keys_match(&s->keys, entry);
    PL_REQUIRE(s->has_keys, CUSTODIAN_KEY);
    return PL_OK;
}

/* The custodian's newest entry for which the statement has a part. */
static const struct pl_api_team_custodian *entry_for(const struct pl_custodian *c,
                                                     const struct pl_parts *parts)
{
    const struct pl_chain *chain = chain_of(c->team);
    for (size_t at = chain->n; at-- > 0;) {
        const struct pl_api_team_custodian *entry =
            pl_roster_custodian(&chain->roster[at]->m, c->fingerprint);
        if (entry && pl_parts_find(parts, entry->key))
            return entry;
    }
    return NULL;
}

const struct pl_api_root_part *pl_custodian_part(const struct pl_custodian *c,
                                                 const struct pl_parts *parts)
{
    const struct pl_api_team_custodian *entry = entry_for(c, parts);
    return entry ? pl_parts_find(parts, entry->key) : NULL;
}

/* Leaves the share in the custodian's secrets, for the caller to wipe. */
static pl_err open_part(struct pl_custodian *c, const struct pl_parts *parts)
{
    struct secrets *s = (struct secrets *)c->secrets.base;
    const struct pl_api_team_custodian *entry = entry_for(c, parts);
    const struct pl_holder_keys *keys;
    PL_REQUIRE(memcmp(parts->m.team, c->team->info.id, PL_ID_BYTES) == 0, ROSTER_TEAM);
    PL_REQUIRE(entry, UNLOCK_HOLDER);
    PL_TRY(pl_custodian_entry_keys(&keys, c, entry));
    const struct pl_api_root_part *part = pl_parts_find(parts, entry->key);
    return pl_part_open(s->share, c->team->app->crypto, parts, part,
                        part->hybrid ? &keys->hybrid : &keys->x25519);
}

pl_err pl_custodian_check(struct pl_custodian *c, const struct pl_parts *parts)
{
    const pl_err e = open_part(c, parts);
    pl_wipe(((struct secrets *)c->secrets.base)->share, PL_PART_BYTES);
    return e;
}

pl_err pl_custodian_send(struct pl_wr *out, struct pl_custodian *c, const struct pl_parts *parts,
                         const struct pl_hpke_public *key, int64_t not_after_s)
{
    struct secrets *s = (struct secrets *)c->secrets.base;
    pl_err e = open_part(c, parts);
    s->target = (struct pl_part_target){.key = *key, .not_after_s = not_after_s};
    if (e == PL_OK)
        e = pl_entropy(s->target.entropy, sizeof(s->target.entropy));
    if (e == PL_OK)
        e = pl_part_send(out, c->team->app->crypto, parts, pl_custodian_part(c, parts), s->share,
                         &s->target);
    pl_wipe(s->share, sizeof(s->share));
    pl_wipe(&s->target, sizeof(s->target));
    return e;
}
