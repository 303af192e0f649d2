#include "tools/constellation/providers.h"
#include "attest/tpm/provider.h"
#include "private/cleanup.h"
#include "tools/constellation/constellation.h"
#include "tools/seats.h"

#include <stdlib.h>
#include <string.h>

#define MAJORITY " will host a majority of the vaults, so it alone can use every key"

enum { CAVEAT_SIZE = 1024, SHORT_ID = 8 };

static enum pl_provider provider_of(const struct member *m)
{
    char name[16];
    tool_json_text(name, sizeof(name), pl_span_str(m->evidence), "provider");
    return m->unseen ? PL_PROVIDER_NONE : pl_provider_parse(pl_span_str(name));
}

static size_t will_host(const struct record *r, enum pl_provider provider)
{
    size_t n = 0;
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        n += !m->leaves && provider_of(m) == provider;
    return n;
}

/* The provider that will host enough vaults to open the others, or NONE. */
static enum pl_provider next_majority(const struct record *r)
{
    for (enum pl_provider one = PL_PROVIDER_NONE + 1; one < PL_PROVIDER_COUNT; one++)
        if (2 * will_host(r, one) > record_staying(r))
            return one;
    return PL_PROVIDER_NONE;
}

/* Appends a sentence for each provider that will have a majority, or the roster's default
 * threshold. The next repair gives it those shares without asking anybody. */
static void put_warnings(struct pl_wr *w, const struct record *r, struct pl_span roster)
{
    uint64_t threshold = 0;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(roster, "threshold"));
    pl_json_u53(&j, PL_VAULTS_MAX, &threshold);
    for (enum pl_provider one = PL_PROVIDER_NONE + 1; one < PL_PROVIDER_COUNT; one++) {
        const bool has_majority = one == next_majority(r);
        if (!has_majority && (threshold < 2 || will_host(r, one) < threshold))
            continue;
        pl_wr_str(w, w->n ? " WARNING: " : "WARNING: ");
        pl_wr_str(w, pl_provider_text(one));
        pl_wr_str(w, has_majority ? MAJORITY "."
                                  : " will host enough vaults to use keys of the default threshold "
                                    "alone.");
    }
}

/* ---- Proposing ------------------------------------------------------------------------------- */

/* A vault that does not answer may have been that provider's. */
static bool may_have_had_majority(const struct record *r, enum pl_provider provider)
{
    size_t all = 0;
    size_t hosted = 0;
    for (const struct member *m = r->member; m < r->member + r->members; m++) {
        all += !m->joins;
        hosted += !m->joins && (m->unseen || provider_of(m) == provider);
    }
    return 2 * hosted > all;
}

int providers_check(const struct constellation *c)
{
    const enum pl_provider provider = next_majority(&c->r);
    if (!c->team.team || !provider)
        return -1;
    tool_note(c->t, "warning: %s" MAJORITY "; rules of --diversity may also stop repairs",
              pl_provider_text(provider));
    if (c->r.config.n == 0 || c->order.force || may_have_had_majority(&c->r, provider))
        return -1;
    return tool_fail_with(c->t, c->r.name, PL_FAIL(CONSTELLATION_MEMBER),
                          "choose a vault at another provider, or give --force");
}

void providers_tell_signers(struct constellation *c)
{
    static char caveat[CAVEAT_SIZE];
    char text[CAVEAT_SIZE] = "";
    struct pl_wr w = pl_wr_fixed(text, sizeof(text) - 1);
    bool changes = false;
    pl_wr_str(&w, c->team.caveat ? c->team.caveat : "");
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        changes |= m->joins || m->leaves;
        if (!m->joins || !provider_of(m))
            continue;
        pl_wr_str(&w, w.n ? " Vault " : "Vault ");
        pl_wr_bytes(&w, pl_span(m->id, SHORT_ID));
        pl_wr_str(&w, " is at ");
        pl_wr_str(&w, pl_provider_text(provider_of(m)));
        pl_wr_str(&w, ".");
    }
    if (changes)
        put_warnings(&w, &c->r, tool_roster(&c->team));
    if (w.n)
        c->team.caveat = memcpy(caveat, text, sizeof(text));
}

/* ---- Signing --------------------------------------------------------------------------------- */

static bool lists_vault(struct pl_span vaults, const char *id)
{
    struct pl_span item;
    struct pl_json j;
    pl_json_init(&j, vaults);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);) {
        char listed[HEX_SIZE];
        tool_json_text(listed, sizeof(listed), item, "vault_id");
        if (strcmp(listed, id) == 0)
            return true;
    }
    return false;
}

/* Takes the vault that an item of the roster names, with its evidence if that is verified. */
static void inspect(struct member *m, struct pl_app *app, struct pl_span item)
{
    char id[HEX_SIZE];
    tool_json_text(id, sizeof(id), item, "vault_id");
    tool_json_text(m->endpoint, sizeof(m->endpoint), item, "endpoint");
    const pl_err e = member_inspect(m, app, true);
    if (e != PL_OK)
        m->unseen = e;
    else if (strcmp(id, m->id) != 0)
        m->unseen = PL_FAIL(VAULT_OTHER);
    memcpy(m->id, id, sizeof(id));
}

static bool awaits_authority(const struct member *m)
{
    return m->unseen && pl_err_code(m->unseen) == PL_E_UNTRUSTED_ROOT;
}

static void show_vault(FILE *out, const struct member *m)
{
    if (m->unseen)
        (void)fprintf(out, "provider   NOT VERIFIED for the vault %.16s: %s\n", m->id,
                      pl_code_text(pl_err_code(m->unseen)));
    else if (m->joins)
        (void)fprintf(out, "provider   %s for the new vault %.16s, as its evidence shows\n",
                      pl_provider_text(provider_of(m)), m->id);
}

/* The usual cases take one line for all vaults. */
static void show_members(FILE *out, const struct record *r)
{
    size_t awaiting = 0, joining = 0, unnamed = 0;
    for (const struct member *m = r->member; m < r->member + r->members; m++) {
        awaiting += awaits_authority(m);
        joining += m->joins && !m->unseen;
        unnamed += m->joins && !m->unseen && provider_of(m) == PL_PROVIDER_NONE;
    }
    const bool are_unnamed = unnamed > 1 && unnamed == joining;
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        if (m->unseen ? !awaits_authority(m) : !are_unnamed)
            show_vault(out, m);
    if (are_unnamed)
        (void)fprintf(out, "provider   none for the %zu new vaults, as their evidence shows\n",
                      unnamed);
    if (awaiting)
        (void)fprintf(
            out,
            "provider   NOT VERIFIED for %zu vault%s, which is usual with a new enrolment "
            "authority and no reason to stop\n",
            awaiting, awaiting == 1 ? "" : "s");
}

static pl_err show_vaults(FILE *out, const struct tool *t, struct pl_span before,
                          struct pl_span next)
{
    char warnings[CAVEAT_SIZE] = "";
    struct pl_wr w = pl_wr_fixed(warnings, sizeof(warnings) - 1);
    struct record *r PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*r));
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    struct tool_home h;
    struct pl_span item;
    struct pl_json j;
    PL_REQUIRE(r, NO_MEMORY);
    PL_REQUIRE(tool_takes(t, "dir") && pl_team_is_folder(tool_home_name(t)), TEAM_FOLDER);
    PL_TRY(tool_home(&h, t, false));
    PL_TRY(tool_team_open(&team, &h));
    pl_app_redial(team.app, false);
    pl_json_init(&j, pl_json_member(next, "vaults"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);) {
        PL_REQUIRE(r->members < MEMBERS_MAX, JSON_LENGTH);
        struct member *m = &r->member[r->members++];
        inspect(m, team.app, item);
        m->joins = !lists_vault(before, m->id);
    }
    show_members(out, r);
    put_warnings(&w, r, next);
    if (w.n)
        (void)fprintf(out, "provider   %s\n", warnings);
    return PL_OK;
}

void providers_show(FILE *out, const struct tool *t, const struct pl_approval *request)
{
    if (strcmp(pl_approval_about(request)->op, "roster") != 0)
        return;
    const struct pl_span next = tool_span(pl_approval_about(request)->statement);
    const struct pl_span current = pl_json_member(tool_span(pl_approval_bytes(request)), "current");
    const struct pl_span before = pl_json_member(pl_json_member(current, "roster"), "vaults");
    const struct pl_span after = pl_json_member(next, "vaults");
    struct pl_authorities authorities = {0};
    pl_authorities_of_roster(&authorities, next);
    if (authorities.n == 0 || pl_span_eq(before, after))
        return;
    const pl_err e = show_vaults(out, t, before, next);
    if (e != PL_OK)
        (void)fprintf(out, "provider   NOT VERIFIED for any vault: %s\n",
                      pl_code_text(pl_err_code(e)));
}
