/* A hand-over: write the journal, transfer the key, replace the descriptor, remove the journal.
 *
 * The journal names the two vaults. It distinguishes a key that an interrupted hand-over left at
 * the target from the outdated copy that an earlier hand-over froze there. */
#include "client/custody/transfer.h"
#include "client/split.h"
#include "pleiad/custody.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

enum { ID_DIGITS = 2 * PL_ID_BYTES, ID_DIGITS_MIN = 8, JOURNAL_BYTES = 256 };

struct move {
    struct pl_transfer transfer;
    struct pl_descriptor d;
    const char *name; /* that the key must have; NULL: any */
    char path[PL_HSM_PATH_SIZE], journal[PL_HSM_PATH_SIZE];
    struct pl_wr recorded; /* the journal's text; empty without one */
};

static void move_free(struct move *m)
{
    pl_transfer_free(&m->transfer);
    pl_descriptor_free(&m->d);
    pl_wr_free(&m->recorded);
}

static bool id_starts_with(const uint8_t id[static PL_ID_BYTES], const char *prefix)
{
    char hex[ID_DIGITS + 1];
    pl_hex(hex, pl_span(id, PL_ID_BYTES));
    return strncasecmp(hex, prefix, strlen(prefix)) == 0;
}

static pl_err check_id(const char *id)
{
    const size_t n = id ? strspn(id, "0123456789abcdefABCDEF") : 0;
    if (n >= ID_DIGITS_MIN && n <= ID_DIGITS && !id[n])
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a vault is named by 8 to 64 digits of its id");
}

static pl_err find_target(struct pl_transfer *t, const char *to)
{
    size_t matches = 0;
    for (size_t i = 0; i < t->hsm->places; i++)
        if (id_starts_with(t->hsm->place[i].vault_id, to)) {
            t->target = t->hsm->place[i];
            matches++;
        }
    if (matches == 1)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                          "%zu listed vaults have an id that starts with %s", matches, to);
}

static const struct pl_api_descriptor_vault *find_holder(const struct move *m, const char *id)
{
    for (size_t i = 0; i < m->d.m.vaults.n; i++)
        if (id_starts_with(m->d.m.vaults.v[i].vault_id, id))
            return &m->d.m.vaults.v[i];
    return NULL;
}

/* ---- The descriptor -------------------------------------------------------------------------- */

/* A disk's token holds its own copy of the descriptor, so bound keys are refused. */
static pl_err verify(const struct move *m, struct pl_span text)
{
    static const uint8_t unbound[32];
    struct pl_hsm *hsm = m->transfer.hsm;
    const struct pl_recover_order order = {.descriptor = text.p,
                                           .descriptor_bytes = text.n,
                                           .anchor = hsm->anchor,
                                           .bound = unbound,
                                           .name = m->name};
    struct pl_descriptor_info *info = malloc(sizeof(*info));
    PL_REQUIRE(info, NO_MEMORY);
    struct pl_app *app = pl_hsm_lock(hsm);
    const pl_err e = pl_hsm_unlock(hsm, pl_descriptor_verify(info, app, &order));
    free(info);
    return e;
}

static pl_err load(struct move *m, const char *name_or_path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    bool named;
    PL_TRY(pl_hsm_folder_find(m->path, &named, m->transfer.hsm->folder, name_or_path));
    m->name = named ? name_or_path : NULL;
    PL_TRY(pl_hsm_join(m->journal, m->path, ".hand-over"));
    PL_TRY(pl_file_read(&text, m->path, PL_DESCRIPTOR_MAX));
    PL_TRY(verify(m, pl_wr_span(&text)));
    PL_TRY(pl_descriptor_read(&m->d, NULL, pl_wr_span(&text)));
    if (!pl_file_there(m->journal))
        return PL_OK;
    return pl_hsm_explain(pl_file_read(&m->recorded, m->journal, JOURNAL_BYTES), "%s", m->journal);
}

static pl_err encode(struct pl_wr *out, const struct pl_descriptor *d,
                     struct pl_api_descriptor_vault *vaults)
{
    const size_t n = d->m.vaults.n;
    if (d->type == PL_KEY_RAW_SHARE) {
        struct pl_api_descriptor_file f = {
            .descriptor = d->text, .has_vaults = true, .vaults = {vaults, n}};
        memcpy(f.mac, d->mac, sizeof(f.mac));
        return pl_api_write_descriptor_file(out, &f);
    }
    struct pl_api_key_descriptor k = {
        .name = d->m.name, .type = pl_key_type_word(d->type), .vaults = {vaults, n}};
    memcpy(k.key_id, d->m.key_id, sizeof(k.key_id));
    return pl_api_write_key_descriptor(out, &k);
}

static pl_err store(const struct move *m)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_api_descriptor_vault vaults[PL_VAULTS_MAX];
    for (size_t i = 0; i < m->d.m.vaults.n; i++) {
        const struct pl_api_descriptor_vault *v = &m->d.m.vaults.v[i];
        vaults[i] = v == m->transfer.source ? m->transfer.entry : *v;
    }
    PL_TRY(encode(&text, &m->d, vaults));
    pl_wr_u8(&text, '\n');
    PL_TRY(pl_wr_end(&text));
    PL_TRY(verify(m, pl_wr_span(&text)));
    return pl_hsm_explain(pl_file_write(m->path, pl_wr_span(&text), 0600, PL_FILE_REPLACE), "%s",
                          m->path);
}

/* ---- The journal: "SOURCE TARGET\n" ---------------------------------------------------------- */

static pl_err remove_journal(const struct move *m)
{
    if (unlink(m->journal) == 0 || errno == ENOENT)
        return PL_OK;
    return pl_hsm_explain(pl_file_err(errno), "%s", m->journal);
}

static bool journal_names(const struct move *m, const char *from, const char *to)
{
    const char *text = (const char *)m->recorded.p;
    return m->recorded.n == 2 * ID_DIGITS + 2 && strncasecmp(text, from, strlen(from)) == 0 &&
           strncasecmp(text + ID_DIGITS + 1, to, strlen(to)) == 0;
}

static pl_err write_journal(const struct move *m)
{
    char from[ID_DIGITS + 1], to[ID_DIGITS + 1], text[JOURNAL_BYTES];
    pl_hex(from, PL_ARR(m->transfer.source->vault_id));
    pl_hex(to, PL_ARR(m->transfer.target.vault_id));
    snprintf(text, sizeof(text), "%s %s\n", from, to);
    return pl_hsm_explain(pl_file_write(m->journal, pl_span_str(text), 0600, PL_FILE_NEW), "%s",
                          m->journal);
}

/* ---- The move -------------------------------------------------------------------------------- */

static pl_err transfer(struct move *m)
{
    const bool resumed = m->recorded.n > 0;
    bool found;
    PL_TRY(pl_transfer_find(&found, &m->transfer));
    if (found && (!resumed || pl_transfer_source_is_active(&m->transfer)))
        return pl_hsm_explain(PL_FAIL(KEY_EXISTS), "the target's copy may be outdated");
    if (found)
        return PL_OK;
    if (!resumed)
        PL_TRY(write_journal(m));
    const pl_err e = pl_transfer_run(&m->transfer);
    if (e != PL_OK && !resumed && !m->transfer.sent)
        PL_TRY(remove_journal(m));
    return e;
}

static pl_err hand_over(enum pl_handed_over *out, struct move *m, const char *from, const char *to)
{
    const bool at_target = find_holder(m, to) != NULL, ours = journal_names(m, from, to);
    m->transfer.source = find_holder(m, from);
    m->transfer.key_id = m->d.m.key_id;
    if (!m->transfer.source) {
        *out = at_target ? PL_HANDED_OVER_ALREADY : PL_HANDED_OVER_ABSENT;
        return at_target && ours ? remove_journal(m) : PL_OK;
    }
    if (at_target)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "the target is one of the key's vaults");
    if (m->recorded.n && !ours)
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_BUSY),
                              "first repeat the hand-over between the two vaults that %s names",
                              m->journal);
    PL_TRY(transfer(m));
    PL_TRY(store(m));
    PL_TRY(remove_journal(m));
    *out = PL_HANDED_OVER_MOVED;
    return PL_OK;
}

pl_err pl_hsm_hand_over(enum pl_handed_over *out, struct pl_hsm *hsm, const char *name_or_path,
                        const char *from, const char *to)
{
    struct move m PL_CLEANUP(move_free) = {.transfer = {.hsm = hsm, .op = PL_OP_HAND_OVER},
                                           .recorded = pl_wr_heap(JOURNAL_BYTES)};
    *out = PL_HANDED_OVER_ABSENT;
    pl_hsm_enter();
    PL_TRY(check_id(from));
    PL_TRY(check_id(to));
    PL_TRY(find_target(&m.transfer, to));
    PL_TRY(load(&m, name_or_path));
    return hand_over(out, &m, from, to);
}
