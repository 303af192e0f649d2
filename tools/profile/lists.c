#include "tools/profile/lists.h"
#include "platform/platform.h"
#include "private/builds.h"
#include "private/cleanup.h"
#include "private/history.h"
#include "private/templates.h"
#include "tools/policy_new.h"
#include "tools/seats.h"
#include "tools/team/team.h"
#include "private/new_name.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { PROFILE_FILE_BYTES = 64 * 1024, DIGEST_SIZE = 65 };

struct list {
    struct tool *t;
    const char *application;
    struct pl_hsm *hsm;
    struct pl_builds *builds;
    struct tool_team team;
};

static void list_end(struct list *l)
{
    pl_builds_free(l->builds);
    pl_hsm_close(l->hsm);
    tool_team_close(&l->team);
}

static bool is_given(const struct tool *t, const char *option)
{
    return tool_nth_if_taken(t, option, 0) != NULL;
}

bool tool_names_build_list(const struct tool *t)
{
    return is_given(t, "app") && !is_given(t, "key") && !is_given(t, "descriptor") &&
           !(tool_takes(t, "all") && tool_flag(t, "all"));
}

static int open_list(struct list *l, struct tool *t)
{
    static const char *const for_keys[] = {"anchor",   "identity", "token",    "approval",
                                           "reviewed", "minutes",  "file-name"};
    *l = (struct list){.t = t, .application = tool_text(t, "app")};
    for (size_t i = 0; i < sizeof(for_keys) / sizeof(*for_keys); i++)
        if (is_given(t, for_keys[i]))
            return tool_usage(t, "--%s goes with --key; a list is changed from a member's folder",
                              for_keys[i]);
    if (is_given(t, "as") && strcmp(tool_text(t, "as"), "owner") != 0)
        return tool_usage(t, "a list is changed from a member's folder, and not --as app");
    if (!pl_team_is_folder(tool_home_name(t)))
        return tool_usage(t,
                          "%s is not a team's folder, and only a team keeps lists of builds; name "
                          "the keys with --key",
                          tool_home_name(t));
    const pl_err e = tool_member_hsm(&l->hsm, t);
    return e == PL_OK ? -1 : tool_use_fail(t, tool_home_name(t), e);
}

static int read_list(struct list *l, struct tool *t, enum pl_builds_scope scope)
{
    const int code = open_list(l, t);
    if (code >= 0)
        return code;
    const pl_err e = pl_builds_read(&l->builds, l->hsm, l->application, scope);
    return e == PL_OK ? -1 : tool_use_fail(t, l->application, e);
}

/* Prints the list as it is now, for a program. */
static int finish_as_json(struct list *l, enum pl_builds_scope scope)
{
    struct pl_hsm_result *json PL_CLEANUP(pl_result_cleanup) = NULL;
    pl_builds_free(l->builds);
    pl_err e = pl_builds_read(&l->builds, l->hsm, l->application, scope);
    if (e == PL_OK)
        e = pl_builds_json(&json, l->builds);
    if (e == PL_OK)
        e = tool_json(l->t, pl_span_str(pl_hsm_result_bytes(json, NULL)));
    return e == PL_OK ? TOOL_DONE : tool_use_fail(l->t, l->application, e);
}

static const char *digest_of(char out[static DIGEST_SIZE], const uint8_t sha256[static 32])
{
    pl_hex(out, pl_span(sha256, 32));
    return out;
}

static size_t count_in_state(const struct list *l, enum pl_build_state state)
{
    const struct pl_build *b;
    size_t n = 0;
    for (size_t i = 0; (b = pl_builds_at(l->builds, i)); i++)
        n += b->state == state;
    return n;
}

/* ---- list, stage and revoke ------------------------------------------------------------------ */

int tool_list_show(struct tool *t)
{
    static const char *const heads[] = {"BUILD", "STATE", "DIGEST", "BY", "WHEN"};
    static const char *const states[] = {
        [PL_BUILD_STAGED] = "staged", [PL_BUILD_LISTED] = "listed", [PL_BUILD_RETIRED] = "retired"};
    struct list l PL_CLEANUP(list_end);
    const struct pl_build *b;
    const int code = t->json ? open_list(&l, t) : read_list(&l, t, PL_BUILDS_AND_PROPOSALS);
    if (code >= 0 || t->json)
        return code >= 0 ? code : finish_as_json(&l, PL_BUILDS_AND_PROPOSALS);
    if (!pl_builds_at(l.builds, 0)) {
        tool_note(t, "this application has no builds; `pleiad team show` names those that have");
        return TOOL_DONE;
    }
    struct tool_table table = tool_table(5, heads);
    for (size_t i = 0; (b = pl_builds_at(l.builds, i)); i++) {
        char digest[DIGEST_SIZE], when[PL_TIME_LEN + 1] = "";
        if (b->date_s)
            pl_time_format(when, b->date_s);
        tool_cell(&table, b->name);
        tool_cell(&table, states[b->state]);
        tool_cellf(&table, "%.16s", digest_of(digest, b->sha256));
        tool_cell(&table, b->by);
        tool_cell(&table, when);
    }
    const pl_err e = tool_table_print(t, &table);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "output", e);
}

static void say_staged(const struct list *l, const char *name, const uint8_t sha256[static 32])
{
    const struct pl_build *listed =
        pl_builds_find_digest(l->builds, l->application, sha256, PL_BUILD_LISTED);
    const struct pl_build *retired =
        pl_builds_find_digest(l->builds, l->application, sha256, PL_BUILD_RETIRED);
    char digest[DIGEST_SIZE];
    if (listed) {
        printf("%s already lists this build, as %s\n", l->application, listed->name);
        return;
    }
    if (retired)
        tool_note(l->t, "warning: this is the retired build %s", retired->name);
    else if (!count_in_state(l, PL_BUILD_LISTED) && !count_in_state(l, PL_BUILD_RETIRED))
        tool_note(l->t,
                  "%s has no list yet, so this build would reach only the keys whose policy comes "
                  "from `pleiad policy new --application %s`",
                  l->application, l->application);
    printf("%s is staged with the digest %s\n"
           "It has no access until an administrator runs `pleiad profile promote --app %s %s`.\n",
           name, digest_of(digest, sha256), l->application, name);
}

int tool_list_stage(struct tool *t)
{
    struct pl_wr profile PL_CLEANUP(pl_wr_free) = {0};
    struct list l PL_CLEANUP(list_end);
    const char *claim[TOOL_VALUES_MAX];
    uint8_t sha256[32];
    unsigned claims = 0;
    const int code = read_list(&l, t, PL_BUILDS_IN_FORCE);
    if (code >= 0)
        return code;
    if (tool_flag(t, "vault"))
        return tool_usage(t, "give --app or --vault, not both");
    pl_err e = tool_read(&profile, t->args[0], PROFILE_FILE_BYTES);
    if (e != PL_OK)
        return tool_fail(t, t->args[0], e);
    while (claims < TOOL_VALUES_MAX && (claim[claims] = tool_nth(t, "claim", claims)))
        claims++;
    e = pl_build_stage(l.hsm,
                       &(struct pl_stage_spec){.app = l.application,
                                               .name = tool_text(t, "name"),
                                               .profile = {profile.p, profile.n},
                                               .claim = claim,
                                               .claims = claims,
                                               .note = tool_text(t, "note")},
                       sha256);
    if (e != PL_OK)
        return tool_use_fail(t, t->args[0], e);
    if (t->json)
        return finish_as_json(&l, PL_BUILDS_AND_PROPOSALS);
    say_staged(&l, tool_text(t, "name"), sha256);
    return TOOL_DONE;
}

int tool_list_revoke(struct tool *t)
{
    struct list l PL_CLEANUP(list_end);
    const struct pl_build *b;
    const int code = read_list(&l, t, PL_BUILDS_AND_PROPOSALS);
    if (code >= 0)
        return code;
    pl_err e = pl_builds_find_promotable(&b, l.builds, l.application, t->args[0]);
    if (e == PL_OK && b->state != PL_BUILD_STAGED) {
        tool_fail_as(
            t, b->name, PL_FAIL(STAGED_NONE),
            "it was already promoted; withdraw it with `pleiad profile retire --app %s %s`",
            b->application, b->name);
        return TOOL_REFUSED;
    }
    if (e == PL_OK)
        e = pl_build_revoke(l.hsm, b->application, b->sha256);
    if (e != PL_OK)
        return tool_use_fail(t, t->args[0], e);
    if (t->json)
        return finish_as_json(&l, PL_BUILDS_AND_PROPOSALS);
    printf("%s is no longer staged. If its promotion was requested, decline that with `pleiad "
           "approve --decline`.\n",
           b->name);
    return TOOL_DONE;
}

/* ---- review and promote ---------------------------------------------------------------------- */

static void show_proposal(FILE *f, const struct pl_build *b)
{
    char when[PL_TIME_LEN + 1], claim[256];
    struct pl_json j;
    if (b->state != PL_BUILD_STAGED)
        return;
    pl_time_format(when, b->date_s);
    (void)fprintf(f, "%s staged %s at %s.\n", b->by, b->name, when);
    if (b->by_suspended)
        (void)fprintf(f, "WARNING: %s IS SUSPENDED, so a thief may have staged it.\n", b->by);
    if (*b->note) {
        (void)fputs("Their note, which nobody has verified: ", f);
        tool_put(f, b->note);
        (void)fputc('\n', f);
    }
    pl_json_init(&j, b->claims.n ? tool_span(b->claims) : PL_LIT("[]"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_str(&j, claim, sizeof(claim), 1, NULL);) {
        (void)fputs("Their claim, which nobody has verified: ", f);
        tool_put(f, claim);
        (void)fputc('\n', f);
    }
}

static pl_err check_name_if_new(const struct list *l, const char *name,
                                const uint8_t sha256[static 32])
{
    const struct pl_build *b;
    for (size_t i = 0; (b = pl_builds_at(l->builds, i)); i++)
        if (strcmp(b->name, name) == 0)
            return PL_OK;
    return pl_builds_find_digest(l->builds, l->application, sha256, PL_BUILD_LISTED)
               ? PL_OK
               : pl_check_new_name(name);
}

/* Only a retirement that the person can see in the list is undone. */
static int draft_promotion(struct list *l, const char *subject, const char *name,
                           struct pl_bytes profile)
{
    uint8_t sha256[32];
    char digest[DIGEST_SIZE];
    const char *seen = tool_nth_if_taken(l->t, "seen", 0);
    const int code = tool_team_begin(l->t, &l->team);
    if (code >= 0)
        return code;
    pl_err e = pl_team_admit(l->team.team, l->application, name, profile, sha256);
    if (e == PL_OK)
        e = check_name_if_new(l, name, sha256);
    if (e == PL_OK && pl_builds_find_digest(l->builds, l->application, sha256, PL_BUILD_RETIRED))
        e = pl_team_readmit(l->team.team, l->application, sha256);
    if (e != PL_OK)
        return tool_use_fail(l->t, subject, e);
    if (!seen || strcmp(seen, digest_of(digest, sha256)) == 0)
        return -1;
    tool_fail_as(l->t, subject, PL_FAIL(POLICY_VERSION),
                 "its digest is %s, and not that of --seen; review it again", digest);
    return TOOL_REFUSED;
}

static int draft_proposal(const struct pl_build **out, struct list *l, struct tool *t)
{
    struct pl_wr logged PL_CLEANUP(pl_wr_free) = {0};
    const int code = read_list(l, t, PL_BUILDS_AND_PROPOSALS);
    if (code >= 0)
        return code;
    pl_err e = pl_builds_find_promotable(out, l->builds, l->application, t->args[0]);
    if (*out && pl_err_code(e) == PL_E_STAGED_NONE)
        e = pl_history_find_profile(&logged, l->hsm, *out);
    if (*out && e == PL_OK)
        return draft_promotion(l, (*out)->name, (*out)->name,
                               logged.n ? (struct pl_bytes){logged.p, logged.n} : (*out)->profile);
    const int failure = tool_use_fail(t, t->args[0], e);
    if (tool_exists(t->args[0]))
        tool_note(t, "to promote the profile in that file, give the build's name with --name");
    return failure;
}

int tool_list_review(struct tool *t)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct list l PL_CLEANUP(list_end);
    const struct pl_build *b = NULL;
    char digest[DIGEST_SIZE];
    const int code = draft_proposal(&b, &l, t);
    if (code >= 0)
        return code;
    if (is_given(t, "out"))
        return tool_usage(t, "--out goes with --key; `promote --seen DIGEST` pins a list's build");
    if (t->json)
        return finish_as_json(&l, PL_BUILDS_AND_PROPOSALS);
    const pl_err e = pl_team_request(l.team.team, NULL, &request);
    if (e != PL_OK)
        return tool_use_fail(t, b->name, e);
    if (!request) {
        printf("%s already lists %s\n", b->application, b->name);
        return TOOL_DONE;
    }
    show_proposal(stdout, b);
    printf("%s\nTo promote exactly this build without a question: --yes --seen %s %s\n",
           pl_approval_about(request)->display, digest_of(digest, b->sha256), b->name);
    return TOOL_DONE;
}

/* Any creator can stage another build under the same name, so a name alone needs a person. */
static int prepare_proposal(struct list *l, struct tool *t)
{
    const struct pl_build *b = NULL;
    const bool is_pinned = is_given(t, "seen") || strlen(t->args[0]) == DIGEST_SIZE - 1;
    if (tool_flag(t, "yes") && !is_pinned)
        return tool_usage(t, "--yes needs --seen with the digest that `pleiad profile stage` and "
                             "`pleiad profile review` print");
    const int code = draft_proposal(&b, l, t);
    if (code >= 0)
        return code;
    show_proposal(stderr, b);
    if (!is_pinned && b->state != PL_BUILD_LISTED && (t->json || !isatty(STDIN_FILENO))) {
        tool_note(
            t,
            "nothing was changed, because confirming needs a terminal; in a script, give --yes "
            "--seen with the digest that `pleiad profile stage` and `pleiad profile review` print");
        return TOOL_REFUSED;
    }
    l->team.question = "Sign this promotion?";
    l->team.reason = b->note;
    return -1;
}

static int prepare_file(struct list *l, struct tool *t)
{
    struct pl_wr profile PL_CLEANUP(pl_wr_free) = {0};
    const char *name = tool_text(t, "name");
    /* A proposal matters here only as proof that the name exists. */
    const int code =
        read_list(l, t, pl_may_be_new_name(name) ? PL_BUILDS_IN_FORCE : PL_BUILDS_AND_PROPOSALS);
    if (code >= 0)
        return code;
    const pl_err e = tool_read(&profile, t->args[0], PROFILE_FILE_BYTES);
    if (e != PL_OK)
        return tool_fail(t, t->args[0], e);
    return draft_promotion(l, t->args[0], name, (struct pl_bytes){profile.p, profile.n});
}

static pl_err save_template(const char *path, struct pl_span text)
{
    struct pl_wr earlier PL_CLEANUP(pl_wr_free) = {0};
    if (tool_read(&earlier, path, text.n + 1) == PL_OK && pl_span_eq(pl_wr_span(&earlier), text))
        return PL_OK;
    return pl_file_write(path, text, 0644, PL_FILE_NEW);
}

/* A running application may depend on another template of this name, so that stays approved. */
static int draft_template(struct list *l, const char *kind)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char name[64], path[sizeof(name) + sizeof(".json")];
    (void)snprintf(name, sizeof(name), "%s-%s", l->application, kind);
    (void)snprintf(path, sizeof(path), "%s.json", name);
    const int code = tool_policy_for_application(l->t, &text, &l->team, kind, l->application);
    if (code >= 0)
        return code;
    const struct pl_bytes policy = {text.p, text.n};
    pl_err e = pl_team_versions_of(l->team.team, name)
                   ? pl_team_add_template(l->team.team, name, policy)
                   : pl_team_change(l->team.team, &(struct pl_team_change){.policy_name = name,
                                                                           .policy = policy});
    if (e != PL_OK)
        return tool_use_fail(l->t, "--template", e);
    e = save_template(path, pl_wr_span(&text));
    if (e != PL_OK)
        return tool_fail(l->t, path, e);
    tool_note(l->t, "the application needs %s to create its keys", path);
    return -1;
}

int tool_list_promote(struct tool *t)
{
    struct list l PL_CLEANUP(list_end) = {0};
    if (is_given(t, "to") && is_given(t, "out"))
        return tool_usage(t, "give --to or --out, not both");
    int code = is_given(t, "name") ? prepare_file(&l, t) : prepare_proposal(&l, t);
    for (unsigned i = 0; code < 0 && tool_nth(t, "template", i); i++)
        code = draft_template(&l, tool_nth(t, "template", i));
    if (code >= 0)
        return code;
    const uint64_t serial = pl_team_about(l.team.team)->serial;
    code = tool_team_commit(t, &l.team);
    if (code >= 0)
        return code;
    if (t->json)
        return tool_team_print(t, &l.team, false);
    printf(pl_team_about(l.team.team)->serial == serial ? "%s already lists this build\n"
                                                        : "%s now lists this build\n",
           l.application);
    return TOOL_DONE;
}

/* ---- retire ---------------------------------------------------------------------------------- */

/* Each is a string, or an array of strings. */
static bool share_value(struct pl_span a, struct pl_span b)
{
    struct pl_span value;
    struct pl_json j;
    if (a.p[0] != '[')
        return memmem(b.p, b.n, a.p, a.n) != NULL;
    pl_json_init(&j, a);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &value);)
        if (memmem(b.p, b.n, value.p, value.n))
            return true;
    return false;
}

/* Whether one program could pass both profiles. One that trusts a signer lists no measurement. */
static bool may_overlap(struct pl_span a, struct pl_span b)
{
    char claim[PL_JSON_KEY_BYTES + 1];
    struct pl_span key, values;
    struct pl_json j;
    if (!pl_span_eq(pl_json_member(a, "tee"), pl_json_member(b, "tee")))
        return false;
    pl_json_at(&j, a, "measurements");
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        (void)snprintf(claim, sizeof(claim), "%.*s", (int)key.n, (const char *)key.p);
        const struct pl_span others = pl_json_member(pl_json_member(b, "measurements"), claim);
        if (pl_json_raw(&j, &values) && others.n && !share_value(values, others))
            return false;
    }
    return true;
}

/* A retirement goes by the digest of the whole profile. Retiring the other profile unasked could
 * stop the builds that replace this one. */
static const struct pl_build *find_twin(const struct list *l, const struct pl_build *b)
{
    const struct pl_build *other;
    const bool names_program =
        b->profile.n && pl_json_member(tool_span(b->profile), "measurements").n;
    for (size_t i = 0; names_program && (other = pl_builds_at(l->builds, i)); i++)
        if (other != b && other->state == PL_BUILD_LISTED &&
            may_overlap(tool_span(b->profile), tool_span(other->profile)))
            return other;
    return NULL;
}

static int confirm_retirement(const struct list *l, const struct pl_build *b)
{
    char question[256];
    if (pl_builds_has_older_template(l->builds, b->application))
        tool_note(l->t,
                  "WARNING: keys from an earlier template of %s lack the later builds, and may be "
                  "left without any; `pleiad status` names them, and the command that moves them",
                  b->application);
    if (b->state == PL_BUILD_LISTED && count_in_state(l, PL_BUILD_LISTED) == 1)
        tool_note(l->t,
                  "WARNING: this is the last build of %s, so the application cannot use its keys "
                  "until another is promoted",
                  b->application);
    (void)snprintf(question, sizeof(question),
                   "Retire %s from all keys, disks and secrets of %s? Only the quorum undoes that.",
                   b->name, b->application);
    return tool_confirm(l->t, question);
}

int tool_list_retire(struct tool *t)
{
    struct list l PL_CLEANUP(list_end);
    const struct pl_build *b;
    int code = read_list(&l, t, PL_BUILDS_IN_FORCE);
    if (code >= 0)
        return code;
    if (is_given(t, "out"))
        return tool_usage(t, "--out goes with --key; one administrator retires a list's build");
    pl_err e = pl_builds_find_promoted(&b, l.builds, l.application, t->args[0]);
    if (e != PL_OK) {
        (void)tool_use_fail(t, "nothing was retired", e);
        return TOOL_REFUSED;
    }
    code = confirm_retirement(&l, b);
    if (code >= 0)
        return code;
    e = pl_hsm_retire_build(l.hsm, b->application, b->name, b->sha256);
    if (e != PL_OK)
        return tool_use_fail(t, b->name, e);
    if (*pl_hsm_detail())
        tool_note(t, "%s", pl_hsm_detail());
    tool_team_warn_of_repairers(t, NULL);
    const struct pl_build *twin = find_twin(&l, b);
    if (twin) {
        tool_fail_as(t, b->name, PL_FAIL(KEYS_SOME),
                     "the profile is retired, but %s admits the same program; to stop that "
                     "program, retire %s too",
                     twin->name, twin->name);
        return TOOL_REFUSED;
    }
    if (t->json)
        return finish_as_json(&l, PL_BUILDS_IN_FORCE);
    printf("%s is retired from all keys, disks and secrets of %s\n", b->name, b->application);
    return TOOL_DONE;
}
