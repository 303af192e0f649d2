/* The lists of builds in the draft of a roster. */
#include "client/change.h"
#include "client/team/builds.h"
#include "client/team/documents.h"
#include "platform/name.h"
#include "policy/staged.h"
#include "private/upgrade.h"

#include <stdio.h>
#include <string.h>

enum { TEXT_BYTES = 2 * PL_ANNEX_BYTES };

static pl_err check_name(const char *what, const char *name)
{
    if (name && pl_is_policy_name(pl_span_str(name)) && strcmp(name, PL_UNNAMED_APPLICATION) != 0)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(POLICY_NAME),
                          "%s cannot be the name of %s; use 1 to 31 of a-z A-Z 0-9 - _ .",
                          PL_NAME_SHOWN(name ? name : ""), what);
}

pl_err pl_build_check(struct pl_wr *out, struct pl_build_id *out_id, struct pl_crypto *c,
                      const struct pl_stage_spec *spec)
{
    struct pl_wr document PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    const struct pl_span text = pl_without_bom(pl_span_of(spec->profile));
    struct pl_refusal why;
    struct pl_profile profile;
    *out_id = (struct pl_build_id){.application = ""};
    PL_TRY(check_name("an application", spec->app));
    PL_TRY(check_name("a build", spec->name));
    memcpy(out_id->application, spec->app, strlen(spec->app));
    memcpy(out_id->name, spec->name, strlen(spec->name));
    const pl_err e = pl_profile_load(&profile, out_id->sha256, c, text, &why);
    PL_TRY(pl_hsm_explain(e, "the profile at %s: %s", *why.pointer ? why.pointer : "/", why.text));
    PL_TRY(pl_json_with(&document, (struct pl_span){0}, "profile", text));
    if (pl_staged_is_placeholder(c, pl_wr_span(&document)))
        return pl_hsm_explain(PL_FAIL(POLICY_PLACEHOLDER),
                              "its measurement is all zeros, which no program has");
    return pl_jcs(out, text);
}

static struct pl_span drafted_lists(const struct pl_team *team)
{
    return pl_json_member(pl_team_draft_annex(team), PL_ANNEX_BUILDS);
}

static struct pl_span drafted_list(const struct pl_team *team, const char *application)
{
    return pl_json_member(drafted_lists(team), application);
}

static struct pl_span unless_empty(const struct pl_wr *object)
{
    return object->n > strlen("{}") ? pl_wr_span(object) : (struct pl_span){0};
}

/* An empty profile removes the build. */
static pl_err set_build(struct pl_team *team, const struct pl_build_id *id, struct pl_span profile)
{
    struct pl_wr list PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct pl_wr lists PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct pl_wr annex PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * TEXT_BYTES);
    PL_TRY(pl_json_with(&list, drafted_list(team, id->application), id->name, profile));
    PL_TRY(pl_json_with(&lists, drafted_lists(team), id->application, unless_empty(&list)));
    PL_TRY(pl_json_with(&annex, pl_team_draft_annex(team), PL_ANNEX_BUILDS, pl_wr_span(&lists)));
    return pl_team_draft_set_annex(team, pl_wr_span(&annex));
}

static bool has_reference(struct pl_crypto *c, struct pl_span document)
{
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    return pl_policy_load(&p, c, document, NULL) == PL_OK && pl_policy_reference(p);
}

pl_err pl_team_begin_lists(struct pl_team *team)
{
    struct pl_wr annex PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * TEXT_BYTES);
    const struct pl_spans documents = pl_team_draft_documents(team);
    const struct pl_span was = pl_team_draft_annex(team);
    bool refers = false;
    if (drafted_lists(team).n)
        return PL_OK;
    for (size_t i = 0; !refers && i < documents.n; i++)
        refers = has_reference(team->app->crypto, documents.v[i]);
    if (!refers)
        return PL_OK;
    PL_TRY(pl_json_with(&annex, was, PL_ANNEX_BUILDS, PL_LIT("{}")));
    return pl_team_draft_set_annex(team, pl_wr_span(&annex));
}

/* Sets out->name to that of the drafted build with out->sha256, or to "". */
static pl_err find_drafted(struct pl_build_id *out, const struct pl_team *team)
{
    uint8_t sha256[PL_SHA256_BYTES];
    *out->name = '\0';
    PL_EACH_FIELD(build, drafted_list(team, out->application)) {
        PL_TRY(pl_sha256_one(team->app->crypto, sha256, build.value));
        if (memcmp(sha256, out->sha256, sizeof(sha256)) == 0)
            (void)snprintf(out->name, sizeof(out->name), "%.*s", PL_POLICY_NAME, build.name);
    }
    return PL_OK;
}

bool pl_team_listed_build(const struct pl_team *team, size_t i, const char **out_application,
                          const char **out_name)
{
    const struct pl_build_lists *lists = &pl_anchor_roster(team->anchor)->listed;
    if (i >= lists->n)
        return false;
    *out_application = lists->at[i].id.application;
    *out_name = lists->at[i].id.name;
    return true;
}

pl_err pl_team_admit(struct pl_team *team, const char *application, const char *name,
                     struct pl_bytes profile, uint8_t out_sha256[32])
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct pl_build_id id;
    pl_hsm_enter();
    PL_TRY(pl_team_require_protected(team));
    PL_TRY(pl_build_check(
        &text, &id, team->app->crypto,
        &(struct pl_stage_spec){.app = application, .name = name, .profile = profile}));
    if (out_sha256)
        memcpy(out_sha256, id.sha256, sizeof(id.sha256));
    struct pl_build_id same = id;
    PL_TRY(find_drafted(&same, team));
    if (*same.name)
        return PL_OK;
    if (pl_json_member(drafted_list(team, application), name).n)
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                              "%s already has another build called %s; choose a new name",
                              application, name);
    return set_build(team, &id, pl_wr_span(&text));
}

bool pl_team_readmits(const struct pl_team *team, const struct pl_build_id *build)
{
    for (size_t i = 0; i < team->resumed.builds; i++)
        if (pl_build_is_same(&team->resumed.build[i], build))
            return true;
    return false;
}

pl_err pl_team_readmit(struct pl_team *team, const char *application, const uint8_t sha256[32])
{
    struct pl_resumption *resumed = &team->resumed;
    struct pl_build_id id = {.application = ""};
    pl_hsm_enter();
    PL_TRY(pl_team_require_protected(team));
    PL_TRY(check_name("an application", application));
    memcpy(id.application, application, strlen(application));
    memcpy(id.sha256, sha256, sizeof(id.sha256));
    if (pl_team_readmits(team, &id))
        return PL_OK;
    if (resumed->builds == PL_ENDED_RETIREMENTS)
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE), "one request undoes at most %d retirements",
                              PL_ENDED_RETIREMENTS);
    resumed->build[resumed->builds++] = id;
    resumed->any = true;
    return PL_OK;
}

static size_t count_builds(struct pl_span list)
{
    size_t n = 0;
    PL_EACH_FIELD(build, list)
        n++;
    return n;
}

/* Retired builds have left by now, and so have made room. */
static pl_err check_room(const struct pl_team *team)
{
    const struct pl_span lists = drafted_lists(team);
    if (lists.n > PL_LIMIT_BUILD_LISTS_BYTES)
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                              "the lists of builds would exceed %d bytes; first retire a build",
                              PL_LIMIT_BUILD_LISTS_BYTES);
    PL_EACH_FIELD(list, lists)
        if (count_builds(list.value) > PL_LIMIT_APPLICATION_BUILDS)
            return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                                  "%s would have more than %d builds; first retire one", list.name,
                                  PL_LIMIT_APPLICATION_BUILDS);
    return PL_OK;
}

pl_err pl_team_drop_retired(struct pl_team *team, const struct pl_hold_set *holds)
{
    struct pl_build_id id;
    for (size_t i = 0; i < holds->n; i++) {
        if (!pl_hold_retires(&id, holds->at[i]) || pl_team_readmits(team, &id))
            continue;
        PL_TRY(find_drafted(&id, team));
        PL_TRY(*id.name ? set_build(team, &id, (struct pl_span){0}) : PL_OK);
    }
    return check_room(team);
}
