/* The draft of a team's next roster. */
#include "client/approvals/approval.h"
#include "client/earlier/upgrade.h"
#include "client/records/kinds/followers.h"
#include "client/team/builds.h"
#include "client/team/draft.h"
#include "client/team/newcomers.h"
#include "client/custodians/custodian.h"
#include "private/backup.h"
#include "policy/backup/backup.h"
#include "policy/config.h"
#include "private/new_name.h"

#include <stdlib.h>
#include <string.h>

enum { MEMBERS_MAX = PL_ROSTER_MEMBERS, LIST_MAX = PL_ROSTER_LIST };

void pl_roster_draft_free(struct pl_roster_draft **d)
{
    void *p;
    if (!*d)
        return;
    for (size_t i = 0; i < (*d)->kept.n; i += sizeof(p)) {
        memcpy(&p, (*d)->kept.p + i, sizeof(p));
        free(p);
    }
    pl_wr_free(&(*d)->kept);
    free(*d);
    *d = NULL;
}

/* Takes the memory over. An error shows in d->kept, and the result is then NULL. */
static void *own(struct pl_roster_draft *d, void *p)
{
    d->kept.bad |= !p;
    pl_wr_bytes(&d->kept, pl_span(&p, sizeof(p)));
    if (d->kept.bad)
        free(p);
    return d->kept.bad ? NULL : p;
}

struct pl_span pl_draft_keep(struct pl_roster_draft *d, struct pl_span s)
{
    const char *copy = own(d, pl_text_copy(s));
    return copy ? pl_span(copy, s.n) : pl_span_str("");
}

static const char *keep_text(struct pl_roster_draft *d, const char *text)
{
    return (const char *)pl_draft_keep(d, pl_span_str(text)).p;
}

static pl_err parse_kept(struct pl_roster_draft *d, enum pl_api_msg kind, void *out,
                         struct pl_span text)
{
    struct pl_parsed parsed = {0};
    const pl_err e = pl_parse(&parsed, kind, out, pl_draft_keep(d, text));
    PL_REQUIRE(own(d, parsed.scratch), NO_MEMORY);
    return e;
}

#define COPY_LIST(to, list)                                                                        \
    do {                                                                                           \
        for (size_t at_ = 0; at_ < (list).n; at_++)                                                \
            (to)[at_] = (list).v[at_];                                                             \
        (list).v = (to);                                                                           \
    } while (0)
#define REMOVE_AT(array, n, i)                                                                     \
    memmove(&(array)[i], &(array)[(i) + 1], (--(n) - (i)) * sizeof(*(array)))

pl_err pl_draft_open(struct pl_team *team)
{
    if (team->draft)
        return PL_OK;
    PL_TRY(pl_team_require_annex(team));
    struct pl_roster_draft *d = team->draft = calloc(1, sizeof(*d));
    PL_REQUIRE(d, NO_MEMORY);
    d->kept = pl_wr_heap(1 << 20);
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    d->m = now->m;
    d->m.policies.v = now->approved.v;
    d->m.policies.n = now->approved.n;
    for (enum pl_annex_part part = PL_PART_POLICIES; part < PL_ANNEX_PARTS; part++)
        d->supplement[part] = pl_annex_part_text(now, part);
    COPY_LIST(d->member, d->m.members);
    COPY_LIST(d->passkey, d->m.passkeys);
    COPY_LIST(d->group, d->m.groups);
    COPY_LIST(d->policy, d->m.policies);
    COPY_LIST(d->custodian, d->m.custodians);
    for (size_t g = 0; g < d->m.groups.n; g++)
        COPY_LIST(d->in_group[g], d->group[g].members);
    return PL_OK;
}

pl_err pl_draft_begin(struct pl_team *team)
{
    if (team->draft && team->draft->has_passed_gate)
        return PL_OK;
    PL_TRY(pl_draft_require_protected(team));
    PL_TRY(pl_draft_open(team));
    team->draft->has_passed_gate = true;
    return PL_OK;
}

static pl_err refuse(const char *format, const char *name)
{
    return pl_hsm_explain(PL_FAIL(TEAM_CHANGE), "%s%s%.64s", format, *name ? ": " : "", name);
}

static pl_err check_name(const char *name)
{
    return pl_is_policy_name(pl_span_str(name))
               ? PL_OK
               : refuse("a name has 1 to 31 of a-z A-Z 0-9 - _ . and no other character", name);
}

pl_err pl_draft_add_document(struct pl_roster_draft *d, struct pl_span text)
{
    if (d->documents == PL_DRAFT_DOCUMENTS)
        return refuse("one request has at most 80 new policies and certificates; make the change "
                      "in several steps",
                      "");
    d->document[d->documents++] = pl_draft_keep(d, text);
    return PL_OK;
}

/* ---- Members --------------------------------------------------------------------------------- */

static size_t find_member(const struct pl_roster_draft *d, const char *name)
{
    size_t i = 0;
    while (i < d->m.members.n && strcmp(d->member[i].name, name) != 0)
        i++;
    return i;
}

static void drop_passkeys(struct pl_roster_draft *d, const char *member)
{
    for (size_t i = d->m.passkeys.n; i-- > 0;)
        if (strcmp(d->passkey[i].member, member) == 0)
            REMOVE_AT(d->passkey, d->m.passkeys.n, i);
}

/* A policy's principal has the same members, but `kind` for `member`. */
static pl_err add_passkey(struct pl_roster_draft *d, const char *member, struct pl_span principal)
{
    static const char *const names[] = {"credential_id", "origins", "public_key", "rp_id"};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_BYTES);
    struct pl_jw j = pl_jw(&text);
    struct pl_api_team_passkey m;
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "member", member);
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        const struct pl_span value = pl_json_member(principal, names[i]);
        if (!value.n)
            return refuse("the passkey lacks a member", names[i]);
        pl_jw_put_raw(&j, names[i], value);
    }
    pl_jw_close(&j, '}');
    if (pl_wr_end(&text) != PL_OK ||
        parse_kept(d, PL_API_team_passkey, &m, pl_wr_span(&text)) != PL_OK)
        return refuse("this is not a passkey as a policy names one", "");
    size_t i = 0;
    while (i < d->m.passkeys.n && (!pl_span_eq(d->passkey[i].public_key, m.public_key) ||
                                   strcmp(d->passkey[i].member, member) != 0))
        i++;
    if (i == LIST_MAX)
        return refuse("a team has at most 64 passkeys", "");
    d->passkey[i] = m;
    d->m.passkeys.n += i == d->m.passkeys.n;
    return PL_OK;
}

static bool names_maintainer(const struct pl_team_change *c)
{
    return c->role && strcmp(c->role, PL_ROLE_MAINTAINER) == 0;
}

static pl_err set_member(struct pl_roster_draft *d, const struct pl_team_change *c)
{
    const size_t i = find_member(d, c->member);
    if (i == d->m.members.n && !c->key.n && !c->passkey.n)
        return refuse("a new member needs a key or a passkey", c->member);
    if (i == MEMBERS_MAX)
        return refuse("a team has at most 256 members", "");
    if (i == d->m.members.n)
        PL_TRY(pl_check_new_name(c->member));
    struct pl_api_team_member *m = &d->member[i];
    if (i == d->m.members.n)
        d->member[d->m.members.n++] =
            (struct pl_api_team_member){.name = keep_text(d, c->member), .role = PL_API_ROLE_USER};
    if (c->role)
        m->role = names_maintainer(c) ? PL_API_ROLE_USER : pl_api_role_of(pl_span_str(c->role));
    if (!m->role)
        return refuse("a role is admin, creator, maintainer or user", c->role);
    m->has_key |= c->key.n > 0;
    m->key = c->key.n ? pl_draft_keep(d, pl_span_of(c->key)) : m->key;
    if (c->drop_passkeys)
        drop_passkeys(d, c->member);
    return c->passkey.n ? add_passkey(d, c->member, pl_without_bom(pl_span_of(c->passkey))) : PL_OK;
}

/* ---- Groups ---------------------------------------------------------------------------------- */

static size_t find_group(const struct pl_roster_draft *d, const char *name)
{
    size_t g = 0;
    while (g < d->m.groups.n && strcmp(d->group[g].name, name) != 0)
        g++;
    return g;
}

static size_t find_in_group(const struct pl_roster_draft *d, size_t g, const char *member)
{
    size_t i = 0;
    while (i < d->group[g].members.n && !pl_span_is(d->in_group[g][i], member))
        i++;
    return i;
}

static void leave_group(struct pl_roster_draft *d, size_t g, const char *member)
{
    const size_t i = find_in_group(d, g, member);
    if (i < d->group[g].members.n)
        REMOVE_AT(d->in_group[g], d->group[g].members.n, i);
}

static pl_err join_group(struct pl_roster_draft *d, const char *group, const char *member)
{
    const size_t g = find_group(d, group);
    if (g == LIST_MAX)
        return refuse("a team has at most 64 groups", "");
    if (g == d->m.groups.n) {
        PL_TRY(pl_check_new_name(group));
        d->group[d->m.groups.n++] =
            (struct pl_api_team_group){{d->in_group[g], 0}, keep_text(d, group)};
    }
    if (member && find_in_group(d, g, member) == d->group[g].members.n)
        d->in_group[g][d->group[g].members.n++] = pl_draft_keep(d, pl_span_str(member));
    return PL_OK;
}

static pl_err remove_group(struct pl_roster_draft *d, const char *group, const char *member)
{
    const size_t g = find_group(d, group);
    if (g == d->m.groups.n)
        return refuse("the team has no such group", group);
    if (member) {
        leave_group(d, g, member);
        return find_member(d, member) < d->m.members.n
                   ? PL_OK
                   : refuse("the team has no such member", member);
    }
    if (strcmp(group, PL_GROUP_MAINTAINERS) == 0)
        return refuse("this group shows that maintainers may have written records, so remove only "
                      "its members",
                      group);
    size_t rows = d->m.groups.n;
    REMOVE_AT(d->in_group, rows, g);
    REMOVE_AT(d->group, d->m.groups.n, g);
    for (size_t i = 0; i < rows; i++)
        d->group[i].members.v = d->in_group[i];
    return PL_OK;
}

static pl_err remove_member(struct pl_roster_draft *d, const char *name)
{
    const size_t i = find_member(d, name);
    if (i == d->m.members.n)
        return refuse("the team has no such member", name);
    for (size_t g = 0; g < d->m.groups.n; g++)
        leave_group(d, g, name);
    drop_passkeys(d, name);
    REMOVE_AT(d->member, d->m.members.n, i);
    return PL_OK;
}

static pl_err set_maintainer(struct pl_roster_draft *d, const struct pl_team_change *c)
{
    const size_t g = find_group(d, PL_GROUP_MAINTAINERS);
    if (names_maintainer(c))
        return join_group(d, PL_GROUP_MAINTAINERS, c->member);
    if (c->role && g < d->m.groups.n)
        leave_group(d, g, c->member);
    return PL_OK;
}

static pl_err change_people(struct pl_roster_draft *d, const struct pl_team_change *c)
{
    PL_TRY(c->member ? check_name(c->member) : PL_OK);
    PL_TRY(c->group ? check_name(c->group) : PL_OK);
    if (c->group && strcmp(c->group, PL_GROUP_AWAITING) == 0)
        return refuse("only a loss of vaults and `pleiad constellation confirm` change this group",
                      c->group);
    if (c->remove && c->group)
        return remove_group(d, c->group, c->member);
    if (c->remove)
        return c->member ? remove_member(d, c->member) : PL_OK;
    PL_TRY(c->member ? set_member(d, c) : PL_OK);
    PL_TRY(c->member ? set_maintainer(d, c) : PL_OK);
    return c->group ? join_group(d, c->group, c->member) : PL_OK;
}

/* ---- Custodians ------------------------------------------------------------------------------ */

static int by_fingerprint(const void *a, const void *b)
{
    return strcmp(((const struct pl_api_team_custodian *)a)->fingerprint,
                  ((const struct pl_api_team_custodian *)b)->fingerprint);
}

/* They are sorted, so that the order of a keyring changes nothing. */
static pl_err set_custodians(struct pl_team *team, const struct pl_team_change *c)
{
    struct pl_roster_draft *d = team->draft;
    struct pl_api_team_custodian next[PL_CUSTODIANS_MAX];
    if (c->custodians > PL_CUSTODIANS_MAX)
        return refuse("a team has at most 16 custodians", "");
    for (size_t i = 0; i < c->custodians; i++) {
        const struct pl_custodian_name who = c->custodian[i];
        PL_REQUIRE(who.name && who.fingerprint, CALL_ARGUMENT);
        const struct pl_api_team_custodian *stays = pl_roster_custodian(&d->m, who.fingerprint);
        if (!stays)
            return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                                  "%s is not a custodian yet, and must generate their own recovery "
                                  "key; have them run `pleiad join --custodian` on an invitation, "
                                  "and give their reply to `pleiad team add`",
                                  who.fingerprint);
        next[i] = *stays;
        PL_TRY(pl_custodian_verify(team, stays, c->openpgp));
    }
    qsort(next, c->custodians, sizeof(*next), by_fingerprint);
    memcpy(d->custodian, next, c->custodians * sizeof(*next));
    d->m.custodians.n = c->custodians;
    d->m.has_custodians = true;
    return PL_OK;
}

/* Signers must get a certificate that is too large for a request from a file. */
static pl_err add_certificate(struct pl_roster_draft *d, struct pl_bytes certificate)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    const struct pl_api_custodian_certificate m = {pl_span_of(certificate)};
    return pl_api_write_custodian_certificate(&text, &m) == PL_OK
               ? pl_draft_add_document(d, pl_wr_span(&text))
               : PL_OK;
}

static pl_err renew_custodian(struct pl_team *team, const struct pl_team_change *c)
{
    struct pl_roster_draft *d = team->draft;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    struct pl_api_team_custodian next;
    const struct pl_api_team_custodian *old = pl_roster_custodian(&d->m, c->renew_custodian);
    if (!old)
        return refuse("this is not one of the present custodians", c->renew_custodian);
    PL_TRY(pl_custodian_generate(
        &text, team, (struct pl_custodian_name){old->name, old->fingerprint}, c->openpgp));
    PL_TRY(parse_kept(d, PL_API_team_custodian, &next, pl_wr_span(&text)));
    d->custodian[old - d->custodian] = next;
    return add_certificate(d, c->certificate);
}

pl_err pl_team_draft_custodian(struct pl_team *team, struct pl_span entry,
                               struct pl_bytes certificate)
{
    struct pl_api_team_custodian next;
    PL_TRY(pl_draft_begin(team));
    struct pl_roster_draft *d = team->draft;
    PL_TRY(parse_kept(d, PL_API_team_custodian, &next, entry));
    const struct pl_api_team_custodian *old = pl_roster_custodian(&d->m, next.fingerprint);
    if (!old && d->m.custodians.n == PL_CUSTODIANS_MAX)
        return refuse("a team has at most 16 custodians", "");
    d->custodian[old ? (size_t)(old - d->custodian) : d->m.custodians.n++] = next;
    qsort(d->custodian, d->m.custodians.n, sizeof(next), by_fingerprint);
    d->m.has_custodians = true;
    return add_certificate(d, certificate);
}

static pl_err change_custodians(struct pl_team *team, const struct pl_team_change *c)
{
    struct pl_api_roster *m = &team->draft->m;
    const size_t n = c->custodians ? c->custodians : m->custodians.n;
    const uint64_t quorum = c->custodian_quorum ? c->custodian_quorum : m->custodian_quorum;
    if (!c->custodians && !c->custodian_quorum && !c->renew_custodian)
        return PL_OK;
    PL_REQUIRE(c->openpgp || (!c->custodians && !c->renew_custodian), CALL_ARGUMENT);
    if (quorum < 2)
        return refuse("with a quorum below 2, one custodian alone could read every key", "");
    if (quorum > n)
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                              "a quorum of %u needs that many custodians, and there would be %zu",
                              (unsigned)quorum, n);
    PL_TRY(c->custodians ? set_custodians(team, c) : PL_OK);
    m->custodian_quorum = quorum;
    m->has_custodian_quorum = true;
    return c->renew_custodian ? renew_custodian(team, c) : PL_OK;
}

/* ---- Vaults and the configuration ------------------------------------------------------------ */

struct pl_spans pl_team_draft_documents(const struct pl_team *team)
{
    return (struct pl_spans){team->draft->document, team->draft->documents};
}

static pl_err change_vaults(struct pl_team *team, const struct pl_vault_list_spec *spec)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_roster_draft *d = team->draft;
    struct pl_api_vault_list list;
    const pl_err e =
        pl_folder_list_of_team(&text, team->app, team->folder, spec, team->anchor->list);
    PL_TRY(pl_hsm_explain(e, "%s", team->app->detail));
    PL_TRY(parse_kept(d, PL_API_vault_list, &list, pl_wr_span(&text)));
    for (size_t i = 0; i < list.vaults.n; i++) {
        d->vault[i].endpoint = list.vaults.v[i].endpoint;
        memcpy(d->vault[i].vault_id, list.vaults.v[i].vault_id, PL_ID_BYTES);
    }
    d->m.vaults.v = d->vault;
    d->m.vaults.n = list.vaults.n;
    d->m.successors.v = list.successors.v;
    d->m.successors.n = list.successors.n;
    d->m.vault_profiles = list.vault_profiles;
    return PL_OK;
}

static bool keeps_vault(const struct pl_roster_draft *d, const uint8_t *id)
{
    for (size_t i = 0; i < d->m.vaults.n; i++)
        if (memcmp(d->vault[i].vault_id, id, PL_ID_BYTES) == 0)
            return true;
    return false;
}

/* The group of an earlier restore has served its purpose once there is another. */
static pl_err remove_restore_groups(struct pl_roster_draft *d)
{
    for (size_t g = d->m.groups.n; g-- > 0;)
        if (pl_is_restore_group(d->group[g].name))
            PL_TRY(remove_group(d, d->group[g].name, NULL));
    return PL_OK;
}

/* The loss of a majority loses records. A team that has no room for the group must still be able to
 * replace its vaults, so the signers then get a warning instead (roster_difference.c). */
static pl_err await_restore(struct pl_team *team)
{
    const struct pl_api_roster *now = &pl_anchor_roster(team->anchor)->m;
    struct pl_roster_draft *d = team->draft;
    size_t lost = 0;
    for (size_t i = 0; i < now->vaults.n; i++)
        lost += !keeps_vault(d, now->vaults.v[i].vault_id);
    /* The lost vaults may have logged a roster that nobody here knows. Without a new basis, its
     * holders would silently follow this history once it has passed their serial. */
    d->new_basis |= 2 * lost > now->vaults.n;
    if (!now->custodians.n || 2 * lost <= now->vaults.n)
        return PL_OK;
    PL_TRY(find_group(d, PL_GROUP_AWAITING) == LIST_MAX ? remove_restore_groups(d) : PL_OK);
    return d->m.groups.n < LIST_MAX ? join_group(d, PL_GROUP_AWAITING, NULL) : PL_OK;
}

/* A loss is stated until the vaults next change with their quorum, since the team's records may
 * still name the lost ones. */
static void change_lost(struct pl_team *team, bool quorum_lost)
{
    const struct pl_api_roster *now = &pl_anchor_roster(team->anchor)->m;
    struct pl_roster_draft *d = team->draft;
    size_t n = 0;
    for (size_t i = 0; i < now->vaults.n; i++)
        if (!keeps_vault(d, now->vaults.v[i].vault_id))
            d->lost[n++] = PL_ARR(now->vaults.v[i].vault_id);
    if (!quorum_lost && (n > 0 || d->m.vaults.n != now->vaults.n))
        n = 0;
    else
        for (size_t i = 0; i < now->lost.n && n < PL_VAULTS_MAX; i++)
            d->lost[n++] = now->lost.v[i];
    d->m.has_lost = n > 0;
    d->m.lost = (struct pl_spans){d->lost, n};
}

static pl_err change_config(struct pl_team *team, const struct pl_team_change *c)
{
    struct pl_roster_draft *d = team->draft;
    const struct pl_bytes given[] = {c->config, c->replaced_config};
    for (d->configs = 0; d->configs < 2 && given[d->configs].n; d->configs++)
        d->config[d->configs] =
            pl_draft_keep(d, pl_json_member(pl_span_of(given[d->configs]), "config"));
    d->m.has_config = true;
    return pl_config_root(team->app->crypto, d->m.config, d->config[0]);
}

/* It also forgets the confirmations of vaults that have left. The others keep their places, so that
 * confirming some of them again changes nothing. */
static pl_err change_restored(struct pl_team *team, const struct pl_team_change *c)
{
    struct pl_roster_draft *d = team->draft;
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    size_t n = 0;
    for (size_t i = 0; i < d->m.restored.n; i++) {
        const struct pl_api_team_restore old = d->m.restored.v[i];
        if (pl_roster_vault(now, old.vault_id))
            d->restore[n++] = old;
    }
    d->m.restored.v = d->restore;
    d->m.restored.n = n;
    for (const struct pl_restored *r = c->restored; r < c->restored + c->restores; r++) {
        const struct pl_api_team_restore entry = {.date = r->date_s, .log_size = r->log_size};
        size_t at = 0;
        while (at < n && (memcmp(d->restore[at].vault_id, r->vault_id, PL_ID_BYTES) != 0 ||
                          pl_restore_is_listed(&d->restore[at]) != pl_restore_is_listed(&entry)))
            at++;
        if (!pl_roster_vault(now, r->vault_id))
            return refuse("only a vault of the roster can have restored a backup", "");
        if (at == PL_VAULTS_MAX)
            return refuse("a roster has room for only 64 confirmations of restores", "");
        d->restore[at] = entry;
        memcpy(d->restore[at].vault_id, r->vault_id, PL_ID_BYTES);
        n += at == n;
    }
    d->m.restored.n = n;
    d->m.has_restored = true;
    return PL_OK;
}

static pl_err add_report(struct pl_team *team, struct pl_span report)
{
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    struct pl_roster_draft *d = team->draft;
    char group[PL_POLICY_NAME + 1];
    PL_TRY(remove_restore_groups(d));
    PL_TRY(pl_restore_group_name(group, team->app->crypto, report));
    for (size_t i = 0; find_group(d, group) < LIST_MAX && i < now->m.members.n; i++)
        if (pl_member_must_follow(now, i) && find_member(d, now->member[i].name) < d->m.members.n)
            PL_TRY(join_group(d, group, now->member[i].name));
    return pl_draft_add_document(d, report);
}

static pl_err change_restore(struct pl_team *team, const struct pl_team_change *c)
{
    struct pl_roster_draft *d = team->draft;
    PL_TRY(c->vaults && c->quorum_lost ? await_restore(team) : PL_OK);
    if (!c->restores && !c->losses)
        return PL_OK;
    PL_TRY(change_restored(team, c));
    if (find_group(d, PL_GROUP_AWAITING) < d->m.groups.n)
        PL_TRY(remove_group(d, PL_GROUP_AWAITING, NULL));
    return c->losses ? add_report(team, pl_span_str(c->losses)) : PL_OK;
}

static pl_err change_numbers(struct pl_api_roster *m, const struct pl_team_change *c)
{
    if (c->quorum > PL_ROSTER_ADMINS || c->replicas > PL_REPLICAS_MAX ||
        c->threshold > PL_HSM_MEMBERS_MAX)
        return refuse("the quorum, the number of replicas and the threshold are at most 16", "");
    m->quorum = c->quorum ? c->quorum : m->quorum;
    m->replicas = c->replicas ? c->replicas : m->replicas;
    m->threshold = c->threshold ? c->threshold : m->threshold;
    m->has_threshold = m->threshold > 1;
    return PL_OK;
}

/* Whether the change does more than replace, configure or restore vaults. Every team can do that
 * much, since it may have to before its vaults can log an upgrade. */
static bool exceeds_vaults(const struct pl_team_change *c)
{
    return c->member || c->group || c->policy_name || c->quorum || c->replicas || c->threshold ||
           c->custodians || c->custodian_quorum || c->renew_custodian;
}

pl_err pl_team_change(struct pl_team *team, const struct pl_team_change *given)
{
    struct pl_team_change c = PL_OR_DEFAULTS(given);
    pl_hsm_enter();
    PL_TRY(exceeds_vaults(&c) ? pl_draft_begin(team) : pl_draft_open(team));
    struct pl_roster_draft *d = team->draft;
    PL_TRY(change_numbers(&d->m, &c));
    PL_TRY(change_people(d, &c));
    PL_TRY(change_custodians(team, &c));
    PL_TRY(c.policy_name ? check_name(c.policy_name) : PL_OK);
    PL_TRY(c.policy_name ? pl_team_change_policy(team, &c) : PL_OK);
    PL_TRY(c.vaults ? change_vaults(team, c.vaults) : PL_OK);
    if (c.vaults)
        change_lost(team, c.quorum_lost);
    PL_TRY(c.config.n ? change_config(team, &c) : PL_OK);
    PL_TRY(change_restore(team, &c));
    d->new_basis |= c.new_basis;
    PL_REQUIRE(!d->kept.bad, NO_MEMORY);
    return PL_OK;
}

/* ---- The request ----------------------------------------------------------------------------- */

/* `m` is the draft's, or a copy with another serial. */
static pl_err load_draft(struct pl_roster **out, struct pl_team *team, struct pl_api_roster m)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    struct pl_wr whole PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    struct pl_refusal why;
    pl_roster_put(*out);
    *out = NULL;
    PL_TRY(pl_draft_supplement_policies(team));
    m.policies.n = m.policies.n < LIST_MAX ? m.policies.n : LIST_MAX;
    if (pl_api_write_roster(&text, &m) != PL_OK ||
        pl_api_write_signed_roster(
            &whole, &(struct pl_api_signed_roster){.roster = pl_wr_span(&text)}) != PL_OK)
        PL_TRY(refuse("the roster would exceed 70 KiB, or a key is malformed", ""));
    const pl_err e = pl_roster_load(out, team->app->crypto, pl_wr_span(&whole), &why);
    PL_TRY(pl_hsm_explain(pl_err_code(e) == PL_E_ROSTER_FORM ? PL_FAIL(TEAM_CHANGE) : e, "%s",
                          why.text));
    PL_ASSERT(*out);
    if (!pl_roster_lacks_policies(*out))
        return PL_OK;
    PL_TRY(pl_annex_offer(*out, team->app->crypto, pl_team_draft_annex(team)));
    return pl_annex_offer(*out, team->app->crypto, team->draft->supplement[PL_PART_POLICIES]);
}

pl_err pl_roster_draft_load(struct pl_roster **r, struct pl_team *team)
{
    return load_draft(r, team, team->draft->m);
}

/* Loads the draft as *next with its annex, and has that annex list what the draft withdraws. */
static pl_err list_withdrawn(struct pl_roster **next, struct pl_team *team)
{
    PL_TRY(load_draft(next, team, team->draft->m));
    PL_TRY(pl_annex_offer(*next, team->app->crypto, pl_team_draft_annex(team)));
    PL_TRY(pl_team_check_newcomers(team, pl_anchor_roster(team->anchor), *next));
    return pl_draft_list_withdrawn(team, *next);
}

/* *next is the draft under the present serial, and becomes the roster that follows `now`. */
static pl_err number(struct pl_roster **next, struct pl_team *team, const struct pl_rivals *rivals)
{
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    struct pl_span previous[1 + PL_RIVALS_MAX] = {PL_ARR(now->sha256)};
    PL_TRY(list_withdrawn(next, team));
    struct pl_api_roster m = team->draft->m;
    for (size_t i = 0; i < rivals->n; i++)
        previous[1 + i] = PL_ARR(rivals->sha256[i]);
    m.previous = (struct pl_spans){previous, 1 + rivals->n};
    m.new_basis = team->draft->new_basis || rivals->n > 0 || !pl_roster_same_admins(now, *next);
    m.serial++;
    m.has_basis = m.has_team = true;
    m.has_nonce = false;
    memcpy(m.basis, now->basis, sizeof(m.basis));
    memcpy(m.team, now->team, sizeof(m.team));
    PL_TRY(pl_clock_wall(&m.date));
    return load_draft(next, team, m);
}

static struct pl_spans list_documents(struct pl_roster_draft *d, const struct pl_roster *now,
                                      struct pl_span lists)
{
    size_t n = d->documents;
    for (struct pl_rd in = pl_rd(lists); pl_rd_left(&in);)
        d->document[n++] = pl_rd_vec(&in, lists.n);
    if (d->annex.n)
        d->document[n++] = d->annex;
    if (now->annex.n && !pl_annex_is_known(now->annex))
        d->document[n++] = now->annex;
    return (struct pl_spans){d->document, n};
}

/* Loads the draft as *next, with the annex that it needs. *next is NULL if it changes nothing. */
static pl_err complete(struct pl_roster **next, struct pl_wr *lists, struct pl_team *team,
                       const struct pl_rivals *rivals)
{
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    const struct pl_roster_draft *d = team->draft;
    bool resumes = false;
    PL_TRY(pl_draft_upgrade_if_due(team, rivals));
    /* A chain keeps each basis, and restores and audits need a roster with the first vaults. */
    team->draft->new_basis |= !now->m.vaults.n && d->m.vaults.n;
    PL_TRY(pl_team_begin_lists(team));
    PL_TRY(load_draft(next, team, d->m));
    const bool changes =
        rivals->n || d->new_basis || !pl_span_eq((*next)->statement, now->statement);
    PL_TRY(changes || team->resumed.any ? pl_team_draft_manifest(&resumes, lists, team, *next)
                                        : PL_OK);
    if (changes || resumes)
        return number(next, team, rivals);
    pl_roster_put(*next);
    *next = NULL;
    return PL_OK;
}

pl_err pl_team_request(struct pl_team *team, const char *reason, struct pl_approval **out)
{
    struct pl_roster *next PL_CLEANUP(pl_roster_cleanup) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_FILE);
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    struct pl_wr lists PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_FILE);
    struct pl_wr packed PL_CLEANUP(pl_wr_free) = {0};
    struct pl_rivals rivals;
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_draft_open(team));
    struct pl_roster_draft *d = team->draft;
    d->has_passed_gate = true; /* what completes a draft is no change of its own */
    PL_TRY(pl_team_rivals(&rivals, team));
    PL_TRY(complete(&next, &lists, team, &rivals));
    if (!next)
        return PL_OK;
    PL_TRY(pl_supplements_pack(&packed, d->supplement, now));
    const struct pl_api_roster_request m = {.configs = {d->config, d->configs},
                                            .current = now->text,
                                            .next = next->text,
                                            .policies = list_documents(d, now, pl_wr_span(&lists)),
                                            .has_reason = reason && *reason,
                                            .reason = reason,
                                            .has_supplements = packed.n > 0,
                                            .supplements = pl_wr_span(&packed)};
    const pl_err e = pl_api_write_roster_request(&text, &m);
    if (e != PL_OK)
        return refuse(pl_err_code(e) == PL_E_NO_SPACE || packed.n > PL_PACKED_BYTES
                          ? "a request has at most 1 MiB; change fewer policies or roles at once"
                          : "a reason is UTF-8 text of at most 1024 bytes",
                      "");
    PL_TRY(pl_approval_open(out, text.p, text.n));
    (*out)->has_checked_sizes = true; /* the caller has named them */
    return pl_team_check(team, *out);
}
