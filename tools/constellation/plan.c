/* Planning a change: every check that can refuse it comes before anything is written or sent. */
#include "platform/platform.h"
#include "policy/config.h"
#include "private/customers.h"
#include "tools/constellation/constellation.h"
#include "tools/constellation/others.h"
#include "tools/constellation/providers.h"
#include "tools/constellation/ssh.h"
#include "tools/image/image.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

enum { FACT_SIZE = 129, ANCHOR_BYTES = 2 << 20, OPEN_KEYS_MAX = 200000 };
enum { LEFT_MAX = 8 }; /* of the vaults in a change that plan_again() can repeat */

struct fact {
    char text[FACT_SIZE];
};

static struct fact fact(const struct member *m, const char *name)
{
    struct fact f;
    tool_json_text(f.text, sizeof(f.text), pl_span_str(m->evidence), name);
    return f;
}

static bool same_fact(const struct member *a, const struct member *b, const char *name)
{
    return strcmp(fact(a, name).text, fact(b, name).text) == 0;
}

static int refuse(const struct constellation *c, const char *what, const char *why)
{
    return tool_fail_with(c->t, what, PL_FAIL(CONSTELLATION_MEMBER), "%s", why);
}

int constellation_confirm(struct tool *t, const char *question)
{
    char answer[8] = "";
    if (tool_flag(t, "yes"))
        return -1;
    if (!isatty(STDIN_FILENO))
        return tool_usage(t, "%s Nothing was changed; answer at a terminal, or give --yes",
                          question);
    fprintf(stderr, "%s Type yes: ", question);
    if (fgets(answer, sizeof(answer), stdin) && strcmp(answer, "yes\n") == 0)
        return -1;
    tool_note(t, "nothing was changed");
    return TOOL_REFUSED;
}

/* ---- Additions ------------------------------------------------------------------------------- */

static int check_newcomer(const struct constellation *c, const struct member *m,
                          const char *operator_id)
{
    const bool is_new = member_has_root(m, NO_ROOT);
    if (!pl_span_is(pl_json_member(pl_span_str(m->evidence), "debug"), "false"))
        return tool_fail(c->t, m->endpoint, PL_FAIL(PROFILE_DEBUG));
    if (c->derived && c->r.no_witnesses && member_has_root(m, c->r.root))
        return -1; /* it was started with config.json */
    if (tool_operator_fits(fact(m, "operator").text, operator_id))
        return is_new
                   ? -1
                   : refuse(c, m->endpoint,
                            "this vault is already initialised; start one with an empty directory");
    if (!is_new)
        return tool_fail(c->t, m->endpoint, PL_FAIL(CONFIG_OPERATOR));
    tool_fail_as(c->t, m->endpoint, PL_FAIL(CONFIG_OPERATOR),
                 "its first start named another operator, which cannot change. It has no keys yet: "
                 "correct its `operator`, and start it with an empty directory or data disk");
    return tool_exit_of(PL_E_CONFIG_OPERATOR);
}

/* A member that answers at another address has moved, unless it still answers at its own. */
static int add_known(struct constellation *c, struct member *known, const struct member *seen)
{
    const bool has_moved = strcmp(known->endpoint, seen->endpoint) != 0;
    if (known->unseen && !has_moved && c->quorum_lost)
        return refuse(c, seen->endpoint,
                      "this vault was not lost, and answers again; repeat the command");
    if (known->unseen)
        memcpy(known->evidence, seen->evidence, sizeof(known->evidence));
    known->unseen = 0;
    known->is_named = true;
    const pl_err at_own_address = member_await(c, known); /* --ssh may just have started it */
    if (!has_moved)
        return -1;
    if (at_own_address == PL_OK)
        return tool_fail_with(c->t, seen->endpoint, PL_FAIL(CONSTELLATION_MEMBER),
                              "this is the same vault as %s", known->endpoint);
    tool_note(c->t, "vault %.8s has moved from %s to %s", known->id, known->endpoint,
              seen->endpoint);
    memcpy(known->endpoint, seen->endpoint, sizeof(known->endpoint));
    c->pending = true;
    return -1;
}

static int add_one(struct constellation *c, const char *address, const char *operator_id)
{
    struct record *r = &c->r;
    if (r->members == sizeof(r->member) / sizeof(*r->member))
        return refuse(c, address, "there are too many vaults");
    struct member *m = &r->member[r->members];
    *m = (struct member){.joins = true, .is_named = true};
    if (!endpoint_of(m->endpoint, address))
        return tool_usage(c->t, "%s is not an address; give HOST or HOST:PORT", address);
    const pl_err e = member_inspect(m, c->app, c->team.team != NULL);
    if (image_awaits_enrolment(m->endpoint, e)) {
        tool_fail_as(c->t, m->endpoint, e, IMAGE_NOT_ENROLLED);
        return tool_exit_of(pl_err_code(e));
    }
    if (e != PL_OK)
        return tool_app_fail(c->t, c->app, m->endpoint, e);
    struct member *known = record_find(r, m->id);
    if (known)
        return add_known(c, known, m);
    const int code = check_newcomer(c, m, operator_id);
    if (code >= 0)
        return code;
    r->members++;
    c->pending = true;
    return -1;
}

static bool names_builds(const struct tool *t)
{
    return tool_nth_if_taken(t, "measurement", 0) || tool_nth_if_taken(t, "build", 0);
}

static bool is_expected(const struct tool *t, const struct builds *given, const struct member *m)
{
    const char *one;
    for (size_t i = 0; i < given->n; i++)
        if (strcmp(given->build[i].value[0], fact(m, "main_measurement").text) == 0)
            return true;
    for (unsigned i = 0; (one = tool_nth(t, "measurement", i)); i++)
        if (strcasecmp(one, fact(m, "main_measurement").text) == 0)
            return true;
    return false;
}

/* By default, a vault must run what a member runs. The first vault of all sets that. */
static bool runs_trusted_program(const struct constellation *c, const struct builds *given,
                                 const struct member *m)
{
    if (names_builds(c->t))
        return is_expected(c->t, given, m);
    if (ssh_is_wanted(c->t)) /* ssh_confirm() has compared it with what its host reports */
        return true;
    if (c->quorum_lost) /* no member may be left to compare it with */
        return profiles_accept_newcomer(tool_roster_field(&c->team, "vault_profiles"), m);
    if (c->team.team && pl_team_has_customers(c->team.team) && /* the quorum has announced it */
        profiles_accept(tool_roster_field(&c->team, "vault_profiles"), m))
        return true;
    for (const struct member *other = c->r.member; other <= m; other++)
        if ((!other->joins || other == c->r.member) && same_fact(other, m, "main_measurement"))
            return true;
    return false;
}

static void describe(const struct constellation *c, const struct member *m)
{
    const bool readable = strcmp(fact(m, "memory").text, "host_readable") == 0;
    const struct fact provider = fact(m, "provider");
    tool_note(c->t, "%s: vault %.16s on %s%s%s, measurement %s%s", m->endpoint, m->id,
              fact(m, "tee").text, *provider.text ? " at " : "", provider.text,
              fact(m, "main_measurement").text, readable ? "; its host can read its memory" : "");
    for (const struct member *other = c->r.member; other < m; other++)
        if (same_fact(other, m, "platform"))
            tool_note(c->t, "%s is on the same machine as %s; a key never has shares on both",
                      m->endpoint, other->endpoint);
}

static int refuse_build(const struct constellation *c, const struct member *m)
{
    if (!names_builds(c->t))
        return tool_fail_with(c->t, m->endpoint, PL_FAIL(CONFIG_PROGRAM), "it runs %s",
                              fact(m, "main_measurement").text);
    tool_fail_as(c->t, m->endpoint, PL_FAIL(CONFIG_PROGRAM),
                 "it runs %s, which is not a build that you named; check which build the host "
                 "started, and which one your --build or --measurement describes",
                 fact(m, "main_measurement").text);
    return tool_exit_of(PL_E_CONFIG_PROGRAM);
}

static int check_sealed(const struct constellation *c, size_t first_new)
{
    if (!c->team.team || !pl_team_has_customers(c->team.team) || c->order.force)
        return -1;
    for (size_t i = first_new; i < c->r.members; i++) {
        if (member_is_sealed(&c->r.member[i]))
            continue;
        tool_fail_as(
            c->t, c->r.member[i].endpoint, PL_FAIL(CONSTELLATION_MEMBER),
            "the team can open this vault, so its customers would never use it; start it as a "
            "sealed vault with an empty disk, or give --force");
        return TOOL_REFUSED;
    }
    return -1;
}

int plan_additions(struct constellation *c, const char *const *address, size_t n)
{
    char operator_id[HEX_SIZE], failed[PATH_MAX] = "";
    const size_t before = c->r.members;
    const pl_err e = tool_operator(operator_id, &c->h, NULL, failed);
    struct builds given = {.n = 0};
    int code = e == PL_OK ? builds_given(&given, c->t) : tool_fail(c->t, failed, e);
    struct ssh_hosts hosts = {.n = 0};
    if (code < 0 && ssh_is_wanted(c->t))
        code = ssh_enrol(&hosts, c, address, n);
    for (size_t i = 0; code < 0 && i < n; i++)
        code = add_one(c, address[i], operator_id);
    for (size_t i = 0; code < 0 && hosts.n && i < c->r.members; i++)
        code = c->r.member[i].is_named ? ssh_confirm(c, &hosts, &c->r.member[i]) : -1;
    for (size_t i = before; code < 0 && !c->order.builds && i < c->r.members; i++) {
        const struct member *m = &c->r.member[i];
        describe(c, m);
        if (!runs_trusted_program(c, &given, m))
            code = refuse_build(c, m);
    }
    return code < 0 ? check_sealed(c, before) : code;
}

/* ---- Removals -------------------------------------------------------------------------------- */

int plan_removal(struct constellation *c, struct member *m, const char *successor)
{
    const struct member *next = successor ? record_find(&c->r, successor) : NULL;
    if (successor && (!next || next == m))
        return refuse(c, successor, "a successor must be another vault of this constellation");
    const pl_err health = m->unseen ? m->unseen : member_await(c, m);
    /* Such a vault still runs, and cannot be retired. A faulty one must not prevent its removal. */
    if (pl_err_code(health) == PL_E_VAULT_RELEASE && !c->order.force)
        return tool_fail(c->t, m->endpoint, health);
    m->leaves = true;
    m->retires = health == PL_OK;
    snprintf(m->successor, sizeof(m->successor), "%s", next ? next->id : "");
    c->pending = true;
    return -1;
}

static bool passes_address_on(const struct constellation *c, const struct member *m)
{
    for (const struct member *other = c->r.member; other < c->r.member + c->r.members; other++)
        if (!other->leaves && strcasecmp(other->endpoint, m->endpoint) == 0)
            return true;
    return false;
}

/* The team does not record which addresses its invitations have named. */
static void warn_of_invitations(const struct constellation *c)
{
    if (!c->team.team || !pl_team_has_customers(c->team.team))
        return;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++)
        if (m->leaves && !passes_address_on(c, m))
            tool_note(c->t,
                      "warning: no vault takes over the address %s, and a customer's machines boot "
                      "only while a vault has one of the addresses in its invitation",
                      m->endpoint);
}

/* An application that has saved no list finds the vaults only at the addresses in its anchor. */
static void warn_of_anchors(struct constellation *c)
{
    struct pl_wr anchor PL_CLEANUP(pl_wr_free) = {0};
    char path[PATH_MAX], source[128];
    size_t staying = 0, leaving = 0;
    struct pl_json j;
    tool_path(path, &c->h, "anchor.json");
    if (!tool_exists(path) || tool_read(&anchor, path, ANCHOR_BYTES) != PL_OK)
        return;
    pl_json_init(&j, pl_json_member(pl_wr_span(&anchor), "sources"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_str(&j, source, sizeof(source), 0, NULL);)
        for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++)
            *(m->leaves ? &leaving : &staying) += strcasecmp(m->endpoint, source) == 0;
    if (leaving && !staying)
        tool_note(c->t,
                  "this removes the last address that %s names. An application that has not saved "
                  "a recent vault list then needs a vault's address in PLEIAD_VAULT_LIST, or a new "
                  "anchor from pleiad %s anchor",
                  path, c->team.team ? "team" : "vault-list");
}

/* ---- The result ------------------------------------------------------------------------------ */

static int check_member(struct constellation *c, const struct member *m)
{
    const struct member *successor = *m->successor ? record_find(&c->r, m->successor) : NULL;
    if (successor && successor->leaves)
        return refuse(c, successor->endpoint, "a successor must be a vault that stays");
    if (m->leaves)
        return -1;
    for (const struct member *other = m + 1; other < c->r.member + c->r.members; other++)
        if (!other->leaves && strcmp(other->endpoint, m->endpoint) == 0)
            return refuse(c, m->endpoint,
                          "a new vault answers at a member's address; name that with --replace");
    if (m->joins || (c->quorum_lost && !m->unseen))
        return -1;
    const struct health h = member_health(c, m);
    if (h.error != PL_OK || m->unseen)
        return member_must_answer(c, m, h.error != PL_OK ? h.error : m->unseen);
    if (strcmp(h.root, c->r.root) != 0)
        return tool_fail_with(c->t, m->endpoint, PL_FAIL(CONSTELLATION_PENDING),
                              "it has another configuration");
    return -1;
}

static int check_counts(const struct constellation *c)
{
    const size_t staying = record_staying(&c->r);
    size_t running = 0;
    if (staying == 0 || staying > MEMBERS_MAX)
        return refuse(c, c->r.name, "a constellation has 1 to 32 vaults");
    if (c->r.no_witnesses)
        return -1;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++)
        running += m->retires || (!m->leaves && !m->joins);
    const bool resized = staying < c->r.members || c->r.config.n == 0;
    if (resized && staying < MEMBERS_SAFE && !c->order.force)
        return refuse(c, c->r.name,
                      "with fewer than 4 vaults, losing one stops the others for good; add "
                      "another, or give --force");
    if (c->r.config.n && pl_witness_margin(running, c->r.witnesses_needed) < 0 && !c->quorum_lost)
        return refuse(c, c->r.name,
                      c->team.team
                          ? "too few vaults are running to witness the change; start the others, "
                            "and only if they are lost for good, name them all with `pleiad "
                            "constellation add --replace`"
                          : "too few vaults are running to witness the change");
    return -1;
}

/* Under the new configuration, the present members must be a quorum by themselves. Vaults without a
 * quorum accept no further change, so newcomers that are lost, or that only this machine can
 * reach, would otherwise stop them for good. */
static int check_growth(const struct constellation *c)
{
    size_t kept = 0;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++)
        kept += !m->leaves && !m->joins;
    if (kept == record_staying(&c->r) || pl_witness_margin(kept, c->r.witnesses_needed) >= 0 ||
        c->order.force)
        return -1;
    return refuse(c, c->r.name,
                  "the present vaults would stop unless they can reach the new ones; add one vault "
                  "at a time, or give --force");
}

static int check_members(struct constellation *c)
{
    int code = check_counts(c);
    if (code < 0)
        code = providers_check(c);
    for (size_t i = 0; code < 0 && i < c->r.members; i++)
        code = check_member(c, &c->r.member[i]);
    if (code >= 0)
        return code;
    if (record_staying(&c->r) == c->r.members)
        return losses_check_addition(c);
    warn_of_anchors(c);
    warn_of_invitations(c);
    return c->order.restores ? -1 : losses_check_removal(c); /* its confirmation reports losses */
}

static void put_creator(struct pl_jw *j, const char *hash)
{
    pl_jw_open(j, '{');
    pl_jw_put_text(j, "kind", "key");
    pl_jw_put_text(j, "spki_sha256", hash);
    pl_jw_close(j, '}');
}

/* The owner has another key at each vault, and each of them is listed. Limits stay as they were. */
static pl_err put_create(struct pl_jw *j, const struct constellation *c)
{
    static const char *const limits[] = {"keys_per_owner", "keys_of_anyone"};
    const struct pl_span before = record_setting(&c->r, "create");
    pl_jw_put_open(j, "create", '{');
    for (size_t i = 0; i < sizeof(limits) / sizeof(*limits); i++)
        if (pl_json_member(before, limits[i]).n)
            pl_jw_put_raw(j, limits[i], pl_json_member(before, limits[i]));
    if (c->r.open_creation &&
        !before.n) { /* the owner creates as `anyone`, with an owner's limit */
        pl_jw_put_u64(j, "keys_of_anyone", OPEN_KEYS_MAX);
    }
    pl_jw_put_open(j, "allow", '[');
    if (c->r.open_creation)
        pl_jw_raw(j, PL_LIT("{\"kind\":\"anyone\"}"));
    for (size_t i = 0; i < c->r.creators; i++)
        put_creator(j, c->r.creator[i]);
    for (size_t i = 0; !c->team.team && !c->r.open_creation && i < c->r.members; i++) {
        const struct member *m = &c->r.member[i];
        uint8_t id[PL_ID_BYTES], hash[PL_ID_BYTES];
        char hex[HEX_SIZE];
        PL_TRY(pl_unhex(id, sizeof(id), pl_span_str(m->id)));
        PL_TRY(pl_app_owner_sha256(hash, c->app, id));
        pl_hex(hex, PL_ARR(hash));
        if (!m->leaves && record_creator(&c->r, hex) == c->r.creators)
            put_creator(j, hex);
    }
    pl_jw_close(j, ']');
    pl_jw_close(j, '}');
    return PL_OK;
}

/* Only a vault that can be told so is retired. The witnesses keep cosigning for a retired log, and
 * must not do that for a lost host that may come back with its old configuration. */
static void put_retired(struct pl_jw *j, const struct record *r, const struct tool_witness *all)
{
    pl_jw_put_open(j, "retired", '[');
    for (size_t i = 0; i < r->members; i++)
        if (r->member[i].retires)
            pl_jw_text(j, all[i].log);
    pl_jw_close(j, ']');
}

struct draft {
    struct tool_witness all[2 * MEMBERS_MAX];
    struct tool_witnesses staying;
};

static pl_err put_witnessing(struct pl_jw *j, struct draft *d, const struct constellation *c)
{
    const struct record *r = &c->r;
    for (size_t i = 0; i < r->members; i++) {
        const struct member *m = &r->member[i];
        if (m->unseen)
            continue; /* it leaves */
        PL_TRY(tool_witness_of(&d->all[i], m->endpoint, pl_span_str(m->evidence)));
        if (c->quorum_lost && !m->joins) /* it is the team's, under whichever configuration */
            *d->all[i].operator_id = '\0';
        if (!m->leaves)
            d->staying.of[d->staying.n++] = d->all[i];
    }
    d->staying.vaults = d->staying.n;
    /* Under a third of the witnesses may be faulty, so that larger sets also gain availability. */
    PL_TRY(tool_witnesses_count(&d->staying, d->staying.n < 2 ? 0 : (int)(d->staying.n - 2) / 3));
    pl_jw_put_text(j, "vault_witnesses", r->pin_witnesses ? "pinned" : "rotating");
    put_retired(j, r, d->all);
    return c->quorum_lost ? lost_put_survivors(j, c) : PL_OK;
}

static pl_err put_changes(struct pl_wr *out, struct draft *d, const struct constellation *c)
{
    const struct record *r = &c->r;
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "name", r->name);
    PL_TRY(r->no_witnesses ? PL_OK : put_witnessing(&j, d, c));
    if (r->config.n == 0 && !r->endless_log) { /* later configurations keep what they have */
        pl_jw_put_raw(&j, "limits", PL_LIT("{\"log_days\":365,\"archive_days\":30}"));
    }
    if (c->roots.n)
        pl_jw_put_raw(&j, "roots", pl_wr_span(&c->roots));
    PL_TRY(put_create(&j, c));
    pl_jw_close(&j, '}');
    return pl_wr_end(out);
}

/* Whether each setting of one configuration is the same in another. Both are canonical. */
static bool settings_are_in(struct pl_span document, struct pl_span other)
{
    char name[PL_JSON_KEY_BYTES + 1];
    struct pl_span key, value;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(document, "config"));
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        snprintf(name, sizeof(name), "%.*s", (int)key.n, (const char *)key.p);
        const bool exempt =
            pl_span_is(key, "serial") || pl_span_is(key, "replaces") || pl_span_is(key, "retired");
        pl_json_raw(&j, &value);
        if (!exempt && !pl_span_eq(value, pl_json_member(pl_json_member(other, "config"), name)))
            return false;
    }
    return true;
}

struct freezes {
    bool some, all; /* of the keys that the team does not own alone */
};

static pl_err sign(struct constellation *c, const char *with, char failed[static PATH_MAX],
                   struct freezes *out)
{
    static struct draft d;
    struct pl_wr changes PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    struct pl_wr config PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    c->same_config = c->r.no_witnesses && c->r.config.n && !c->order.configures && !c->lacks_config;
    if (c->same_config)
        return PL_OK;
    memset(&d, 0, sizeof(d));
    PL_TRY(put_changes(&changes, &d, c));
    const struct tool_config_files files = {.with = with,
                                            .previous = pl_wr_span(&c->r.config),
                                            .defaults = pl_wr_span(&changes),
                                            .out_freezes = &out->some,
                                            .out_freezes_all = &out->all};
    PL_TRY(tool_config_make(c->t, &c->h, &d.staying, &files, &config, failed));
    /* A team repeats a command once its request is signed, which must not need another. */
    c->pending = !c->team.team || c->lacks_config ||
                 !settings_are_in(pl_wr_span(&config), files.previous) ||
                 !settings_are_in(files.previous, pl_wr_span(&config));
    return c->pending ? record_set_config(&c->r, pl_wr_span(&config)) : PL_OK;
}

/* Whether retiring this set of the vaults that have left gives the configuration with that root. */
static bool gives_root(struct pl_wr *out, struct draft *d, struct constellation *c,
                       unsigned retired, const char *root)
{
    struct pl_wr changes PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    const size_t staying = record_staying(&c->r);
    char failed[PATH_MAX];
    for (size_t i = staying; i < c->r.members; i++)
        c->r.member[i].retires = retired >> (i - staying) & 1;
    memset(&d->staying, 0, sizeof(d->staying));
    pl_wr_free(out);
    *out = pl_wr_heap(PL_CONFIG_BYTES);
    if (put_changes(&changes, d, c) != PL_OK)
        return false;
    const struct tool_config_files files = {
        .previous = pl_wr_span(&c->r.config), .defaults = pl_wr_span(&changes), .quiet = true};
    return tool_config_make(c->t, &c->h, &d->staying, &files, out, failed) == PL_OK &&
           config_has_root(pl_wr_span(out), root);
}

static bool has_log(const struct record *r, const char *log)
{
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        if (pl_span_contains(pl_span_str(m->evidence), log))
            return true;
    return false;
}

/* The roster does not say which vaults were running when they left, so each choice is tried. */
bool plan_again(struct pl_wr *out, struct constellation *c, const char *root)
{
    static struct draft d;
    struct record *r = &c->r;
    unsigned left = 0;
    struct pl_span witness;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(record_setting(r, "witnesses"), "list"));
    for (pl_json_array(&j); left < LEFT_MAX && pl_json_item(&j) && pl_json_raw(&j, &witness);) {
        char *log = d.all[r->members].log;
        tool_json_text(log, sizeof(d.all->log), witness, "log");
        if (!*log || has_log(r, log))
            continue;
        r->member[r->members++] = (struct member){.leaves = true, .unseen = PL_FAIL(VAULT_OTHER)};
        left++;
    }
    for (unsigned retired = 1U << left; retired-- > 0;)
        if (gives_root(out, &d, c, retired, root))
            return true;
    return false;
}

static const char *first_question(const struct constellation *c)
{
    const bool unverified =
        tool_takes(c->t, "measurement") && !names_builds(c->t) && !ssh_is_wanted(c->t);
    if (!c->team.team || c->appoints_custodians || tool_roster_field(&c->team, "custodians").n)
        return unverified ? "Is this the measurement of the build that you trust?" : NULL;
    tool_note(c->t, "the team has no custodians, so updating two hosts at once can destroy every "
                    "key, and there can be no backup; have each reply to an invitation "
                    "with `pleiad join --custodian`, and give the replies to `pleiad team add`");
    return unverified ? "Is this the measurement of the build that you trust, and do you accept "
                        "the risk of having no custodians?"
                      : "Go on without custodians?";
}

static const char *question(const struct constellation *c, bool first, bool freezes)
{
    if (c->quorum_lost)
        return lost_warn(c);
    for (size_t i = 0; i < c->r.members; i++)
        if (c->r.member[i].retires ||
            (c->r.member[i].leaves && pl_err_code(c->r.member[i].unseen) == PL_E_VAULT_LOCKED))
            return "A removed vault never serves its keys again. Remove it?";
    if (freezes)
        return "Freeze these keys?";
    if (!c->r.pin_witnesses && tool_takes(c->t, "allow") && tool_nth(c->t, "allow", 0))
        return "Without --pin-witnesses, you could roll back another owner's key and its quota "
               "without freezing it. Has that owner agreed?";
    return first && !c->order.unattended ? first_question(c) : NULL;
}

static int check_with(const struct constellation *c, const char *with)
{
    static const char *const managed[] = {"witnesses", "vault_witnesses", "authority", "name",
                                          "survivors"};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const pl_err e = with ? tool_read(&text, with, PL_CONFIG_BYTES) : PL_OK;
    for (size_t i = 0; with && e == PL_OK && i < sizeof(managed) / sizeof(*managed); i++)
        if (pl_json_member(pl_wr_span(&text), managed[i]).n)
            return tool_usage(c->t, "%s: \"%s\" is managed by this command; leave it out", with,
                              managed[i]);
    return e == PL_OK ? -1 : tool_fail(c->t, with, e);
}

int plan_configuration(struct constellation *c, const char *with)
{
    char failed[PATH_MAX] = "configuration";
    struct profiles profiles PL_CLEANUP(profiles_free) = {0};
    const bool first = c->r.config.n == 0;
    const struct others others = others_allowed(c);
    struct freezes freezes = {0};
    int code = check_with(c, with);
    if (code < 0)
        code = check_members(c);
    if (code >= 0)
        return code;
    pl_err e = profiles_draft(&profiles, &c->r, false);
    if (e != PL_OK)
        return refuse(c, c->r.name,
                      pl_err_code(e) == PL_E_JSON_LENGTH
                          ? "a roster has at most 8 profiles; withdraw an enrolment authority first"
                          : "the vaults on one kind of TEE must have one root of trust");
    e = sign(c, with, failed, &freezes);
    if (e != PL_OK)
        return c->quorum_lost ? tool_use_fail(c->t, failed, e) : tool_fail(c->t, failed, e);
    if (!c->pending)
        return -1;
    code = first || c->quorum_lost ? -1 : check_growth(c);
    if (code < 0 && !c->same_config)
        others_tell_configuration(c, &others, freezes.all);
    const char *ask = question(c, first, freezes.some);
    return code < 0 && ask && !c->order.unattended ? constellation_confirm(c->t, ask) : code;
}

int plan_unwitnessed(struct constellation *c)
{
    char failed[PATH_MAX] = "configuration";
    struct freezes freezes = {0};
    const pl_err e = sign(c, NULL, failed, &freezes);
    return e == PL_OK ? -1 : tool_fail(c->t, failed, e);
}
