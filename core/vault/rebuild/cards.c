/* The cards in a share's record, and the machines that they remember. */
#include "policy/rights.h"
#include "vault/customer.h"
#include "vault/rebuild/run.h"

#include <string.h>

enum { CARDS_PLAIN = 1, CARDS_WITH_DESCRIPTOR = 2, SHOWN_LINES_BYTES = 64 * PL_LINE_BYTES };

pl_err pl_rebuild_refuse(struct pl_turn *t, pl_err e, const uint8_t *vault, const char *why)
{
    struct pl_wr w = pl_wr_fixed(t->why.text, sizeof(t->why.text) - 1);
    char id[9];
    if (vault) {
        pl_hex(id, pl_span(vault, 4));
        pl_wr_str(&w, "vault ");
        pl_wr_str(&w, id);
        pl_wr_str(&w, " ");
    }
    pl_wr_str(&w, why);
    t->why.text[w.n] = 0;
    return e;
}

/* ---- Encoding -------------------------------------------------------------------------------- */

pl_err pl_cards_read(struct cards *out, struct pl_span text)
{
    struct pl_rd in = pl_rd(text);
    const uint8_t version = pl_rd_u8(&in);
    PL_REQUIRE(version == CARDS_PLAIN || version == CARDS_WITH_DESCRIPTOR, SHARE_CARDS);
    pl_split_terms_read(&out->split, &in);
    pl_rd_copy(&in, (uint8_t *)out->card, out->split.n * sizeof(*out->card));
    out->descriptor = version == CARDS_PLAIN ? PL_LIT("") : pl_rd_vec(&in, DESCRIPTOR_BYTES);
    PL_REQUIRE(version == CARDS_PLAIN || out->descriptor.n, SHARE_CARDS);
    out->own = pl_rd_u8(&in);
    pl_rd_copy(&in, (uint8_t *)out->holder, out->split.n * sizeof(*out->holder));
    out->lines_n = pl_rd_be32(&in);
    PL_REQUIRE(out->lines_n <= sizeof(out->lines) && out->lines_n % PL_LINE_BYTES == 0,
               SHARE_CARDS);
    pl_rd_copy(&in, out->lines, out->lines_n);
    PL_REQUIRE(pl_rd_end(&in) == PL_OK && out->own < out->split.n, SHARE_CARDS);
    return PL_OK;
}

static void write_common(struct pl_wr *out, const struct cards *c)
{
    pl_wr_u8(out, c->descriptor.n ? CARDS_WITH_DESCRIPTOR : CARDS_PLAIN);
    pl_split_terms_write(out, &c->split);
    pl_wr_bytes(out, pl_span(c->card, c->split.n * sizeof(*c->card)));
    if (c->descriptor.n)
        pl_wr_vec(out, c->descriptor);
}

static pl_err write_cards(struct pl_wr *out, const struct cards *c)
{
    write_common(out, c);
    pl_wr_u8(out, c->own);
    pl_wr_bytes(out, pl_span(c->holder, c->split.n * sizeof(*c->holder)));
    pl_wr_vec(out, pl_span(c->lines, c->lines_n));
    return pl_wr_end(out);
}

pl_err pl_cards_put(struct pl_wr *out, const struct cards *c)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(CARDS_MAX);
    PL_TRY(write_cards(&text, c));
    pl_wr_vec(out, pl_wr_span(&text));
    return pl_wr_end(out);
}

pl_err pl_cards_sha256(struct pl_crypto *crypto, uint8_t out[static 32], const struct cards *c)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(CARDS_MAX);
    write_common(&text, c);
    PL_TRY(pl_wr_end(&text));
    return pl_sha256_one(crypto, out, pl_wr_span(&text));
}

/* ---- Records --------------------------------------------------------------------------------- */

bool pl_is_team_share(const struct record *r)
{
    return r->birth.type == PL_KEY_RAW_SHARE && pl_policy_names_team(r->policy->policy);
}

const struct record *pl_oldest_share(const struct pl_vault *v, const uint8_t commitment[static 32])
{
    const uint8_t *handle = pl_map_get(&v->shares, commitment);
    return handle ? pl_vault_find(v, handle) : NULL;
}

struct pl_span pl_record_cards(const struct record *r)
{
    struct key_version v;
    const bool found = r->birth.type == PL_KEY_RAW_SHARE && pl_share_is_versioned(r) &&
                       pl_version_find(&v, pl_span(r->sealed, r->sealed_n), 1) == PL_OK;
    return found ? v.pub : PL_LIT("");
}

/* A creator's imitation has neither come in a parcel nor got cards. */
pl_err pl_has_sibling(bool *out, const struct pl_vault *v, struct pl_crypto *crypto,
                      const struct record *share)
{
    uint8_t commitment[PL_SHA256_BYTES];
    struct cards c;
    *out = false;
    if (!pl_record_cards(share).n)
        return PL_OK;
    PL_TRY(pl_cards_read(&c, pl_record_cards(share)));
    for (unsigned i = 0; i < c.split.n; i++) {
        PL_TRY(pl_split_commitment(crypto, commitment, &c.split, i));
        const struct record *r = i == c.own ? NULL : pl_oldest_share(v, commitment);
        *out |= r && pl_record_is_live(r) && (r->birth.received_share || pl_record_cards(r).n);
    }
    return PL_OK;
}

bool pl_is_share_of_first_split(const struct record *r)
{
    struct cards c;
    return pl_record_cards(r).n && pl_cards_read(&c, pl_record_cards(r)) == PL_OK &&
           c.split.generation == 0;
}

pl_err pl_cards_seal(struct pl_turn *t, const struct pl_env *env, const struct cards *c,
                     struct pl_span share)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(CARDS_MAX);
    PL_TRY(write_cards(&text, c));
    if (t->record && pl_span_eq(pl_record_cards(t->record), pl_wr_span(&text)))
        return PL_OK;
    PL_TRY(pl_seal_version(t, env, &(struct key_version){.number = 1, .pub = pl_wr_span(&text)},
                           share));
    return pl_seal_done(t, env);
}

bool pl_cards_apply(const struct pl_turn *t, const struct record *r)
{
    const struct pl_policy *p = r->policy->policy;
    const uint64_t owners = pl_policy_group(p, PL_GROUP_OWNER);
    if (pl_policy_customer(p))
        return pl_customer_is_admitted(t, pl_policy_customer(p));
    return r->birth.type == PL_KEY_RAW_SHARE && pl_roster_has_annex(t->roster) &&
           pl_policy_team_owner(p, t->roster->team) == owners && (r->birth.consents & owners);
}

const uint8_t *pl_cards_vault(const struct cards *c, const struct pl_roster *roster,
                              unsigned position)
{
    const uint8_t *origin = c->split.origin[position];
    if (pl_roster_vault(roster, origin))
        return origin;
    for (size_t i = 0; i < roster->m.successors.n; i++)
        if (memcmp(roster->m.successors.v[i].from, origin, HOLDER_BYTES) == 0)
            return roster->m.successors.v[i].to;
    return NULL;
}

static bool lets_any_admin_rebuild(const struct pl_turn *t, const struct pl_env *env,
                                   const struct pl_policy *p)
{
    static const struct pl_roster_member admin = {
        .name = "", .role = PL_API_ROLE_ADMIN, .admin_bit = 1};
    struct pl_facts f;
    pl_policy_facts(&f, p,
                    &(struct pl_caller){.vault = &t->vault, .roster = t->roster, .now = env->now});
    f.op = PL_OP_HAND_OVER;
    f.is = pl_member_principals(p, t->roster, &admin);
    if (t->roster->m.quorum == 1)
        f.is |= pl_policy_team_owner(p, t->roster->team);
    memset(f.room_is, 0xff, sizeof(f.room_is));
    return pl_policy_evaluate(p, &f, NULL).verdict == PL_ALLOW &&
           pl_json_member(pl_policy_text(p), "vault_profiles").n > strlen("{}");
}

void pl_cards_describe(struct pl_api_holding *out, const struct pl_turn *t,
                       const struct pl_env *env, const struct record *r)
{
    struct cards c;
    if (!pl_cards_apply(t, r))
        return;
    out->has_cards = out->has_rebuildable = true;
    out->rebuildable = lets_any_admin_rebuild(t, env, r->policy->policy);
    out->cards = PL_API_CARDS_MISSING;
    if (pl_cards_read(&c, pl_record_cards(r)) != PL_OK)
        return;
    out->cards = PL_API_CARDS_CURRENT;
    for (unsigned i = 0; i < c.split.n; i++) {
        const uint8_t *vault = pl_cards_vault(&c, t->roster, i);
        if (vault && memcmp(vault, c.holder[i], HOLDER_BYTES) != 0)
            out->cards = PL_API_CARDS_OUTDATED;
    }
    const struct pl_span text = pl_record_cards(r); /* which ends with the lines */
    const size_t shown = c.lines_n < SHOWN_LINES_BYTES ? c.lines_n : SHOWN_LINES_BYTES;
    out->has_machines = out->cards == PL_API_CARDS_OUTDATED;
    out->machines = pl_span_sub(text, text.n - shown, shown);
}

/* ---- Machines -------------------------------------------------------------------------------- */

static void make_line(uint8_t out[static PL_LINE_BYTES], unsigned position, const uint8_t *machine)
{
    out[0] = (uint8_t)position;
    memcpy(out + 1, machine, PL_LINE_BYTES - 1);
}

pl_err pl_cards_add_line(struct cards *c, unsigned position, const uint8_t *machine)
{
    uint8_t line[PL_LINE_BYTES];
    struct pl_wr lines = pl_wr_fixed(c->lines, sizeof(c->lines));
    lines.n = c->lines_n;
    make_line(line, position, machine);
    pl_lines_add(&lines, line);
    PL_REQUIRE(!lines.bad, SHARE_CARDS);
    c->lines_n = lines.n;
    return PL_OK;
}

pl_err pl_cards_add_target(struct cards *c, struct pl_turn *t, unsigned position)
{
    uint8_t line[PL_LINE_BYTES];
    make_line(line, position, t->transfer.machine);
    if (pl_lines_cross(pl_span(c->lines, c->lines_n), line))
        return pl_rebuild_refuse(t, PL_FAIL(PLATFORM_TWICE), t->act.params.to_vault,
                                 "is on a machine that has had another share of this secret; a "
                                 "reader can reshare it");
    return pl_cards_add_line(c, position, t->transfer.machine);
}

pl_err pl_cards_check_hand_over(struct pl_turn *t)
{
    struct cards c;
    if (!pl_record_cards(t->record).n)
        return PL_OK;
    PL_TRY(pl_cards_read(&c, pl_record_cards(t->record)));
    return pl_cards_add_target(&c, t, c.own);
}

pl_err pl_cards_hand_over(struct pl_wr *out, const struct pl_turn *t, const struct record *r)
{
    struct cards c;
    if (!pl_record_cards(r).n)
        return PL_OK;
    PL_TRY(pl_cards_read(&c, pl_record_cards(r)));
    PL_TRY(pl_cards_add_line(&c, c.own, t->transfer.machine));
    return pl_cards_put(out, &c);
}

/* The other holders do not hear of a hand-over to a vault that is not the source's successor. */
pl_err pl_check_siblings(const struct pl_vault *v, const struct pl_turn *t)
{
    for (size_t at = 0; at < t->transfer.siblings.n; at += PL_SHA256_BYTES) {
        const struct record *r = pl_oldest_share(v, t->transfer.siblings.p + at);
        PL_REQUIRE(!r || !r->birth.received_share, PLATFORM_TWICE);
    }
    return PL_OK;
}
