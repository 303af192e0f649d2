/* What a roster changes, in words. Each member of `roster` in api.def that has an effect must show
 * here, because administrators sign what they read here. */
#include "client/lifecycle/roster_request.h"
#include "client/vault_list/team.h"
#include "policy/annex.h"
#include "policy/backup.h"
#include "policy/change.h"
#include "policy/config.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

struct page {
    struct pl_wr *w;
    struct pl_crypto *c;
    const struct pl_roster *was, *is;
};

struct hex {
    char text[65];
};

static struct hex hex(const uint8_t bytes[static 32])
{
    struct hex h;
    pl_hex(h.text, pl_span(bytes, 32));
    return h;
}

static struct hex digest_of(const struct page *p, struct pl_span bytes)
{
    uint8_t digest[32] = {0};
    p->w->bad |= pl_sha256_one(p->c, digest, bytes) != PL_OK;
    return hex(digest);
}

/* No text of a roster can begin a line of its own or steer a terminal. */
static void put_text(const struct page *p, struct pl_span text)
{
    for (size_t i = 0; i < text.n; i++)
        pl_wr_u8(p->w, text.p[i] >= ' ' && text.p[i] <= '~' ? text.p[i] : '?');
}

/* Starts a line. */
__attribute__((format(printf, 2, 3))) static void say(const struct page *p, const char *format, ...)
{
    char line[1024];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(line, sizeof(line), format, args);
    va_end(args);
    pl_wr_str(p->w, p->w->n ? "\n" : "");
    put_text(p, pl_span_str(line));
}

/* ---- People ---------------------------------------------------------------------------------- */

static const char *role_text(enum pl_api_role role)
{
    return role == PL_API_ROLE_ADMIN     ? "an ADMINISTRATOR"
           : role == PL_API_ROLE_CREATOR ? "a creator of keys"
                                         : "a user";
}

static const struct pl_api_team_member *member_in(const struct pl_roster *r, const char *name)
{
    const struct pl_roster_member *who = pl_roster_named(r, pl_span_str(name));
    return who ? &r->m.members.v[who - r->member] : NULL;
}

static void tell_member(const struct page *p, const struct pl_api_team_member *is)
{
    const struct pl_api_team_member *was = member_in(p->was, is->name);
    if (!was)
        say(p, "Add %s as %s, with any rights that a policy gives that name.", is->name,
            role_text(is->role));
    else if (was->role != is->role)
        say(p, "Make %s %s instead of %s.", is->name, role_text(is->role), role_text(was->role));
    if (was && was->has_key && !pl_span_eq(was->key, is->key))
        say(p, "Withdraw %s's key %s.", is->name, digest_of(p, was->key).text);
    if (is->has_key && (!was || !pl_span_eq(was->key, is->key)))
        say(p, "Accept the key %s as %s.", digest_of(p, is->key).text, is->name);
}

static void tell_passkeys(const struct page *p, const struct pl_roster *of,
                          const struct pl_roster *other, const char *verb)
{
    for (size_t i = 0; i < of->m.passkeys.n; i++) {
        const struct pl_api_team_passkey *k = &of->m.passkeys.v[i];
        if (pl_roster_has_passkey(other, k))
            continue;
        say(p, "%s %s's passkey %.16s for %s, at", verb, k->member,
            digest_of(p, k->public_key).text, k->rp_id);
        for (size_t n = 0; n < k->origins.n; n++) {
            pl_wr_u8(p->w, ' ');
            put_text(p, k->origins.v[n]);
        }
        pl_wr_u8(p->w, '.');
    }
}

static void tell_groups(const struct page *p, const struct pl_roster *of,
                        const struct pl_roster *other, bool adds)
{
    for (size_t g = 0; g < of->m.groups.n; g++) {
        const struct pl_api_team_group *group = &of->m.groups.v[g];
        const struct pl_span name = pl_span_str(group->name);
        if (!pl_roster_has_group(other, name))
            say(p, "%s the group %s.", adds ? "Add" : "Remove", group->name);
        for (size_t i = 0; i < group->members.n; i++) {
            const struct pl_span who = group->members.v[i];
            if (!pl_roster_in_group(other, pl_roster_named(other, who), name))
                say(p, "%s %.*s %s the group %s.", adds ? "Add" : "Remove", (int)who.n,
                    (const char *)who.p, adds ? "to" : "from", group->name);
        }
    }
}

static void tell_people(const struct page *p)
{
    for (size_t i = 0; i < p->was->m.members.n; i++)
        if (!member_in(p->is, p->was->member[i].name))
            say(p, "Remove %s, %s.", p->was->member[i].name, role_text(p->was->member[i].role));
    for (size_t i = 0; i < p->is->m.members.n; i++)
        tell_member(p, &p->is->m.members.v[i]);
    tell_passkeys(p, p->was, p->is, "Withdraw");
    tell_passkeys(p, p->is, p->was, "Accept");
    tell_groups(p, p->was, p->is, false);
    tell_groups(p, p->is, p->was, true);
    if (p->was->m.quorum != p->is->m.quorum)
        say(p, "Change the QUORUM of administrators from %u to %u.", (unsigned)p->was->m.quorum,
            (unsigned)p->is->m.quorum);
}

/* ---- Custodians ------------------------------------------------------------------------------ */

static bool same_custodian(const struct pl_api_team_custodian *a,
                           const struct pl_api_team_custodian *b)
{
    return strcmp(a->name, b->name) == 0 && memcmp(a->key, b->key, sizeof(a->key)) == 0 &&
           memcmp(a->signing_key, b->signing_key, sizeof(a->signing_key)) == 0 &&
           pl_span_eq(a->hybrid_key, b->hybrid_key) && pl_span_eq(a->sealed, b->sealed) &&
           pl_span_eq(a->signature, b->signature);
}

static void tell_custodian(const struct page *p, const struct pl_api_team_custodian *is)
{
    const struct pl_api_team_custodian *was = pl_roster_custodian(&p->was->m, is->fingerprint);
    if (was && same_custodian(was, is))
        return;
    say(p,
        was ? "Give the CUSTODIAN %s (%s) the new recovery key %.16s."
            : "Add %s (%s) as a CUSTODIAN, with the recovery key %.16s.",
        is->name, is->fingerprint, hex(is->key).text);
    say(p, is->has_signature
               ? "    It is marked as generated and signed by that custodian. Ask them before you "
                 "sign; their next drill verifies it."
               : "    It was generated at the requester's desk, so the requester could have kept "
                 "it and act as this custodian.");
}

static void tell_custodians(const struct page *p)
{
    const struct pl_api_roster *was = &p->was->m, *is = &p->is->m;
    for (size_t i = 0; i < was->custodians.n; i++)
        if (!pl_roster_custodian(is, was->custodians.v[i].fingerprint))
            say(p, "Remove the custodian %s (%s), who keeps their part of earlier backups.",
                was->custodians.v[i].name, was->custodians.v[i].fingerprint);
    for (size_t i = 0; i < is->custodians.n; i++)
        tell_custodian(p, &is->custodians.v[i]);
    if (is->custodians.n &&
        (was->custodian_quorum != is->custodian_quorum || was->custodians.n != is->custodians.n))
        say(p,
            "Let any %u of the %zu custodians together open the vaults and read the team's keys.",
            (unsigned)is->custodian_quorum, is->custodians.n);
}

/* ---- Vaults ---------------------------------------------------------------------------------- */

static void tell_vaults(const struct page *p)
{
    for (size_t i = 0; i < p->was->m.vaults.n; i++) {
        const struct pl_api_team_vault *v = &p->was->m.vaults.v[i];
        if (!pl_roster_vault(p->is, v->vault_id))
            say(p, "Remove the vault %.16s at %s.", hex(v->vault_id).text, v->endpoint);
    }
    for (size_t i = 0; i < p->is->m.vaults.n; i++) {
        const struct pl_api_team_vault *v = &p->is->m.vaults.v[i];
        const struct pl_api_team_vault *was = pl_roster_vault(p->was, v->vault_id);
        if (!was)
            say(p, "Add the vault %s at %s.", hex(v->vault_id).text, v->endpoint);
        else if (strcmp(was->endpoint, v->endpoint) != 0)
            say(p, "Move the vault %.16s to %s.", hex(v->vault_id).text, v->endpoint);
    }
}

static void tell_lost(const struct page *p)
{
    for (size_t i = 0; i < p->is->m.lost.n; i++)
        if (!pl_roster_has_lost(p->was, p->is->m.lost.v[i].p))
            say(p, "Declare the vault %.16s LOST, with any change that only it knows of.",
                hex(p->is->m.lost.v[i].p).text);
}

static void tell_successors(const struct page *p, const struct pl_roster *of,
                            const struct pl_roster *other, const char *verb)
{
    for (size_t i = 0; i < of->m.successors.n; i++) {
        const struct pl_api_succession *s = &of->m.successors.v[i];
        if (!pl_roster_succeeds(other, s->from, s->to))
            say(p, "%s the vault %.16s take the place of %.16s.", verb, hex(s->to).text,
                hex(s->from).text);
    }
}

/* A vault acts only on the date of the backup that it has restored, so a false one has no effect.
 */
static void tell_restored(const struct page *p)
{
    char date[PL_TIME_LEN + 1];
    bool any = false;
    for (size_t i = 0; i < p->is->m.restored.n; i++) {
        const struct pl_api_team_restore *is = &p->is->m.restored.v[i];
        const struct pl_api_team_restore *was = pl_roster_restored(p->was, is->vault_id);
        if (was && was->date == is->date && was->log_size == is->log_size)
            continue;
        pl_time_format(date, is->date);
        say(p, "UNFREEZE the team's keys that the vault %.16s has restored from a backup of %s.",
            hex(is->vault_id).text, date);
        any = true;
    }
    if (any)
        say(p, "    This undoes each later freeze, deletion and change of policy that the "
               "requester has not found.");
}

/* Whether two profiles are the same, apart from `skipped`. Both are canonical. */
static bool same_but(struct pl_span a, struct pl_span b, const char *skipped)
{
    const struct pl_span x = pl_json_member(a, skipped), y = pl_json_member(b, skipped);
    if (!x.n || !y.n)
        return pl_span_eq(a, b);
    const size_t at_a = (size_t)(x.p - a.p), at_b = (size_t)(y.p - b.p);
    return pl_span_eq(pl_span(a.p, at_a), pl_span(b.p, at_b)) &&
           pl_span_eq(pl_span_sub(a, at_a + x.n, a.n - at_a - x.n),
                      pl_span_sub(b, at_b + y.n, b.n - at_b - y.n));
}

static bool has_build(const struct pl_roster *r, struct pl_span profile, const char *skipped)
{
    for (size_t i = 0; i < r->m.vault_profiles.n; i++)
        if (same_but(r->m.vault_profiles.v[i], profile, skipped))
            return true;
    return false;
}

/* A profile of `r` that has the same kinds of measurement, and differs at most in their values. */
static struct pl_span twin_in(const struct pl_roster *r, struct pl_span profile)
{
    for (size_t i = 0; i < r->m.vault_profiles.n; i++) {
        const struct pl_span other = r->m.vault_profiles.v[i];
        const struct pl_span a = pl_json_member(profile, "measurements");
        const struct pl_span b = pl_json_member(other, "measurements");
        bool same = a.n && same_but(other, profile, "measurements");
        for (unsigned claim = 1; same && claim < PL_CLAIM_COUNT; claim++)
            same = !pl_json_member(a, pl_claim_text(claim)).n ==
                   !pl_json_member(b, pl_claim_text(claim)).n;
        if (same)
            return other;
    }
    return (struct pl_span){0};
}

static void tell_values(const struct page *p, const char *words, struct pl_span of,
                        struct pl_span other)
{
    for (unsigned claim = 1; claim < PL_CLAIM_COUNT; claim++) {
        const char *name = pl_claim_text(claim);
        const struct pl_span there = pl_json_member(pl_json_member(other, "measurements"), name);
        struct pl_span value;
        struct pl_json j;
        pl_json_init(&j, pl_json_member(pl_json_member(of, "measurements"), name));
        for (pl_json_array(&j); there.n && pl_json_item(&j) && pl_json_raw(&j, &value);)
            if (!memmem(there.p, there.n, value.p, value.n))
                say(p, "%s%s %.*s", words, name, (int)value.n, (const char *)value.p);
    }
}

static void tell_builds(const struct page *p)
{
    static const char withdraw[] = "Withdraw the build ",
                      accept[] =
                          "Accept a BUILD, which can then receive and read the team's keys: ";
    for (size_t i = 0; i < p->was->m.vault_profiles.n; i++) {
        const struct pl_span profile = p->was->m.vault_profiles.v[i],
                             twin = twin_in(p->is, profile);
        if (has_build(p->is, profile, "config_root"))
            continue;
        tell_values(p, withdraw, profile, twin);
        if (!twin.n) {
            say(p, "%s", withdraw);
            put_text(p, profile);
        }
    }
    for (size_t i = 0; i < p->is->m.vault_profiles.n; i++) {
        const struct pl_span profile = p->is->m.vault_profiles.v[i],
                             twin = twin_in(p->was, profile);
        const bool known = has_build(p->was, profile, "config_root");
        if (has_build(p->was, profile, ""))
            continue;
        tell_values(p, accept, profile, twin);
        if (twin.n)
            continue;
        say(p, "%s", known ? "Accept a present build under the configurations " : accept);
        put_text(p, known ? pl_json_member(profile, "config_root") : profile);
    }
}

/* ---- Documents ------------------------------------------------------------------------------- */

static struct pl_span find_config(const struct page *p, struct pl_spans given,
                                  const struct pl_roster *of)
{
    uint8_t root[32];
    for (size_t i = 0; of->m.has_config && i < given.n; i++)
        if (pl_config_root(p->c, root, given.v[i]) == PL_OK && memcmp(root, of->m.config, 32) == 0)
            return given.v[i];
    return (struct pl_span){0};
}

/* The members of `of` that `other` lacks, or with `values` has otherwise. */
static void tell_members(const struct page *p, struct pl_span of, struct pl_span other, bool values)
{
    char name[PL_JSON_KEY_BYTES + 1];
    struct pl_span key, value;
    struct pl_json j;
    pl_json_init(&j, of);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        (void)snprintf(name, sizeof(name), "%.*s", (int)key.n, (const char *)key.p);
        pl_json_raw(&j, &value); /* which overwrites `key` */
        const struct pl_span there = pl_json_member(other, name);
        if (strcmp(name, "serial") == 0 || strcmp(name, "replaces") == 0 ||
            (values ? pl_span_eq(value, there) : there.n > 0))
            continue;
        say(p, "    %s: %s", name, values ? "" : "removed");
        put_text(p, values ? value : (struct pl_span){0});
    }
}

static pl_err tell_config(const struct page *p, struct pl_spans given)
{
    if (p->was->m.has_config == p->is->m.has_config &&
        memcmp(p->was->m.config, p->is->m.config, 32) == 0)
        return PL_OK;
    const struct pl_span was = find_config(p, given, p->was), is = find_config(p, given, p->is);
    PL_REQUIRE(is.n, APPROVAL_FILE);
    say(p, "Give the vaults the configuration %s, %s:", hex(p->is->m.config).text,
        was.n ? "which differs in" : "with");
    tell_members(p, is, was, true);
    tell_members(p, was, is, false);
    const struct pl_span survivors = pl_json_member(is, "survivors");
    if (survivors.n > strlen("[]") && !pl_span_eq(survivors, pl_json_member(was, "survivors")))
        say(p, "Let those survivors go on WITHOUT THEIR WITNESSES, from the listed checkpoints. If "
               "they run from older copies, freezes and deletions since then are undone.");
    return PL_OK;
}

static bool has_policy(const struct pl_roster *r, const struct pl_api_team_policy *one)
{
    for (size_t i = 0; i < r->m.policies.n; i++)
        if (memcmp(r->m.policies.v[i].sha256, one->sha256, sizeof(one->sha256)) == 0 &&
            strcmp(r->m.policies.v[i].name, one->name) == 0)
            return true;
    return false;
}

static void free_policy(struct pl_policy **p) { pl_policy_free(*p); }

static pl_err tell_policy(const struct page *p, const struct pl_api_team_policy *one,
                          struct pl_spans given)
{
    struct pl_policy *policy PL_CLEANUP(free_policy) = NULL;
    uint8_t digest[32];
    if (strcmp(one->name, PL_ANNEX_POLICY) == 0) {
        say(p, "Give the roster the annex ");
        put_text(p, p->is->annex);
        return PL_OK;
    }
    for (size_t i = 0; i < given.n; i++) {
        PL_TRY(pl_policy_common(p->c, digest, given.v[i]));
        if (memcmp(digest, one->sha256, sizeof(digest)) != 0)
            continue;
        PL_TRY(pl_policy_load(&policy, p->c, given.v[i], NULL));
        say(p, "Let the apps and clients of the policy %s create keys under it:", one->name);
        pl_wr_u8(p->w, '\n');
        PL_TRY(pl_policy_render(p->w, policy));
        p->w->n--;
        return PL_OK;
    }
    return PL_FAIL(APPROVAL_FILE);
}

static pl_err tell_policies(const struct page *p, struct pl_spans given)
{
    for (size_t i = 0; i < p->was->m.policies.n; i++)
        if (!has_policy(p->is, &p->was->m.policies.v[i]))
            say(p, "Withdraw the approval of the policy %s.", p->was->m.policies.v[i].name);
    for (size_t i = 0; i < p->is->m.policies.n; i++)
        if (!has_policy(p->was, &p->is->m.policies.v[i]))
            PL_TRY(tell_policy(p, &p->is->m.policies.v[i], given));
    return PL_OK;
}

static void tell_settings(const struct page *p)
{
    const struct pl_api_roster *was = &p->was->m, *is = &p->is->m;
    if (strcmp(was->name, is->name) != 0)
        say(p, "Rename the team to %s.", is->name);
    if (was->replicas != is->replicas)
        say(p, "Give new keys %u replicas instead of %u.", (unsigned)is->replicas,
            (unsigned)was->replicas);
    if (is->has_threshold && was->threshold != is->threshold)
        say(p, "Make new ed25519 and aes256_gcm keys threshold keys that %u vaults can use.",
            (unsigned)is->threshold);
    if (was->has_threshold && !is->has_threshold)
        say(p, "Keep new ed25519 and aes256_gcm keys WHOLE in each of their vaults.");
    if (was->has_adopted && !pl_span_eq(was->adopted, is->adopted))
        say(p, "Stop accepting the descriptors of the owner %s.", digest_of(p, was->adopted).text);
    if (is->has_adopted && !pl_span_eq(was->adopted, is->adopted))
        say(p, "Accept the descriptors of the owner %s.", digest_of(p, is->adopted).text);
    for (size_t i = 0; i < is->previous.n; i++)
        if (!pl_span_eq(is->previous.v[i], PL_ARR(p->was->sha256)))
            say(p, "Discard the rival roster %s, and whatever it changed.",
                hex(is->previous.v[i].p).text);
}

pl_err pl_roster_difference(struct pl_wr *out, struct pl_crypto *c,
                            const struct pl_roster_request *r)
{
    const struct page p = {out, c, r->current, r->next};
    say(&p, "Replace roster %llu of the team %s (%.16s):", (unsigned long long)p.was->m.serial,
        p.was->m.name, hex(p.was->team).text);
    tell_people(&p);
    tell_custodians(&p);
    tell_vaults(&p);
    tell_lost(&p);
    tell_successors(&p, p.was, p.is, "No longer let");
    tell_successors(&p, p.is, p.was, "Let");
    tell_restored(&p);
    tell_builds(&p);
    PL_TRY(tell_config(&p, r->m.configs));
    PL_TRY(tell_policies(&p, r->m.policies));
    tell_settings(&p);
    return pl_wr_end(out);
}
