#include "tools/seats.h"
#include "platform/platform.h"
#include "private/data_owner.h"
#include "private/team.h"
#include "policy/change.h"
#include "private/verdict.h"
#include "tools/cli/session.h"
#include "tools/policy_diff.h"
#include "tools/registry.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct pl_recover_order tool_seats_order(const struct tool *t, const struct tool_seats *s)
{
    return (struct pl_recover_order){.descriptor = s->descriptor.p,
                                     .descriptor_bytes = s->descriptor.n,
                                     .anchor = s->j.anchor,
                                     .approval = s->approvals.file,
                                     .approvals = s->approvals.n,
                                     .name = s->name,
                                     .deadline_ms = (unsigned)tool_number(t, "deadline", 0)};
}

static pl_err attach(struct pl_admin **out, struct tool *t, const struct tool_seats *s)
{
    static struct pl_place places[TOOL_IDS_MAX];
    struct pl_recover_order key = tool_seats_order(t, s);
    key.approvals = 0;
    if (s->with_vaults &&
        (tool_places_listed(t, s->j.anchor, places, &key.places) ||
         (s->j.h.dir[0] && pl_hsm_folder_vaults(places, &key.places, s->j.h.dir) == PL_OK)))
        key.place = places;
    else
        key.places = 0;
    return pl_admin_attach(out, s->j.app, &key, tool_text(t, "descriptor"));
}

int tool_seats_attach(struct tool *t, struct tool_seats *s)
{
    const char *path = tool_text(t, "descriptor");
    pl_err e = tool_read(&s->descriptor, path, TOOL_FILE_MAX);
    if (e == PL_OK)
        e = pl_crypto_new(&s->crypto);
    if (e == PL_OK)
        e = attach(&s->admin, t, s);
    if (e != PL_OK)
        return tool_app_fail(t, s->j.app, path, e);
    s->vaults = pl_admin_key(s->admin)->vaults;
    return -1;
}

int tool_seats_begin(struct tool *t, struct tool_seats *s)
{
    s->j.identity = tool_text(t, "identity");
    s->j.token = tool_text(t, "token");
    if (!s->otherwise)
        s->otherwise = s->j.identity ? TOOL_APP : TOOL_OWNER;
    int code = tool_takes(t, "approval") ? tool_approvals_read(t, &s->approvals) : -1;
    if (code < 0)
        code = tool_job_begin(t, &s->j, tool_job_who(t, s->otherwise));
    return code < 0 ? tool_seats_attach(t, s) : code;
}

/* A pipe cannot be read twice, so only a regular file is looked at. */
bool tool_anchor_is_grant(const struct tool *t)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TOOL_FILE_MAX);
    const char *path = tool_text(t, "anchor");
    struct stat file;
    return path && stat(path, &file) == 0 && S_ISREG(file.st_mode) &&
           pl_file_read(&text, path, TOOL_FILE_MAX) == PL_OK &&
           pl_is_data_owners((struct pl_bytes){text.p, text.n});
}

int tool_seats_begin_owned(struct tool *t, struct tool_seats *s)
{
    const char *identity = tool_text(t, "identity"), *path = tool_text(t, "descriptor");
    char own[PL_HSM_PATH_SIZE];
    if (!identity && pl_folder_key_name(own, tool_home_name(t)) == PL_OK &&
        (!pl_signing_key_names_file(own) || tool_exists(own)))
        identity = own;
    const int code = tool_connect(&s->hsm, t, PL_HSM_CONFIG(), identity);
    if (code >= 0)
        return code;
    pl_err e = tool_read(&s->descriptor, path, TOOL_FILE_MAX);
    if (e == PL_OK)
        e = pl_admin_load(&s->admin, s->hsm, s->descriptor.p, s->descriptor.n, s->name);
    if (e != PL_OK)
        return tool_use_fail(t, path, e);
    s->vaults = pl_admin_key(s->admin)->vaults;
    return -1;
}

void tool_seats_end(struct tool_seats *s)
{
    for (size_t i = 0; i < s->vaults; i++) {
        pl_policy_free(s->at[i].was);
        pl_policy_free(s->at[i].next);
    }
    pl_admin_close(s->admin);
    pl_hsm_close(s->hsm);
    tool_approvals_end(&s->approvals);
    tool_job_end(&s->j);
    pl_crypto_free(s->crypto);
    pl_wr_free(&s->descriptor);
}

static pl_err load(struct pl_policy **out, struct pl_crypto *c, struct pl_bytes text)
{
    pl_policy_free(*out);
    *out = NULL;
    return text.n ? pl_policy_load(out, c, tool_span(text), NULL) : PL_OK;
}

pl_err tool_seats_load(struct tool_seats *s)
{
    for (size_t i = 0; i < s->vaults; i++) {
        const struct pl_admin_vault *v = pl_admin_vault_at(s->admin, i);
        PL_TRY(load(&s->at[i].was, s->crypto, v->policy));
        PL_TRY(load(&s->at[i].next, s->crypto, v->next));
    }
    return PL_OK;
}

bool tool_seats_answered(const struct tool_seats *s)
{
    for (size_t i = 0; i < s->vaults; i++)
        if (pl_admin_vault_at(s->admin, i)->version)
            return true;
    return false;
}

static bool refused_as_other(const struct tool_seats *s, size_t i)
{
    const pl_err why = pl_admin_report(s->admin)->vault[i].why;
    return why && pl_err_code(why) == PL_E_POLICY_VERSION;
}

static void tell_since(struct tool *t, const struct tool_seats *s, size_t i,
                       const struct pl_admin_vault *now)
{
    const struct pl_admin_vault *was = pl_admin_vault_at(s->admin, i);
    struct pl_policy *is = NULL;
    char id[65];
    if (!s->at[i].was || !now->policy.n ||
        pl_span_eq(tool_span(was->policy), tool_span(now->policy)))
        return;
    pl_hex(id, PL_ARR(pl_admin_key(s->admin)->vault[i].place.vault_id));
    printf("The policy at vault %.8s has changed in the meantime, from version %llu to %llu:\n", id,
           (unsigned long long)was->version, (unsigned long long)now->version);
    pl_err e = load(&is, s->crypto, now->policy);
    if (e == PL_OK)
        e = tool_policy_diff(t, s->at[i].was, is);
    if (e != PL_OK)
        tool_fail(t, "policy", e);
    pl_policy_free(is);
}

static void close_admin(struct pl_admin **a) { pl_admin_close(*a); }

void tool_seats_overtaken(struct tool *t, struct tool_seats *s)
{
    struct pl_admin *now PL_CLEANUP(close_admin) = NULL;
    size_t others = 0;
    for (size_t i = 0; i < s->vaults; i++)
        others += refused_as_other(s, i);
    if (!others || t->json || attach(&now, t, s) != PL_OK || pl_admin_read_policy(now) != PL_OK)
        return; /* the refusal is told in any case */
    for (size_t i = 0; i < s->vaults; i++)
        if (refused_as_other(s, i))
            tell_since(t, s, i, pl_admin_vault_at(now, i));
    tool_note(t, "review that change, and run the command again if yours still applies");
}

int tool_seats_finish(struct tool *t, struct tool_seats *s, pl_err e)
{
    s->j.report = *pl_admin_report(s->admin);
    s->j.has_asked_one = pl_admin_has_asked_one(s->admin);
    return tool_seats_done(t, &s->j, e);
}

pl_err tool_all_answered(const struct pl_report *report)
{
    for (const struct pl_report_vault *v = report->vault; v < report->vault + report->vaults; v++)
        PL_REQUIRE(!v->why || strcmp(v->state, PL_ADMIN_VACANT) == 0, KEYS_SOME);
    return PL_OK;
}

int tool_seats_done(struct tool *t, const struct tool_job *as, pl_err e)
{
    e = e == PL_OK ? tool_all_answered(&as->report) : e;
    return tool_job_done(t, as, tool_text(t, "descriptor"), e);
}

bool tool_agreed(struct tool *t, const char *question)
{
    char answer[8] = "";
    const bool has_yes = tool_takes(t, "yes") && tool_flag(t, "yes");
    if (has_yes || t->json) /* then nothing was shown to agree to */
        return has_yes;
    if (!isatty(STDIN_FILENO)) {
        tool_note(t, "%s Confirming needs a terminal, or --yes.", question);
        return false;
    }
    fprintf(stderr, "%s Type yes: ", question);
    return fgets(answer, sizeof(answer), stdin) && strcmp(answer, "yes\n") == 0;
}

int tool_confirm(struct tool *t, const char *question)
{
    if (tool_agreed(t, question))
        return -1;
    tool_note(t, "nothing was changed");
    return TOOL_REFUSED;
}
