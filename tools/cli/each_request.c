/* Requests for changes of keys: writing them to files, and asking colleagues. */
#include "platform/failure.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/team.h"
#include "tools/cli/each_run.h"
#include "tools/cli/keys.h"
#include "tools/cli/passphrase.h"
#include "tools/console/send.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* Names in descriptors are not always fit for a file's name. The
 * descriptors of former copies, such as NAME.key.retired-ID, have the id of their key, and many
 * disks have the same id. */
pl_err tool_request_path(char out[static PATH_MAX], const char *folder,
                         const struct tool_changing *k)
{
    const char *base = strrchr(k->path, '/');
    const char *former = strstr(base ? base : k->path, ".key.");
    char id[17];
    const struct pl_descriptor_info *key = pl_admin_key(k->admin);
    pl_hex(id, pl_span(k->key->descriptor ? key->vault[0].handle : key->key_id, 8));
    PL_REQUIRE(snprintf(out, PATH_MAX, "%s/%s%s.json", folder, id, former ? former : "") < PATH_MAX,
               FILE_KIND);
    return PL_OK;
}

bool tool_request_omits_vault(const struct pl_approval *request, const struct pl_admin *admin,
                              bool is_away)
{
    const struct pl_report *report = pl_admin_report(admin);
    for (const struct pl_report_vault *v = report->vault; v < report->vault + report->vaults; v++) {
        const struct pl_approval_target *target;
        bool named = false;
        for (size_t i = 0; (target = pl_approval_target_at(request, i)); i++)
            named |= memcmp(target->vault_id, v->vault_id, PL_ID_BYTES) == 0;
        if (!named && v->why && pl_err_is_outage(v->why) == is_away)
            return true;
    }
    return false;
}

/* ---- Requesting ------------------------------------------------------------------------------ */

/* An owner has another key at each vault, so a request names a client key of the folder. */
pl_err tool_change_request(struct pl_approval **out, const struct tool_changing *k, const char *op)
{
    const struct tool *t = k->each->t;
    uint8_t requester[32];
    const bool own = tool_text(t, "identity") || pl_team_is_folder(tool_home_name(t));
    if (!own && !tool_exists(tool_owner_requester(t)))
        PL_TRY(tool_further_key_new(tool_owner_requester(t), tool_home_name(t)));
    PL_TRY(own ? PL_OK : tool_key_digest(requester, tool_owner_requester(t)));
    return pl_admin_request(k->admin,
                            &(struct pl_request_spec){.op = op,
                                                      .requester = own ? NULL : requester,
                                                      .life_s = k->life_s,
                                                      .reason = tool_text(t, "reason"),
                                                      .file_name = tool_text(t, "file-name")},
                            out);
}

static pl_err write_request(struct tool_run *r, const struct tool_changing *k,
                            const struct pl_approval *request)
{
    const struct pl_bytes text = pl_approval_bytes(request);
    char path[PATH_MAX];
    if (!*r->requests)
        (void)snprintf(r->requests, sizeof(r->requests), "%s-%.4s%s", k->each->t->cmd->verb,
                       pl_approval_about(request)->code, r->one_file ? ".json" : "");
    if (!r->one_file && mkdir(r->requests, 0700) != 0 && errno != EEXIST)
        return pl_file_err(errno);
    PL_TRY(r->one_file ? PL_OK : tool_request_path(path, r->requests, k));
    return pl_file_write(r->one_file ? r->requests : path, pl_span(text.p, text.n), 0600,
                         PL_FILE_NEW);
}

pl_err tool_change_fail_at_file(const struct tool_changing *k, const char *path, pl_err why)
{
    char text[PATH_MAX + 512];
    (void)snprintf(text, sizeof(text), "%s: %s [%s]", path, pl_error_text(why), pl_error_name(why));
    return tool_change_set(k, TOOL_KEY_FAILED, text);
}

pl_err tool_run_request(struct tool_run *r, struct tool_changing *k)
{
    struct pl_approval *made PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_hsm_result *text PL_CLEANUP(pl_result_cleanup) = NULL;
    k->text = &text;
    const pl_err made_text = r->change->request ? r->change->request(k) : PL_OK;
    k->text = NULL;
    if (k->key->has_it && pl_err_code(made_text) == PL_E_CALL_ARGUMENT) /* nothing is left to do */
        return tool_change_set(k, TOOL_KEY_ALREADY, "");
    PL_TRY(made_text);
    if (k->key->outcome != TOOL_KEY_PLANNED)
        return PL_OK;
    PL_TRY(text ? tool_open_request(&made, k->each->t, pl_hsm_result_bytes(text, NULL))
                : tool_change_request(&made, k, r->change->op));
    const pl_err why = r->writes_files ? write_request(r, k, made) : PL_OK;
    if (why != PL_OK)
        return tool_change_fail_at_file(k, r->requests, why);
    if (tool_may_ask(k->each->t)) {
        PL_TRY(pl_waiting_add(&r->asking.request, made, k->admin, k->key->reserved));
        (void)pl_waiting_items(r->asking.request, &k->key->item);
    }
    r->partial += !k->key->retired && tool_request_omits_vault(made, k->admin, true);
    r->approvals = k->key->approvals > r->approvals ? k->key->approvals : r->approvals;
    k->key->outcome = TOOL_KEY_REQUESTED;
    return PL_OK;
}

int tool_request_save(struct tool *t, const char *subject, pl_err e,
                      const struct pl_hsm_result *text)
{
    struct pl_approval *made PL_CLEANUP(pl_approval_cleanup) = NULL;
    if (e == PL_OK)
        e = tool_open_request(&made, t, pl_hsm_result_bytes(text, NULL));
    if (e != PL_OK)
        return tool_use_fail(t, subject, e);
    e = pl_file_write(tool_text(t, "request"), tool_span(pl_approval_bytes(made)), 0600,
                      PL_FILE_NEW);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, tool_text(t, "request"), e);
}

static void say_how_to_sign(const struct tool_run *r, const struct tool *t)
{
    char others[32] = "the others";
    if (r->approvals)
        (void)snprintf(others, sizeof(others), "%u other%s", r->approvals,
                       r->approvals == 1 ? "" : "s");
    tool_note(t, "%s must approve, within %u minutes; the request%s %s", others,
              (unsigned)tool_number(t, "minutes", TOOL_LIST_MINUTES),
              r->one_file ? " is" : "s are in", r->requests);
    tool_note(t, "each approver runs: pleiad approval sign %s%s", r->requests,
              r->one_file ? " --out SIGNED.json" : "");
    tool_note(t, "then repeat this command with --approval %s",
              r->one_file ? "SIGNED.json, once for each" : r->requests);
}

void tool_run_say_next(const struct tool_run *r, const struct tool *t)
{
    if (r->asking.state == TOOL_ASKED)
        tool_asking_tell(&r->asking);
    if (r->asking.state == TOOL_ASKED && *r->requests)
        tool_note(t, "a copy of it is in %s", r->requests);
    else if (*r->requests)
        say_how_to_sign(r, t);
    if (r->partial)
        tool_note(
            t,
            "warning: a vault did not answer, so %zu of the requests cannot change its copies; "
            "when it is back, those keys need new requests and signatures",
            r->partial);
}

/* A hold completes a removal. Any other request that omits a vault is better made again later. */
int tool_run_exit(const struct tool_run *r, int code)
{
    if (r->asking.state != TOOL_ASKED || code != TOOL_REFUSED)
        return tool_asking_exit(&r->asking, code);
    return r->partial && !r->change->removes ? TOOL_UNREACHABLE : code;
}

/* ---- Asking colleagues ----------------------------------------------------------------------- */

static void set_all(struct tool_each *e, enum tool_outcome from, enum tool_outcome to)
{
    for (struct tool_each_key *key = e->key; key < e->key + e->keys; key++) {
        if (key->outcome != from || (!key->denial && !key->item))
            continue;
        key->outcome = to;
        key->text = to == TOOL_KEY_FAILED && key->denial ? key->denial
                    : key->denial                        ? key->plan
                                                         : key->text;
    }
}

/* Makes the requests of the keys that were denied, and of their retired copies. */
static pl_err request_denied(struct tool_run *r, struct tool_each *e)
{
    bool any = false;
    for (size_t i = 0; i < e->keys; i++)
        any |= e->key[i].denial != NULL;
    if (!any)
        return PL_OK;
    set_all(e, TOOL_KEY_FAILED, TOOL_KEY_PLANNED);
    if (r->change->removes) {
        PL_TRY(tool_each_add_retired(e));
        tool_change_plan(e, r->change);
    }
    tool_each_run(e, "making requests", TOOL_KEY_PLANNED, tool_run_carry_out, r);
    return PL_OK;
}

static pl_err add_roster(struct tool_run *r, struct tool *t)
{
    struct pl_approval *roster PL_CLEANUP(pl_approval_cleanup) = NULL;
    const struct tool_change *c = r->change;
    PL_TRY(c->request_roster ? c->request_roster(&roster, t, r->asking.request, c->arg) : PL_OK);
    return roster ? pl_waiting_add(&r->asking.request, roster, NULL, false) : PL_OK;
}

/* Posts the requests, and for a person waits until they are approved or completed. It returns an
 * exit code only if that wait has failed. */
static int ask_colleagues(struct tool_run *r, struct tool_each *e)
{
    struct tool_asking *a = &r->asking;
    pl_err why = request_denied(r, e);
    if (why == PL_OK && a->request)
        why = add_roster(r, e->t);
    a->may_pass = pl_err_is_outage(why);
    if (why != PL_OK)
        (void)tool_use_fail(e->t, "the request cannot wait in the vaults", why);
    else if (a->request)
        tool_ask(a, e->t);
    if (a->state == TOOL_UNASKED && a->request && !*r->requests) {
        tool_asking_save(a);
        set_all(e, TOOL_KEY_REQUESTED, TOOL_KEY_FAILED);
    }
    if (why != PL_OK) {
        set_all(e, TOOL_KEY_PLANNED, TOOL_KEY_FAILED);
        set_all(e, TOOL_KEY_ALREADY, TOOL_KEY_FAILED); /* its retired shares are unknown */
    }
    return a->state == TOOL_ASKED && tool_is_typed(e->t) ? tool_asking_wait(a) : -1;
}

int tool_run_ask_for_list(struct tool_run *r, struct tool_each *e)
{
    const int code = ask_colleagues(r, e);
    if (r->asking.state == TOOL_COMPLETED)
        set_all(e, TOOL_KEY_REQUESTED, TOOL_KEY_CHANGED);
    if (r->asking.state != TOOL_APPROVED)
        return code;
    set_all(e, TOOL_KEY_REQUESTED, TOOL_KEY_PLANNED);
    tool_each_run(e, "changing keys", TOOL_KEY_PLANNED, tool_run_carry_out, r);
    tool_asking_close(&r->asking);
    return -1;
}

int tool_run_ask_for_one(struct tool_run *r, struct tool_changing *k)
{
    struct pl_wr confirmed PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_BYTES_MAX);
    const struct pl_admin_plan *plan = k->admin ? pl_admin_planned(k->admin) : NULL;
    const struct pl_failure denial = *pl_failure_last();
    struct tool_each *e = k->each;
    if (plan)
        pl_wr_bytes(&confirmed, tool_span(plan->document));
    r->confirmed = &confirmed;
    e->alone = false;
    if (!e->hsm) {
        free(e->key->descriptor);
        e->key->descriptor = NULL;
    }
    e->key->outcome = TOOL_KEY_OPEN;
    int code = e->hsm ? -1 : tool_each_open(e, true, NULL);
    if (code < 0)
        tool_change_plan(e, r->change);
    /* A key that is deleted already may still have retired shares. */
    if (e->key->outcome == TOOL_KEY_PLANNED ||
        (e->key->outcome == TOOL_KEY_ALREADY && r->change->removes)) {
        e->key->plan = e->key->text;
        e->key->denial = "";
    }
    code = code < 0 ? ask_colleagues(r, e) : -1;
    r->confirmed = NULL;
    e->alone = true;
    k->key = &e->key[e->keys - 1]; /* retired copies come first */
    (void)pl_failure_restore(&denial);
    return code;
}

void tool_run_take_approvals(struct tool_approvals *out, const struct tool_run *r,
                             const struct tool_each_key *key)
{
    size_t n;
    if (r->asking.state == TOOL_APPROVED && key->item)
        out->file[out->n++] =
            pl_approval_bytes(pl_waiting_items(r->asking.request, &n)[key->item - 1]);
}
