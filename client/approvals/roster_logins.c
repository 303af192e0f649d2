/* What a change of logins means, beyond the paths at which the documents differ. */
#include "client/approvals/logins_warnings.h"
#include "client/approvals/roster_display.h"
#include "client/vault_list/team.h"
#include "policy/team/annex.h"

#include <stdio.h>

struct logins {
    struct pl_wr *w;
    const struct pl_roster *was, *is;
};

static bool step_is(const struct pl_json_place *place, size_t i, const char *name)
{
    return i < place->n && pl_span_is(place->at[i], name);
}

/* Each role, policy and setting of a mount gets a line. The present version needs none. */
static enum pl_manner manner_of(const struct pl_json_place *place, struct pl_span value)
{
    const bool is_in_mounts = step_is(place, 1, "mounts");
    switch (place->n) {
    case 1:
        return PL_TELL_PARTS;
    case 2:
        if (step_is(place, 1, "pleiad_logins") && pl_span_is(value, "2"))
            return PL_TELL_NOTHING;
        return is_in_mounts || step_is(place, 1, "policies") ? PL_TELL_PARTS : PL_TELL_WHOLE;
    case 3:
        return is_in_mounts ? PL_TELL_PARTS : PL_TELL_WHOLE;
    case 4:
        return is_in_mounts && step_is(place, 3, "roles") ? PL_TELL_PARTS : PL_TELL_WHOLE;
    default:
        return PL_TELL_WHOLE;
    }
}

static void put_noun(struct pl_wr *w, const char *noun, struct pl_span name, const char *after)
{
    pl_wr_str(w, noun);
    pl_display_word(w, name);
    pl_wr_str(w, after);
}

static size_t put_subject(struct pl_wr *w, const struct pl_json_place *place)
{
    const bool is_mount = place->n > 2 && step_is(place, 1, "mounts");
    const bool is_policy = place->n > 2 && step_is(place, 1, "policies");
    const bool is_role = is_mount && place->n > 4 && step_is(place, 3, "roles");
    if (place->n == 0)
        return 0;
    if (is_role)
        put_noun(w, "the role ", place->at[4], " at ");
    if (is_mount || is_policy)
        put_noun(w, is_mount ? "the mount " : "the policy ", place->at[2], " of ");
    put_noun(w, "the logins ", place->at[0], "");
    if (is_role)
        return 5;
    return is_mount || is_policy ? 3 : 1;
}

static const char *const *phrase_for(const struct pl_json_place *place)
{
    static const char *const agents[] = {"Have ", " served by the agents in the group "};
    static const char *const type[] = {"Let workloads log in at ", " with the method "};
    if (place->n == 2 && step_is(place, 1, "agents"))
        return agents;
    return place->n == 4 && step_is(place, 1, "mounts") && step_is(place, 3, "type") ? type : NULL;
}

void pl_display_login_changes(struct pl_wr *w, const struct pl_roster *was,
                              const struct pl_roster *is)
{
    static const struct pl_wording wording = {manner_of, put_subject, phrase_for, .is_flush = true};
    pl_display_changes(w, pl_roster_logins(was), pl_roster_logins(is), NULL, &wording);
}

/* The group whose members issue the tokens of a logins document. */
static struct pl_span agents_of(struct pl_span document)
{
    const struct pl_span quoted = pl_json_member_wide(document, "agents"); /* it has no escapes */
    return quoted.n > 2 ? pl_span_sub(quoted, 1, quoted.n - 2) : (struct pl_span){0};
}

static bool issues_tokens(const struct pl_roster *r, struct pl_span agents, const char *member)
{
    const struct pl_roster_member *who = pl_roster_named(r, pl_span_str(member));
    return who && !who->admin_bit && pl_roster_in_group(r, who, agents);
}

static void tell_token_issuers(const struct logins *p, const char *name, struct pl_span document)
{
    const struct pl_span old = agents_of(pl_json_member_wide(pl_roster_logins(p->was), name));
    const struct pl_span agents = agents_of(document);
    for (size_t i = 0; pl_is_policy_name(pl_span_str(name)) && i < p->is->m.members.n; i++) {
        const struct pl_api_team_member *is = &p->is->m.members.v[i];
        if (issues_tokens(p->is, agents, is->name) &&
            !(issues_tokens(p->was, old, is->name) &&
              pl_span_eq(pl_roster_entry(p->was, is->name)->key, is->key)))
            pl_display_line(p->w, "Let %s ISSUE TOKENS for every role of the logins %s.", is->name,
                            name);
    }
}

static void tell_warning(void *w, const char *text) { pl_display_line(w, "WARNING: %s.", text); }

/* A new version changes the meaning of rules that the difference does not show. */
static void tell_logins(const struct logins *p, const char *name, struct pl_span is)
{
    const struct pl_span was = pl_json_member_wide(pl_roster_logins(p->was), name);
    if (pl_span_eq(was, is))
        return;
    if (was.n && !pl_span_eq(pl_json_member_wide(was, "pleiad_logins"),
                             pl_json_member_wide(is, "pleiad_logins")))
        pl_display_line(p->w,
                        "The logins %s change their version, and with it the meaning of ALL "
                        "their patterns; see pleiad-logins(5).",
                        name);
    p->w->bad |= pl_logins_warn(is, tell_warning, p->w) != PL_OK;
}

/* Calls `tell` for each logins document of the new roster. */
static void each_logins(const struct logins *p,
                        void (*tell)(const struct logins *p, const char *name,
                                     struct pl_span document))
{
    char name[PL_JSON_KEY_BYTES + 1];
    struct pl_span document;
    struct pl_json j;
    pl_json_init_wide(&j, pl_roster_logins(p->is));
    for (pl_json_object(&j); pl_json_key_copy(&j, name, sizeof(name));)
        if (pl_json_raw(&j, &document))
            tell(p, name, document);
}

void pl_display_logins(struct pl_wr *w, const struct pl_roster *was, const struct pl_roster *is)
{
    const struct pl_span logins = pl_roster_logins(is);
    if (logins.n && !pl_span_eq(logins, pl_roster_logins(was)))
        pl_display_line(w, "Whoever generated a secret id has its role. Whoever controls a "
                           "mount's keys or jwks_url has all of its roles.");
    each_logins(&(struct logins){w, was, is}, tell_logins);
}

void pl_display_issuers(struct pl_wr *w, const struct pl_roster *was, const struct pl_roster *is)
{
    each_logins(&(struct logins){w, was, is}, tell_token_issuers);
}
