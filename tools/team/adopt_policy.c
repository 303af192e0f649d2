/* The policy that a sole owner's key gets when a team adopts it.
 *
 * The team's quorum takes the owner's place, and the team's vaults that of the vault profiles. The
 * rest comes as near to a team's default policy as it can without a change to anybody else's
 * rights: the adopting member may do what the rules allowed the owner, and any administrator looks
 * after the key. A field without an entry in `mutability` stays as it is. */
#include "policy/policy.h"
#include "tools/team/adopt.h"

#include <string.h>

enum { TEXT_BYTES = 2 * PL_POLICY_BYTES, NAME_SIZE = 96 };

/* Every edit leaves `text` canonical. The first error ends all editing. */
struct editor {
    struct pl_wr text;
    pl_err error;
};

/* A field, or with `name` one of its members; empty if there is none. */
static struct pl_span get(const struct editor *e, const char *field, const char *name)
{
    const struct pl_span outer = pl_json_member(pl_wr_span(&e->text), field);
    return name && outer.n ? pl_json_member(outer, name) : outer;
}

/* Replaces a part of the text. */
static void splice(struct editor *e, struct pl_span part, struct pl_span with)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    if (e->error != PL_OK)
        return;
    const size_t start = (size_t)(part.p - e->text.p), end = start + part.n;
    pl_wr_bytes(&w, pl_span(e->text.p, start));
    pl_wr_bytes(&w, with);
    pl_wr_bytes(&w, pl_span(e->text.p + end, e->text.n - end));
    e->text.n = 0;
    e->error = pl_wr_end(&w);
    if (e->error == PL_OK)
        e->error = pl_jcs(&e->text, pl_wr_span(&w));
}

/* Adds an item to an array of the text, or a member to an object. */
static void append(struct editor *e, struct pl_span container, const char *item)
{
    char text[512];
    if (container.n < 2)
        return;
    snprintf(text, sizeof(text), "%s%s", container.n > 2 ? "," : "", item);
    splice(e, pl_span(container.p + container.n - 1, 0), pl_span_str(text));
}

static void set(struct editor *e, struct pl_span object, const char *name, const char *value)
{
    char member[384];
    snprintf(member, sizeof(member), "\"%s\":%s", name, value);
    if (pl_json_member(object, name).n)
        splice(e, pl_json_member(object, name), pl_span_str(value));
    else
        append(e, object, member);
}

static bool may_change(const struct editor *e, const char *field)
{
    return get(e, "mutability", field).n > 0;
}

/* ---- Principals ------------------------------------------------------------------------------ */

/* Writes the wildcard of a group out, so that it does not come to include a new principal. */
static void spell_out(struct editor *e, const char *group)
{
    struct pl_wr names PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    char one[NAME_SIZE], all[NAME_SIZE];
    struct pl_span name;
    struct pl_json j;
    pl_json_init(&j, get(e, "principals", group));
    for (pl_json_object(&j); pl_json_key(&j, &name); pl_json_skip(&j)) {
        snprintf(one, sizeof(one), "%s\"%s/%.*s\"", names.n ? "," : "", group, (int)name.n,
                 (const char *)name.p);
        pl_wr_str(&names, one);
    }
    const size_t n = (size_t)snprintf(all, sizeof(all), "\"%s/*\"", group);
    for (const uint8_t *at; e->error == PL_OK && (at = memmem(e->text.p, e->text.n, all, n));)
        splice(e, pl_span(at, n), pl_wr_span(&names));
}

/* Whether a new principal of the group changes nothing for anybody else. */
static bool has_room(const struct editor *e, const char *group)
{
    static const char *const fields[] = {"operations", "mutability", "staging", "quotas",
                                         "lifecycle"};
    const struct pl_span rules = get(e, "operations", NULL);
    char guard[NAME_SIZE], all[NAME_SIZE];
    snprintf(guard, sizeof(guard), "principals.%s", group);
    snprintf(all, sizeof(all), "\"%s/*\"", group);
    bool room = may_change(e, guard) && may_change(e, "operations") &&
                !pl_span_contains(rules, "\"role\":") && !pl_span_contains(rules, "\"step_up\":");
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++)
        room =
            room && (may_change(e, fields[i]) || !pl_span_contains(get(e, fields[i], NULL), all));
    return room;
}

/* Adds a member or a group of the team, and writes the quoted reference to it. */
static void add_principal(char out[static NAME_SIZE], struct editor *e, const char *group,
                          const char *kind, const char *name, const char *team)
{
    char value[256], label[40];
    snprintf(label, sizeof(label), "%s", name);
    for (unsigned i = 2; pl_json_member(get(e, "principals", group), label).n; i++)
        snprintf(label, sizeof(label), "%.27s-%u", name, i);
    snprintf(value, sizeof(value), "{\"kind\":\"team\",\"%s\":\"%s\",\"team\":\"%s\"}", kind, name,
             team);
    snprintf(out, NAME_SIZE, "\"%s/%s\"", group, label);
    spell_out(e, group);
    if (!get(e, "principals", group).n)
        set(e, get(e, "principals", NULL), group, "{}");
    set(e, get(e, "principals", group), label, value);
}

static struct pl_span rule_at(const struct editor *e, size_t index)
{
    struct pl_span rule;
    struct pl_json j;
    pl_json_init(&j, get(e, "operations", NULL));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &rule);)
        if (index-- == 0)
            return rule;
    return (struct pl_span){0};
}

static void add_member(struct editor *e, const struct adoption *a)
{
    char who[NAME_SIZE];
    if (!has_room(e, "clients") || pl_span_contains(get(e, "quotas", NULL), "\"owner/"))
        return;
    add_principal(who, e, "clients", "member", a->member, a->team);
    for (size_t i = 0; rule_at(e, i).n; i++)
        if (pl_span_contains(pl_json_member(rule_at(e, i), "to"), "\"owner/"))
            append(e, pl_json_member(rule_at(e, i), "to"), who);
}

/* Whether the owner could act under this guard without anybody's approval. */
static bool is_owners(struct pl_span guard)
{
    return pl_span_contains(pl_json_member(guard, "by"), "\"owner/") &&
           !pl_json_member(guard, "approvals").n;
}

static void add_administrators(struct editor *e, const struct adoption *a)
{
    char who[NAME_SIZE], text[256];
    if (!has_room(e, "managers") ||
        pl_span_contains(get(e, "operations", NULL), "\"id\":\"team-admins\""))
        return;
    add_principal(who, e, "managers", "group", "admins", a->team);
    snprintf(text, sizeof(text),
             "{\"allow\":[\"describe\",\"list\",\"read_policy\",\"audit\"],"
             "\"id\":\"team-admins\",\"to\":[%s]}",
             who);
    append(e, get(e, "operations", NULL), text);
    if (may_change(e, "staging") && is_owners(get(e, "staging", NULL)))
        append(e, get(e, "staging", "by"), who);
    if (!may_change(e, "mutability"))
        return;
    if (is_owners(get(e, "mutability", "narrow")))
        append(e, pl_json_member(get(e, "mutability", "narrow"), "by"), who);
    snprintf(text, sizeof(text), "{\"by\":[%s]}", who);
    if (is_owners(get(e, "mutability", "transfer")))
        append(e, pl_json_member(get(e, "mutability", "transfer"), "by"), who);
    else if (!may_change(e, "transfer") && is_owners(get(e, "mutability", "vault_profiles")))
        set(e, get(e, "mutability", NULL), "transfer", text);
}

/* ---- The owner ------------------------------------------------------------------------------- */

/* Returns the number of owners, and in *out the entry with this key, from its name to its end. */
static size_t find_owner(struct pl_span *out, char out_name[static 32], const struct editor *e,
                         const char *key)
{
    struct pl_span name, value;
    struct pl_json j;
    size_t n = 0;
    pl_json_init(&j, get(e, "principals", "owner"));
    for (pl_json_object(&j); pl_json_key(&j, &name) && pl_json_raw(&j, &value); n++) {
        if (!pl_span_contains(pl_json_member(value, "spki_sha256"), key))
            continue;
        const size_t before = name.n + strlen("\"\":");
        *out = pl_span(value.p - before, before + value.n);
        snprintf(out_name, 32, "%.*s", (int)name.n, (const char *)out->p + 1);
    }
    return n;
}

static void prepare(struct editor *e, const struct adoption *a, size_t owners)
{
    char profiles[128];
    snprintf(profiles, sizeof(profiles), "{\"team\":{\"team\":\"%s\"}}", a->team);
    if (may_change(e, "vault_profiles"))
        set(e, pl_wr_span(&e->text), "vault_profiles", profiles);
    if (owners > 1 || pl_span_contains(get(e, "principals", NULL), a->team))
        return;
    add_member(e, a);
    add_administrators(e, a);
}

/* The entry is renamed to "team" unless something refers to its name. */
static void replace_owner(struct editor *e, const struct adoption *a, struct pl_span entry,
                          const char *name, size_t owners)
{
    char text[256];
    snprintf(text, sizeof(text), "\"owner/%s\"", name);
    const bool keeps_name = owners > 1 || pl_span_contains(pl_wr_span(&e->text), text);
    snprintf(text, sizeof(text), "\"%s\":{\"kind\":\"team\",\"team\":\"%s\"}",
             keeps_name ? name : "team", a->team);
    splice(e, entry, pl_span_str(text));
}

pl_err adopted_policy(struct pl_wr *out, char out_owner[static 32], struct pl_span policy,
                      const char *owner_key, const struct adoption *a, enum adoption_step step)
{
    struct editor e = {.text = pl_wr_heap(TEXT_BYTES)};
    struct pl_span entry = {0};
    e.error = pl_jcs(&e.text, policy);
    const size_t owners = find_owner(&entry, out_owner, &e, owner_key);
    if (!entry.n || !may_change(&e, "principals.owner"))
        e.error = PL_FAIL(TEAM_CHANGE);
    else if (step == ADOPT_PREPARE)
        prepare(&e, a, owners);
    else
        replace_owner(&e, a, entry, out_owner, owners);
    *out = e.text;
    return e.error;
}
