/* Walks a KV mount, and moves its settings and the secrets of version 1. */
#include "tools/move/move.h"

#include <string.h>

struct walk {
    struct move *m;
    const char *mount;
    bool versioned;
    json_t *folders; /* that are still to be listed */
};

struct pair {
    struct move_answer old, new;
};

static void pair_free(struct pair *p)
{
    move_answer_free(&p->old);
    move_answer_free(&p->new);
}

static pl_err get_both(struct pair *out, struct move *m, struct move_address at)
{
    PL_TRY(move_get(&out->old, &m->vault, at));
    return move_get(&out->new, &m->agent, at);
}

static pl_err move_settings(struct move *m, struct move_address at)
{
    struct pair p PL_CLEANUP(pair_free) = {0};
    struct kv_settings old = {0}, new = {0};
    PL_TRY(get_both(&p, m, at));
    PL_TRY(kv_settings_read(&old, p.old.data));
    PL_TRY(kv_settings_read(&new, p.new.data));
    const bool same = kv_settings_equal(&old, &new);
    const bool unset = kv_settings_equal(&new, &(struct kv_settings){0});
    if (!same && unset && !m->dry_run) {
        PL_TRY(move_post(&p.new, &m->agent, at,
                         json_pack("{sI sI sb}", "max_versions", (json_int_t)old.max_versions,
                                   "delete_version_after", (json_int_t)old.delete_after_s,
                                   "cas_required", old.cas_required)));
        PL_TRY(move_get(&p.new, &m->agent, at));
        PL_TRY(kv_settings_read(&new, p.new.data));
    }
    if (kv_settings_equal(&old, &new))
        move_report(m, same ? MOVE_SAME : MOVE_MOVED, at, NULL);
    else if (unset && m->dry_run)
        move_report(m, MOVE_PLANNED, at, NULL);
    else
        move_report(m, MOVE_DIFFERS, at,
                    "the agent's mount has other settings; write the right ones to either side");
    return move_settings_check(&p.old);
}

static pl_err move_unversioned(struct move *m, struct move_address at)
{
    struct pair p PL_CLEANUP(pair_free) = {0};
    struct pl_wr old PL_CLEANUP(pl_wr_free) = {0}, new PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(get_both(&p, m, at));
    PL_TRY(move_answer_value(&old, &p.old, false));
    const bool missing = p.new.status == KV_NOT_FOUND;
    if (missing && m->dry_run) {
        move_report(m, MOVE_PLANNED, at, NULL);
        return PL_OK;
    }
    if (missing) {
        const pl_err e = move_call(&p.new, &m->agent, at, pl_wr_span(&old));
        if (move_agent_refuses(&p.new, MOVE_NEW_PATH))
            return TRANSIT_INVALID(
                "in KV version 1, the agent takes no path that has a control character or begins "
                "with a hyphen; give the secret another path in Vault, and repeat the move");
        PL_TRY(e);
        PL_TRY(move_get(&p.new, &m->agent, at));
    }
    PL_TRY(move_answer_value(&new, &p.new, false));
    if (pl_span_eq(pl_wr_span(&old), pl_wr_span(&new)))
        move_report(m, missing ? MOVE_MOVED : MOVE_SAME, at, NULL);
    else
        move_report(m, MOVE_DIFFERS, at,
                    "the agent has another value; to take Vault's, run `pleiad kv delete` on it "
                    "with the agent's --dir, and repeat the move");
    return PL_OK;
}

/* No name in a listing may lead the token out of its folder, or make the walk endless. */
static pl_err visit(struct walk *w, const char *path, const char *name)
{
    const size_t n = strcspn(name, "/");
    if ((n <= 2 && strspn(name, ".") >= n) || (name[n] && name[n + 1]) ||
        strlen(w->mount) + strlen(path) > PL_KV_PATH_MAX)
        return TRANSIT_INVALID(
            "a path may have at most %d bytes, and no segment that is empty, . or ..",
            PL_KV_PATH_MAX);
    if (name[n]) {
        PL_REQUIRE(json_array_append_new(w->folders, json_string(path)) == 0, NO_MEMORY);
        return PL_OK;
    }
    return w->versioned
               ? move_history(w->m, w->mount, path)
               : move_unversioned(w->m, (struct move_address){.mount = w->mount, .name = path});
}

static pl_err walk_folder(struct walk *w, const char *folder)
{
    const struct move_address list = {.mount = w->mount, w->versioned ? "metadata/" : "", folder};
    json_auto_t *seen = json_object(), *old = NULL, *new = NULL;
    PL_TRY(move_list(&old, &w->m->vault, list));
    PL_TRY(move_list(&new, &w->m->agent, list));
    const size_t in_vault = json_array_size(old);
    for (size_t i = 0; !w->m->stopped && i < in_vault + json_array_size(new); i++) {
        const char *name = json_string_value(i < in_vault ? json_array_get(old, i)
                                                          : json_array_get(new, i - in_vault));
        if (json_object_get(seen, name))
            continue;
        json_auto_t *path = json_sprintf("%s%s", folder, name);
        PL_REQUIRE(path && json_object_set(seen, name, json_true()) == 0, NO_MEMORY);
        const struct move_address at = {.mount = w->mount, .name = json_string_value(path)};
        if (i < in_vault)
            move_report_error(w->m, at, visit(w, at.name, name));
        else
            move_report(w->m, MOVE_NOTE, at, "only the agent has it");
    }
    return PL_OK;
}

void move_secrets(struct move *m, const char *mount, bool versioned)
{
    json_auto_t *folders = json_pack("[s]", "");
    struct walk w = {m, mount, versioned, folders};
    const struct move_address config = {.mount = mount, "config"};
    move_report_error(m, (struct move_address){.mount = mount},
                      folders ? PL_OK : PL_FAIL(NO_MEMORY));
    if (versioned)
        move_report_error(m, config, move_settings(m, config));
    for (size_t i = 0; !m->stopped && i < json_array_size(folders); i++) {
        const char *folder = json_string_value(json_array_get(folders, i));
        move_report_error(m, (struct move_address){.mount = mount, .name = folder},
                          walk_folder(&w, folder));
    }
}
