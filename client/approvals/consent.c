#include "client/approvals/consent.h"
#include "client/text.h"
#include "policy/change.h"
#include "policy/data_owner.h"
#include "policy/extraction.h"
#include "policy/rights.h"
#include "policy/team/builds.h"

#include <string.h>

enum { DIGEST_SHOWN = 4 }; /* bytes */

#define SAY(w, ...) pl_wr_all(w, (const char *const[]){__VA_ARGS__, NULL})

/* What goes before the item of a set that is its lowest remaining bit. */
static const char *separator(uint32_t all, uint32_t left, const char *last)
{
    return left == all ? "" : left & (left - 1) ? ", " : last;
}

/* ---- The decision ---------------------------------------------------------------------------- */

static bool are_several(uint32_t set) { return (set & (set - 1)) != 0; }

static bool has_namesake(const struct pl_policy *p, size_t i, const struct pl_policy *other)
{
    for (size_t k = 0; k < pl_policy_profiles(other); k++)
        if (strcmp(pl_policy_profile_name(p, i), pl_policy_profile_name(other, k)) == 0)
            return !(pl_policy_profiles_with(other, pl_policy_profile_sha256(p, i)) >> k & 1);
    return false;
}

/* A name that `other` gives to a different build is followed by the start of the digest. */
static void say_builds(struct pl_wr *w, const struct pl_policy *p, uint32_t builds,
                       const struct pl_policy *other)
{
    for (uint32_t left = builds; left; left &= left - 1) {
        const size_t i = (size_t)__builtin_ctz(left);
        char digest[2 * DIGEST_SHOWN + 1];
        pl_hex(digest, pl_span(pl_policy_profile_sha256(p, i), DIGEST_SHOWN));
        SAY(w, separator(builds, left, " and "), pl_policy_profile_name(p, i));
        if (has_namesake(p, i, other))
            SAY(w, " (", digest, ")");
    }
}

static uint32_t all_builds(const struct pl_policy *p)
{
    return (uint32_t)((UINT64_C(1) << pl_policy_profiles(p)) - 1);
}

/* Builds are compared by their profiles, since a new one may have the name of an old one. */
static uint32_t builds_not_in(const struct pl_policy *p, const struct pl_policy *other)
{
    uint32_t builds = all_builds(p);
    for (size_t i = 0; i < pl_policy_profiles(p); i++)
        if (pl_policy_profiles_with(other, pl_policy_profile_sha256(p, i)))
            builds &= ~(UINT32_C(1) << i);
    return builds;
}

static const char *purpose(const struct pl_policy *p)
{
    const uint64_t reading = PL_OP_BIT(PL_OP_UNWRAP) | PL_OP_BIT(PL_OP_AGREE);
    uint64_t allowed = 0;
    for (size_t i = 0; i < pl_policy_rules(p); i++) {
        const struct pl_rule_info rule = pl_policy_rule(p, i);
        allowed |= rule.deny ? 0 : rule.ops;
    }
    if (allowed & PL_OP_BIT(PL_OP_SIGN))
        return allowed & reading ? "read your data and sign in your name" : "sign in your name";
    return allowed & reading ? "read your data" : "use your key";
}

static bool is_signed(const struct pl_policy *p)
{
    return pl_policy_data_owner(p)->serial && !pl_span_is(pl_data_owner_proof(p), "{}");
}

pl_err pl_consent_say_access(struct pl_wr *out, const struct pl_policy *p)
{
    const struct pl_data_owner *terms = pl_policy_data_owner(p);
    const uint32_t builds = all_builds(p);
    if (terms->state == PL_STATE_FROZEN || terms->state == PL_STATE_DELETED) {
        SAY(out, " The key is ", pl_state_word(terms->state), ", so the application ", terms->app,
            " cannot ", purpose(p), ".");
        return pl_wr_end(out);
    }
    SAY(out, " The application ", terms->app, is_signed(p) ? " may " : " asks to ", purpose(p),
        are_several(builds) ? ", with its builds " : ", with its build ");
    say_builds(out, p, builds, p);
    SAY(out, ".");
    return pl_wr_end(out);
}

struct other_changes {
    bool adds_vaults, drops_vaults, rules;
};

/* An application's principal only gives a name to its builds. */
static bool names_builds(const struct pl_difference *d)
{
    const struct pl_span principal = d->is.n ? d->is : d->was;
    return d->guard == PL_GUARD_APPS && (pl_span_is(pl_json_member(principal, "kind"), "\"tee\"") ||
                                         strcmp(strrchr(d->pointer, '/'), "/profiles") == 0);
}

static void sort_change(void *arg, const struct pl_difference *d)
{
    struct other_changes *c = arg;
    if (d->guard == PL_GUARD_VAULT_PROFILES)
        *(d->is.n ? &c->adds_vaults : &c->drops_vaults) = true;
    else
        c->rules |= d->guard != PL_GUARD_PROFILES && !names_builds(d);
}

static void say_request(struct pl_wr *w, const struct pl_policy *was, const struct pl_policy *is)
{
    const uint32_t added = builds_not_in(is, was), dropped = builds_not_in(was, is);
    if (added) {
        SAY(w, " The application ", pl_policy_data_owner(is)->app, " asks to ", purpose(is),
            are_several(added) ? " with the new builds " : " with a new build, ");
        say_builds(w, is, added, was);
        SAY(w, ".");
    }
    if (!dropped)
        return;
    SAY(w, " If you agree, the present ", are_several(dropped) ? "builds " : "build ");
    say_builds(w, was, dropped, is);
    SAY(w, are_several(dropped) ? " lose their access." : " loses its access.");
}

static void say_vaults(struct pl_wr *w, const struct pl_policy *was, const struct other_changes *c)
{
    if (c->adds_vaults)
        SAY(w,
            " The provider asks to keep your key in a new build of its vaults, which could read "
            "it. If you decline, your key stays only in the present vaults, and you LOSE it ",
            pl_policy_data_owner(was)->sealed ? "and your data when the provider replaces them."
                                              : "when the provider replaces or updates them.");
    else if (c->drops_vaults)
        SAY(w, " The provider asks to stop using a build of its vaults for your key. If you "
               "decline, that build can still get your key.");
}

pl_err pl_consent_say_change(struct pl_wr *out, const struct pl_policy *was,
                             const struct pl_policy *is)
{
    struct other_changes c = {0};
    const size_t start = out->n;
    if (!pl_policy_change(was, is, sort_change, &c).changes)
        return PL_OK;
    say_request(out, was, is);
    if (c.rules || (out->n == start && !c.adds_vaults && !c.drops_vaults))
        SAY(out, " The provider asks to change the rules of your key; read the details first.");
    if (out->n > start) {
        SAY(out, " If you decline, ");
        say_builds(out, was, all_builds(was), is);
        SAY(out, are_several(all_builds(was)) ? " keep their access." : " keeps its access.");
    }
    say_vaults(out, was, &c);
    return pl_wr_end(out);
}

bool pl_consent_has_two_questions(const struct pl_policy *was, const struct pl_policy *is)
{
    struct other_changes c = {0};
    (void)pl_policy_change(was, is, sort_change, &c);
    return (c.adds_vaults || c.drops_vaults) &&
           (c.rules || builds_not_in(is, was) || builds_not_in(was, is));
}

/* ---- Who else -------------------------------------------------------------------------------- */

/* The last party has every act that no other has. */
static const struct {
    const char *acts[2], *who;
} parties[] = {
    {{"update_vault", "add_root"}, "a quorum of the provider's administrators"},
    {{"open_vault", ""}, "a quorum of the provider's custodians"},
    {{"sign_build", ""}, "whoever signs the software"},
    {{"forge_evidence", ""}, "whoever certifies the machines"},
    {{"", ""}, "whoever runs the machines"},
};
enum { PARTIES = sizeof(parties) / sizeof(*parties) };

static void note_party(void *set, const struct pl_extraction *way)
{
    size_t i = 0;
    while (i + 1 < PARTIES && strcmp(way->act, parties[i].acts[0]) != 0 &&
           strcmp(way->act, parties[i].acts[1]) != 0)
        i++;
    *(uint32_t *)set |= UINT32_C(1) << i;
}

pl_err pl_consent_say_readers(struct pl_wr *out, const struct pl_policy *p)
{
    uint32_t others = 0;
    PL_TRY(pl_data_owner_exposures(p, note_party, &others));
    SAY(out, others ? "Without asking you, "
                    : "Only these builds can read your data, and the provider cannot add one "
                      "without you");
    for (uint32_t left = others; left; left &= left - 1)
        SAY(out, separator(others, left, " or "), parties[__builtin_ctz(left)].who);
    SAY(out, others ? " could also read your data." : ".");
    if (pl_data_owner_is_simulated(p))
        SAY(out, " The hardware is simulated, so this is a trial that protects nothing.");
    return pl_wr_end(out);
}
