#include "policy/extraction.h"
#include "policy/internal.h"
#include "policy/rights.h"
#include "policy/say.h"
#include "policy/transfer.h"
#include "policy/backup/unlock.h"

#include <string.h>

/* ---- What can be done ------------------------------------------------------------------------ */

static bool is_always_denied(const struct pl_policy *p, enum pl_op op)
{
    return (pl_policy_never(p) & PL_OP_BIT(op)) != 0;
}

static bool allows_export(const struct pl_policy *p, const struct rule *r)
{
    return !r->deny && (r->ops & PL_OP_BIT(PL_OP_EXPORT)) && !is_always_denied(p, PL_OP_EXPORT);
}

uint64_t pl_policy_exporters(const struct pl_policy *p)
{
    uint64_t who = 0;
    for (const struct rule *r = p->rule; r < p->rule + p->rules; r++)
        who |= allows_export(p, r) ? r->to : 0;
    return who;
}

static bool can_update(const struct pl_policy *p, enum pl_guard field)
{
    return pl_policy_guard_is_open(p, field) && !is_always_denied(p, PL_OP_UPDATE_POLICY);
}

/* A promotion changes the two lists of profiles without update_policy. */
static bool can_change(const struct pl_policy *p, enum pl_guard field)
{
    const bool promotes = (field == PL_GUARD_PROFILES || field == PL_GUARD_VAULT_PROFILES) &&
                          p->staging && !is_always_denied(p, PL_OP_STAGE) &&
                          !is_always_denied(p, PL_OP_PROMOTE);
    return can_update(p, field) || (promotes && pl_policy_guard_is_open(p, field));
}

/* A field whose change could make somebody a principal, or NONE. All fields have the same guard. */
static enum pl_guard admitting_field(const struct pl_policy *p)
{
    for (enum pl_guard g = PL_GUARD_OWNER; g <= PL_GUARD_CLIENTS; g++)
        if (can_change(p, g))
            return g;
    return can_change(p, PL_GUARD_PROFILES) ? PL_GUARD_PROFILES : PL_GUARD_NONE;
}

static bool allows_transfer(const struct pl_policy *p)
{
    return !is_always_denied(p, PL_OP_HAND_OVER) ||
           (p->life.replicas > 1 && !is_always_denied(p, PL_OP_REPLICATE));
}

/* Apart from changes of `mutability`. An entry may name a group that has no member yet. */
static bool could_transfer(const struct pl_policy *p)
{
    const struct pl_span by = pl_json_member(pl_policy_transfer_entry(pl_policy_text(p)), "by");
    const bool somebody = pl_policy_guard_is_open(p, PL_GUARD_TRANSFER) ||
                          (by.n && !pl_span_is(by, "[]") && admitting_field(p));
    return somebody &&
           (allows_transfer(p) || can_change(p, PL_GUARD_OPERATIONS) ||
            (can_change(p, PL_GUARD_LIFECYCLE) && !is_always_denied(p, PL_OP_REPLICATE)));
}

enum pl_mobility pl_policy_mobility(const struct pl_policy *p)
{
    if (p->vault_profiles && pl_policy_guard_is_open(p, PL_GUARD_TRANSFER) && allows_transfer(p))
        return PL_MOVES_NOW;
    const bool has_target = p->vault_profiles || can_change(p, PL_GUARD_VAULT_PROFILES);
    return (has_target && could_transfer(p)) || can_change(p, PL_GUARD_MUTABILITY)
               ? PL_MOVES_AFTER_CHANGE
               : PL_MOVES_NEVER;
}

/* ---- In words -------------------------------------------------------------------------------- */

struct search {
    const struct pl_policy *p;
    const struct pl_roster *roster;
    pl_extraction_fn *tell;
    void *arg;
    struct pl_wr who, how;
    pl_err error;
};

static void search_free(struct search *s)
{
    pl_wr_free(&s->who);
    pl_wr_free(&s->how);
}

static void tell_way(struct search *s, const char *act)
{
    if (s->error == PL_OK)
        s->error = pl_wr_end(&s->who);
    if (s->error == PL_OK)
        s->error = pl_wr_end(&s->how);
    if (s->error == PL_OK)
        s->tell(s->arg, &(struct pl_extraction){act, pl_wr_span(&s->who), pl_wr_span(&s->how)});
    s->who.n = s->how.n = 0;
}

static void find_exports(struct search *s)
{
    const struct pl_policy *p = s->p;
    enum pl_guard widened =
        can_change(p, PL_GUARD_OPERATIONS) ? PL_GUARD_OPERATIONS : PL_GUARD_NONE;
    for (const struct rule *r = p->rule; r < p->rule + p->rules; r++) {
        if (!allows_export(p, r))
            continue;
        widened = widened ? widened : admitting_field(p);
        if (!r->to)
            continue;
        pl_describe_who(&s->who, p, r->to, s->roster);
        pl_say(&s->how, "exporting it under the rule `%s`%s", r->id,
               r->when < r->end ? ", if " : "");
        if (r->when < r->end)
            pl_render_condition(&s->how, p, r->when, false);
        tell_way(s, "export");
    }
    if (!widened)
        return;
    pl_describe_guard(&s->who, p, widened, s->roster);
    pl_say(&s->how, "changing `%s` to let somebody export it", pl_guards[widened].word);
    tell_way(s, "allow_export");
}

static bool movers_govern(const struct pl_policy *p, enum pl_guard field)
{
    const struct guard a = pl_guard_of(p, field), b = pl_guard_of(p, PL_GUARD_TRANSFER);
    return a.by == b.by && pl_same_quorum(&a.approvals, &b.approvals);
}

static void say_movers(struct search *s)
{
    if (!pl_policy_guard_is_open(s->p, PL_GUARD_TRANSFER)) {
        pl_wr_str(&s->how, ", if a new principal moves the key there");
        return;
    }
    pl_wr_str(&s->how, ", if the key is moved there by ");
    pl_describe_guard(&s->how, s->p, PL_GUARD_TRANSFER, s->roster);
}

/* Nitro's PCR8 identifies the certificate that signed an image. */
static bool trusts_signer(const struct pl_profile *f)
{
    return f->signers ||
           (pl_span_is(pl_span_str(f->tee), "nitro") && !pl_profile_lists(f, PL_CLAIM_PCR0) &&
            !(pl_profile_lists(f, PL_CLAIM_PCR1) && pl_profile_lists(f, PL_CLAIM_PCR2)));
}

/* A profile that does not pin one program admits builds that nobody has seen yet. */
static void find_open_profile(struct search *s, const struct profile *one)
{
    struct pl_profile f;
    pl_profile_unpack(&f, s->p->packed + one->packed_at);
    if (trusts_signer(&f)) {
        pl_say(&s->who, "whoever has the signing key that vault profile %s names", one->name);
        pl_wr_str(&s->how, "signing a build");
        say_movers(s);
        tell_way(s, "sign_build");
    }
    if (f.debug) {
        pl_say(&s->who, "the host of a vault that matches vault profile %s", one->name);
        pl_wr_str(&s->how, "running it in debug mode");
        say_movers(s);
        tell_way(s, "debug_build");
    }
}

static const struct pl_roster *roster_of(const struct search *s, const uint8_t *team)
{
    return s->roster && memcmp(s->roster->team, team, 32) == 0 ? s->roster : NULL;
}

static void say_administrators(struct search *s, const struct pl_roster *roster)
{
    if (roster)
        pl_say(&s->who, "%u of the team's administrators", (unsigned)roster->m.quorum);
    else
        pl_wr_str(&s->who, "a quorum of the team's administrators");
}

/* These need no operation on the key, so no rule or guard of its policy applies. */
static void find_unlocks(struct search *s)
{
    const struct pl_policy *p = s->p;
    const uint8_t *team = p->life.has_unlock ? p->life.unlock : NULL;
    for (const struct profile *one = p->vault_profile; one < p->vault_profile + p->vault_profiles;
         one++)
        if (one->of_team && pl_policy_accepts_unlock(p, p->packed + one->packed_at))
            team = p->packed + one->packed_at;
    if (!team || pl_span_zero(pl_span(team, 32))) /* no team has the id of a placeholder */
        return;
    const struct pl_roster *roster = roster_of(s, team);
    say_administrators(s, roster);
    pl_wr_str(&s->how,
              "accepting a build, if the host of an unlockable vault with the key boots it");
    tell_way(s, "update_vault");
    if (roster && roster->m.custodians.n == 0)
        return;
    if (roster)
        pl_say(&s->who, "%u of the team's custodians", (unsigned)roster->m.custodian_quorum);
    else
        pl_wr_str(&s->who, "a quorum of the team's custodians");
    pl_say(&s->how, "opening the disk%s of such a vault",
           p->life.recoverable ? " or a backup" : "");
    tell_way(s, "open_vault");
}

static void find_team_builds(struct search *s, const struct profile *one)
{
    say_administrators(s, roster_of(s, s->p->packed + one->packed_at));
    pl_wr_str(&s->how, "accepting a build");
    say_movers(s);
    tell_way(s, "accept_build");
}

static void find_builds(struct search *s)
{
    const struct pl_policy *p = s->p;
    for (const struct profile *one = p->vault_profile; one < p->vault_profile + p->vault_profiles;
         one++)
        (one->of_team ? find_team_builds : find_open_profile)(s, one);
    if (!can_change(p, PL_GUARD_VAULT_PROFILES))
        return;
    pl_describe_guard(&s->who, p, PL_GUARD_VAULT_PROFILES, s->roster);
    pl_wr_str(&s->how, "adding a build to `vault_profiles`");
    if (movers_govern(p, PL_GUARD_VAULT_PROFILES))
        pl_wr_str(&s->how, " and moving the key there");
    else
        say_movers(s);
    tell_way(s, "add_build");
}

pl_err pl_policy_extractions(const struct pl_policy *p, bool exportable,
                             const struct pl_roster *roster, pl_extraction_fn *tell, void *arg)
{
    struct search s PL_CLEANUP(search_free) = {p,
                                               roster,
                                               tell,
                                               arg,
                                               pl_wr_heap(PL_POLICY_BYTES),
                                               pl_wr_heap((size_t)8 * PL_POLICY_BYTES),
                                               PL_OK};
    const bool moves = could_transfer(p);
    if (exportable)
        find_exports(&s);
    if (moves)
        find_builds(&s);
    find_unlocks(&s);
    /* Those who can add a build and move the key need no other way. */
    const bool told = moves && can_change(p, PL_GUARD_VAULT_PROFILES) && allows_transfer(p) &&
                      movers_govern(p, PL_GUARD_VAULT_PROFILES);
    if (can_change(p, PL_GUARD_MUTABILITY) && !told) {
        pl_describe_guard(&s.who, p, PL_GUARD_MUTABILITY, s.roster);
        pl_wr_str(&s.how, "changing `mutability`, then adding a build and moving the key there");
        tell_way(&s, "change_mutability");
    }
    return s.error;
}

/* ---- A data owner's key ---------------------------------------------------------------------- */

enum { PINS = 4 };

/* The forms of a profile that are known to admit one program and to hide its memory: a TEE under
 * its vendor's root, and the measurements that together cover all of the program's code. */
static const struct sound_form {
    enum pl_tee tee;
    enum pl_claim pins[PINS];
} sound_forms[] = {
    {PL_TEE_SGX, {PL_CLAIM_MRENCLAVE}},
    {PL_TEE_TDX, {PL_CLAIM_TD_DIGEST}},
    {PL_TEE_TDX, {PL_CLAIM_MRTD, PL_CLAIM_RTMR0, PL_CLAIM_RTMR1, PL_CLAIM_RTMR2}},
    {PL_TEE_SNP, {PL_CLAIM_MEASUREMENT}},
    {PL_TEE_NITRO, {PL_CLAIM_PCR0}},
    {PL_TEE_NITRO, {PL_CLAIM_PCR1, PL_CLAIM_PCR2}},
};

static bool has_form(const struct pl_profile *f, const struct sound_form *form)
{
    bool has = pl_tee_of_name(pl_span_str(f->tee)) == form->tee;
    for (size_t i = 0; i < PINS && form->pins[i]; i++)
        has = has && pl_profile_lists(f, form->pins[i]);
    return has;
}

static bool has_sound_form(const struct pl_profile *f)
{
    for (size_t i = 0; i < sizeof(sound_forms) / sizeof(*sound_forms); i++)
        if (has_form(f, &sound_forms[i]))
            return true;
    return false;
}

/* Whether it accepts a machine that a profile without further members would refuse. */
static bool relaxes_defaults(const struct pl_profile *f)
{
    bool relaxes =
        (f->tcb & ~(PL_TCB_FLOOR | PL_TCB_BIT(PL_TCB_NOT_RATED))) || f->collateral_max_age_s;
    for (const struct pl_profile_value *v = f->claim; v < f->claim + f->claims; v++)
        relaxes |= pl_claim_info(v->claim)->use == PL_CLAIM_USE_OPT_IN &&
                   !pl_span_zero(pl_span(v->want, v->n));
    return relaxes;
}

static bool is_simulated(const struct pl_profile *f) { return strncmp(f->tee, "sim-", 4) == 0; }

static bool are_simulated(const struct pl_policy *p, const struct profile *list, unsigned n)
{
    struct pl_profile f;
    for (const struct profile *one = list; one < list + n; one++) {
        if (one->of_team)
            continue;
        pl_profile_unpack(&f, p->packed + one->packed_at);
        if (!is_simulated(&f))
            return false;
    }
    return true;
}

bool pl_data_owner_is_simulated(const struct pl_policy *p)
{
    return are_simulated(p, p->profile, p->profiles) &&
           are_simulated(p, p->vault_profile, p->vault_profiles);
}

static void find_root(struct search *s, const struct profile *one, const struct pl_profile *f)
{
    if (f->roots) {
        pl_say(&s->who, "whoever has the key of a root that profile %s names", one->name);
        pl_wr_str(&s->how, "forging evidence");
        tell_way(s, "forge_evidence");
        return;
    }
    say_administrators(s, NULL);
    pl_say(&s->how, "adding a root of trust, since profile %s names none", one->name);
    tell_way(s, "add_root");
}

static void tell_host(struct search *s, const struct profile *one, const char *act, const char *how)
{
    pl_say(&s->who, "the host of a machine that matches profile %s", one->name);
    pl_wr_str(&s->how, how);
    tell_way(s, act);
}

/* A build of the application sees the data, so its profile matters as much as a vault's. */
static void find_exposure(struct search *s, const struct profile *one)
{
    struct pl_profile f;
    if (one->of_team) /* find_unlocks() has named the team */
        return;
    pl_profile_unpack(&f, s->p->packed + one->packed_at);
    const bool has_vendors_root = pl_tee_of_name(pl_span_str(f.tee)) != PL_TEE_NONE &&
                                  (!is_simulated(&f) || pl_data_owner_is_simulated(s->p));
    if (trusts_signer(&f)) {
        pl_say(&s->who, "whoever has the signing key that profile %s names", one->name);
        pl_wr_str(&s->how, "signing a build");
        tell_way(s, "sign_build");
    }
    if (!has_vendors_root)
        find_root(s, one, &f);
    if (f.debug)
        tell_host(s, one, "debug_build", "running it in debug mode");
    else if (f.host_readable)
        tell_host(s, one, "read_memory", "reading its memory");
    else if (relaxes_defaults(&f))
        tell_host(s, one, "weak_isolation", "using the weaker isolation that the profile accepts");
    else if (has_vendors_root && !trusts_signer(&f) && !has_sound_form(&f))
        tell_host(s, one, "unmeasured_code", "running code that the profile may not cover");
}

pl_err pl_data_owner_exposures(const struct pl_policy *p, pl_extraction_fn *tell, void *arg)
{
    struct search s PL_CLEANUP(search_free) = {
        p, NULL, tell, arg, pl_wr_heap(PL_POLICY_BYTES), pl_wr_heap(PL_POLICY_BYTES), PL_OK};
    find_unlocks(&s);
    for (unsigned i = 0; i < p->vault_profiles; i++)
        find_exposure(&s, &p->vault_profile[i]);
    for (unsigned i = 0; i < p->profiles; i++)
        find_exposure(&s, &p->profile[i]);
    return s.error;
}
