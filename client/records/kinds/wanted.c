#include "client/identity/signing_key.h"
#include "client/records/kinds/followers.h"
#include "client/records/sync/sync.h"
#include "client/records/kinds/wanted.h"
#include "client/records/kinds/application.h"
#include "client/store/stored.h"
#include "client/vault_list/team.h"
#include "platform/input/input.h"

#include <string.h>

enum { FILE_BYTES = 512 * 1024, ID_BYTES = 16 };
#define DOMAIN "pleiad wanted state 1"

void pl_wanted_free(struct pl_wanted *w)
{
    pl_wr_free(&w->text);
    pl_wr_free(&w->change_text);
    pl_wr_free(&w->written);
    pl_parsed_free(&w->file_memory);
    pl_parsed_free(&w->memory);
    pl_parsed_free(&w->change_memory);
    *w = (struct pl_wanted){0};
}

/* What the owner signs. */
struct message {
    uint8_t domain[sizeof(DOMAIN)], sha256[32];
};

static pl_err message_of(struct message *out, struct pl_crypto *c, struct pl_span wanted)
{
    memcpy(out->domain, DOMAIN, sizeof(DOMAIN));
    return pl_sha256_one(c, out->sha256, wanted);
}

/* ---- The change of policy -------------------------------------------------------------------- */

pl_err pl_wanted_set_change(struct pl_wanted *w, struct pl_span text)
{
    struct pl_wr previous = w->change_text; /* `text` may borrow from it */
    w->change_text = pl_wr_heap(FILE_BYTES);
    pl_wr_bytes(&w->change_text, text);
    pl_wr_free(&previous);
    pl_parsed_free(&w->change_memory);
    w->change = (struct pl_api_change_journal){0};
    w->m.has_change = text.n > 0;
    w->m.change = pl_wr_span(&w->change_text);
    w->m.reviewed &= w->m.has_change;
    PL_TRY(pl_wr_end(&w->change_text));
    return text.n ? pl_parse(&w->change_memory, PL_API_change_journal, &w->change, w->m.change)
                  : PL_OK;
}

const struct pl_api_change_vault *pl_change_noted(const struct pl_api_change_journal *m,
                                                  const uint8_t *vault_id, const uint8_t *handle)
{
    for (size_t i = 0; i < m->vaults.n; i++)
        if (memcmp(m->vaults.v[i].vault_id, vault_id, PL_ID_BYTES) == 0 &&
            memcmp(m->vaults.v[i].handle, handle, ID_BYTES) == 0)
            return &m->vaults.v[i];
    return NULL;
}

bool pl_change_replaces(const struct pl_api_change_journal *m,
                        const struct pl_api_change_vault *noted, uint64_t policy_version,
                        const uint8_t common_sha256[static 32])
{
    for (size_t i = 0; !noted && i < m->replaced.n; i++)
        if (memcmp(m->replaced.v[i].p, common_sha256, 32) == 0)
            return true;
    return noted && noted->policy_version == policy_version;
}

/* Earlier releases kept it in a file of its own. */
static pl_err read_old_journal(struct pl_wanted *w)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_beside(path, w->descriptor, PL_STORE_CHANGE));
    pl_err e = pl_file_read(&text, path, FILE_BYTES);
    if (pl_err_code(e) == PL_E_FILE_MISSING)
        return PL_OK;
    pl_input_canonical(&text);
    if (e == PL_OK && (!text.n || pl_wanted_set_change(w, pl_wr_span(&text)) != PL_OK))
        e = PL_FAIL(JOURNAL_FORM);
    w->has_old_journal = true;
    w->m.reviewed = false;
    return pl_hsm_explain(e, "%s", path);
}

/* ---- Reading --------------------------------------------------------------------------------- */

static bool has_id(struct pl_span ids, const uint8_t id[static ID_BYTES])
{
    for (size_t i = 0; i < ids.n; i += ID_BYTES)
        if (memcmp(ids.p + i, id, ID_BYTES) == 0)
            return true;
    return false;
}

static pl_err parse(struct pl_wanted *w, const struct pl_anchor *anchor, struct pl_span ids)
{
    struct pl_api_wanted_file file;
    struct pl_api_wanted m;
    struct message signed_part;
    pl_input_canonical(&w->text);
    PL_TRY(pl_parse(&w->file_memory, PL_API_wanted_file, &file, pl_wr_span(&w->text)));
    PL_TRY(pl_parse(&w->memory, PL_API_wanted, &m, file.wanted));
    if (!has_id(ids, m.id))
        return PL_OK;
    PL_TRY(message_of(&signed_part, w->crypto, file.wanted));
    if (file.has_signature)
        PL_TRY(pl_pub_verify(w->crypto, &anchor->owner, pl_span(&signed_part, sizeof(signed_part)),
                             file.signature));
    w->exists = true;
    w->is_signed = file.has_signature || anchor->team; /* whose vaults decide who may write it */
    if (w->is_signed)
        w->m = m;
    pl_wr_bytes(&w->written, file.wanted);
    if (memcmp(m.id, ids.p, ID_BYTES) == 0)
        return pl_wanted_set_change(w, m.change);
    /* The key was reshared since, which shows that it was active and had no unfinished change. */
    w->m = (struct pl_api_wanted){.serial = w->m.serial, .formers = w->m.formers};
    return PL_OK;
}

static bool is_owner(struct pl_crypto *c, const struct pl_app *app, const struct pl_anchor *anchor)
{
    struct pl_pub key;
    return app->owner && !anchor->team && pl_any_public(c, &key, app->owner) == PL_OK &&
           key.type == anchor->owner.type &&
           memcmp(key.raw, anchor->owner.raw, sizeof(key.raw)) == 0;
}

pl_err pl_wanted_read(struct pl_wanted *out, struct pl_crypto *c, const struct pl_app *app,
                      const struct pl_anchor *anchor, const char *descriptor, struct pl_span ids)
{
    char path[PL_HSM_PATH_SIZE];
    *out = (struct pl_wanted){.crypto = c,
                              .owner = is_owner(c, app, anchor) ? app->owner : NULL,
                              .descriptor = descriptor,
                              .text = pl_wr_heap(FILE_BYTES),
                              .written = pl_wr_heap(FILE_BYTES)};
    const bool creates = pl_acting_now() && *pl_acting_now()->name;
    out->manages = anchor->team ? creates || pl_manages(anchor, app) : out->owner != NULL;
    out->restorable = anchor->team && pl_anchor_roster(anchor)->m.custodians.n > 0;
    if (!descriptor)
        return PL_OK;
    PL_TRY(pl_store_beside(path, descriptor, PL_STORE_WANTED));
    pl_err e = pl_file_read(&out->text, path, FILE_BYTES);
    if (e == PL_OK && parse(out, anchor, ids) != PL_OK)
        e = PL_FAIL(JOURNAL_FORM);
    memcpy(out->m.id, ids.p, ID_BYTES);
    if (pl_err_code(e) == PL_E_JOURNAL_FORM)
        return pl_hsm_explain(
            e, "it is damaged, or not signed by the owner; move %s away, not the descriptor", path);
    if (pl_err_code(e) != PL_E_FILE_MISSING)
        PL_TRY(pl_hsm_explain(e, "%s", path));
    return read_old_journal(out);
}

/* ---- Writing --------------------------------------------------------------------------------- */

/* Before and after each change of the file. After a conflict, the file is the other desk's. */
static pl_err keep_record(const struct pl_wanted *w)
{
    const pl_err e = pl_sync_keep(w->record);
    return w->urgent && pl_err_code(e) != PL_E_DESCRIPTOR_BUSY ? PL_OK : e;
}

/* The serial orders the decisions that different folders remember after a restore. Rotations and
 * repairs do not count, or they would make an outdated folder look like the latest. */
static bool is_new_decision(struct pl_span was, struct pl_span is)
{
    static const char *const decided[] = {"change", "min_version", "state", "state_due"};
    for (size_t i = 0; i < sizeof(decided) / sizeof(*decided); i++)
        if (!pl_span_eq(pl_json_member(was, decided[i]), pl_json_member(is, decided[i])))
            return true;
    const struct pl_span policy = pl_json_member(was, "policy"); /* a repair notes a missing one */
    return policy.n && !pl_span_eq(policy, pl_json_member(is, "policy"));
}

/* Without a record, a restriction that is repeated after another folder has undone it leaves the
 * file as it was. It is a later decision all the same. */
static pl_err forget_position(const struct pl_wanted *w)
{
    char path[PL_HSM_PATH_SIZE];
    if (w->record || !w->restorable)
        return PL_OK;
    PL_TRY(pl_hsm_join(path, w->descriptor, PL_POSITION_SUFFIX));
    return pl_file_there(path) ? pl_hsm_explain(pl_remove_file(path), "%s", path) : PL_OK;
}

/* Whether `is` has each member of `was`, apart from those about former and incoming copies. */
static bool keeps_all_but_hints(struct pl_span was, struct pl_span is)
{
    char name[PL_JSON_KEY_BYTES + 1];
    struct pl_span value;
    struct pl_json j;
    pl_json_init(&j, was);
    for (pl_json_object(&j); pl_json_key_copy(&j, name, sizeof(name));) {
        const bool is_hint = strcmp(name, "formers") == 0 || strcmp(name, "incoming") == 0 ||
                             strcmp(name, "leaving") == 0;
        if (pl_json_raw(&j, &value) && !is_hint && !pl_span_eq(value, pl_json_member(is, name)))
            return false;
    }
    return pl_json_end(&j) == PL_OK;
}

/* The directory need not be flushed if the write of a pending descriptor does that next, or if a
 * power cut could only take hints away. */
static enum pl_file_how how_to_store(const struct pl_wanted *w, struct pl_span wanted)
{
    const struct pl_span was = pl_wr_span(&w->written);
    const bool only_hints = w->has_hints && was.n && keeps_all_but_hints(was, wanted) &&
                            keeps_all_but_hints(wanted, was);
    return w->record && (w->precedes_key || only_hints) ? PL_FILE_REPLACE_CACHED : PL_FILE_REPLACE;
}

static pl_err write_file(struct pl_wanted *w, struct pl_api_wanted *m)
{
    struct pl_wr wanted PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    struct pl_api_wanted_file file = {.has_signature = w->owner != NULL};
    struct message signed_part;
    PL_TRY(forget_position(w));
    PL_TRY(pl_api_write_wanted(&wanted, m));
    if (pl_span_eq(pl_wr_span(&wanted), pl_wr_span(&w->written)))
        return PL_OK;
    m->serial += is_new_decision(pl_wr_span(&w->written), pl_wr_span(&wanted));
    wanted.n = 0;
    PL_TRY(pl_api_write_wanted(&wanted, m));
    file.wanted = pl_wr_span(&wanted);
    PL_TRY(message_of(&signed_part, w->crypto, file.wanted));
    if (w->owner)
        PL_TRY(pl_any_sign(w->crypto, file.signature, w->owner,
                           pl_span(&signed_part, sizeof(signed_part))));
    PL_TRY(pl_api_write_wanted_file(&text, &file));
    pl_wr_u8(&text, '\n');
    PL_TRY(w->urgent ? PL_OK : pl_sync_stage(w->record, PL_STORE_WANTED, pl_wr_span(&text)));
    PL_TRY(keep_record(w));
    PL_TRY(pl_store_replace_as(w->descriptor, PL_STORE_WANTED, pl_wr_span(&text),
                               how_to_store(w, file.wanted)));
    w->m.serial = m->serial;
    w->exists = true;
    w->written.n = 0;
    pl_wr_bytes(&w->written, file.wanted);
    return w->precedes_key ? PL_OK : keep_record(w);
}

/* Whether the record says no more than the descriptor and the vaults do. */
static bool is_empty(const struct pl_api_wanted *m)
{
    const bool active = !m->has_state || (strcmp(m->state, "unfreeze") == 0 && !m->state_due.n);
    return active && m->copies <= 1 && !m->has_change && !m->has_incoming && !m->formers.n &&
           !m->versions_due.n && m->min_version <= 1 && !m->has_exposed && !m->has_fresh;
}

pl_err pl_wanted_write(struct pl_wanted *w)
{
    struct pl_api_wanted m = w->m;
    if (!w->manages) {
        m = (struct pl_api_wanted){.has_change = m.has_change, .change = m.change};
        memcpy(m.id, w->m.id, sizeof(m.id));
    }
    /* A restore needs the policy, and a serial that never starts again. */
    if (pl_wanted_is_writable(w) && ((w->restorable && w->exists) || !is_empty(&m))) {
        PL_TRY(write_file(w, &m));
    } else if (pl_wanted_is_writable(w) && w->exists) {
        PL_TRY(keep_record(w));
        PL_TRY(pl_store_remove(w->descriptor, PL_STORE_WANTED));
        w->exists = false;
        w->written.n = 0;
        PL_TRY(keep_record(w));
    }
    if (!w->has_old_journal || (!pl_wanted_is_writable(w) && m.has_change))
        return PL_OK;
    return pl_store_remove(w->descriptor, PL_STORE_CHANGE);
}
