/* The bodies of log entries. Integers big endian; "vec" is a 32-bit length and the bytes, "word" an
 * 8-bit one; "flag" is a byte 0 or 1, and what stands in braces follows a 1 only.
 *
 *     version 4   u8
 *     op          word of op.def ("none" where there is none)
 *     now         i64 earliest, i64 latest
 *     caller      flag {32 SPKI hash}, flag {32 claims digest}
 *     request     32
 *     rule        vec, principals vec, approvers vec (principals who signed approvals), back vec
 *                 (those of them whose passkey's counter went back)
 *     handle      flag {16}
 *     idem        flag {32}
 *     spent       u8 n, n * {32, i64 exp}. If the last exp is -2^63, those 32 bytes are the key's
 *                 provenance instead: here, auditors of earlier releases skip it. Before that
 *                 may come the caller's build: the byte 0, 31 of its profile's name, the byte 255
 *                 and 7 of that profile's digest
 *     grant       flag {32, i64 exp}
 *     charges     vec of n * {16 window of a quota, i64 its end, u32 0}; of a passkey that signed:
 *                 {16 of its key's hash, i64 2^63 - 1, u32 its counter}
 *     then by kind, nothing else:
 *     CREATE            birth (code.c), vec policy, 32 SHA-256 of the sealed material
 *     RETURNED          the same; i64 earliest, i64 latest of its creation, annex (code.c) with
 *                       its copies, quotas and passkeys
 *     UPDATE_POLICY     vec the new policy, u64 its principals that are owners and agreed
 *     PROMOTE, RETIRE   the same; PROMOTE: 32 id of the staged profile
 *     STAGE             it (staged.c)
 *     REVOKE            32 its id
 *     USE               u32 key version, flag {32 digest of the input}; of a threshold key,
 *                       16 id of the operation
 *     ROTATE            u32 the new version or 0, flag 0, u32 minimum version, 32 SHA-256 of the
 *                       sealed version
 *     CEREMONY          u32 versions, flag {32 digest of the terms}, u32 minimum version, 32
 *                       SHA-256 of all sealed versions or zeros if they stay, words of its kind
 *                       and step
 *     TRANSFER          32 id of the vault that the key was sealed to; unless both are empty,
 *                       vec ids of holders that were declared gone, vec ids of further holders
 *     RECEIVED          as RETURNED; flag frozen
 *     KEEP              16 handle of the child, whose CREATE follows
 *     REFUSED, FAILED   word of err.def; u64 index of the entry that allowed it (FAILED), or the
 *                       causes of a denial (policy/denial.h), which older builds write as zero
 *     LIST              u64 keys listed; with the rule "holdings", the live copies shown
 *     SNAPSHOT          u64 entries whose effect it has
 *     LAPSE             vec handles
 *     CONFIG_CHANGE     vec the signed document that will be in force
 *     CONFIG            vec the signed document that is now; empty: that of the last CONFIG_CHANGE
 *     ROSTER            vec the signed roster
 *     SUPPLEMENT        vec a supplement that the next roster names, and the last one did not
 *     HOLD              vec the signed hold; if empty, 16 id of a hold, 8 tag of a key and u64 the
 *                       entry that made the copy, which has made the hold's change
 *     NUMBERED          vec numbered holds (policy/holds/numbered.h)
 *     COSIGNED          32 SHA-256 of the log's origin, vec the page that is kept of it
 *     LINE              32 the other vault's id, vec its line (vault/team/lines.h)
 *     RECORD            vec an operation on a register (register_state.c)
 *     SECRET            vec a writer's change of a guarded record (auditable.h)
 *     PART              32 id of the locked vault; the caller is its evidence
 *     COLLATERAL        vec a new item (collateral.h); if empty, u64 the entry whose item is
 * dropped BOOT              16 random, u64 bytes of a torn tail that was cut ARCHIVE           u64
 * epoch, u64 index, i64 time: pl_archived BACKUP            32 vault id, u64 entries, u64 keys to
 * come; for a backup in pages, 32 digest of its parts, i64 its date, u64 pages, 32 digest of the
 * last, u64 keys, flag complete, flag confirmed: pl_backup BACKED_UP         nothing at the start
 * of a backup; in its receipt, u64 entries and i64 time of that start. `request` is the digest of
 * the backup's parts
 *
 * Words and names, not numbers of tables, so that a later build reads an older log. The material
 * itself stands in the MATERIAL entry before its CREATE (version, 16 handle, vec): the entry
 * that an auditor is shown holds nothing of it.
 */
#include "policy/holds/numbered.h"
#include "policy/team/annex.h"
#include "vault/internal.h"

#include <string.h>

enum { CHANGE_VERSION = 4 };

enum pl_entry_kind pl_change_kind(enum pl_op op)
{
    static const enum pl_entry_kind kinds[PL_OP_COUNT] = {
#define PL_OP(name, word, scope, usage, gives, changes, narrows, event, audit, ruled, binds,       \
              method, path, entry, reader, finisher)                                               \
    [PL_OP_##name] = PL_ENTRY_##entry,
#include "key/op.def"
#undef PL_OP
    };
    return kinds[(unsigned)op < PL_OP_COUNT ? op : PL_OP_NONE];
}

static const char *op_word(unsigned v) { return pl_op_row((enum pl_op)v)->word; }
static const char *code_name(unsigned v) { return pl_code_name((enum pl_code)v); }

static void write_provenance(struct pl_wr *w, const struct change *ch)
{
    pl_wr_bytes(w, pl_span(&ch->birth.provenance, sizeof(ch->birth.provenance)));
    pl_wr_be64(w, (uint64_t)INT64_MIN);
}

static void read_provenance(struct change *ch)
{
    const struct spent *last = ch->spends ? &ch->spent[ch->spends - 1] : NULL;
    if (!last || last->exp_s != INT64_MIN || !last->sha256[0])
        return;
    memcpy(&ch->birth.provenance, last->sha256, sizeof(ch->birth.provenance));
    ch->spends--;
}

static void write_build(struct pl_wr *w, const struct change *ch)
{
    pl_wr_u8(w, 0);
    pl_wr_bytes(w, pl_span(ch->build.name, sizeof(ch->build.name)));
    pl_wr_u8(w, UINT8_MAX);
    pl_wr_bytes(w, PL_ARR(ch->build.digest));
}

/* No statement expires before 1970. */
static void read_build(struct change *ch)
{
    const struct spent *last = ch->spends ? &ch->spent[ch->spends - 1] : NULL;
    const size_t n = sizeof(ch->build.digest);
    if (!last || last->sha256[0] || !last->sha256[1] || (uint64_t)last->exp_s >> 8 * n != UINT8_MAX)
        return;
    memcpy(ch->build.name, last->sha256 + 1, sizeof(ch->build.name));
    for (size_t i = 0; i < n; i++)
        ch->build.digest[i] = (uint8_t)((uint64_t)last->exp_s >> 8 * (n - 1 - i));
    ch->spends--;
}

static void code_spent(struct coder *k, struct change *ch)
{
    const bool with_provenance = k->w && ch->birth.provenance.by;
    /* Earlier auditors refuse a longer list, so a full one leaves no room for the build. */
    const bool with_build =
        k->w && *ch->build.name && ch->spends + with_provenance < PL_STATEMENTS_MAX;
    uint8_t n = (uint8_t)(ch->spends + with_build + with_provenance);
    pl_code_u8(k, &n);
    pl_code_need(k, n <= PL_STATEMENTS_MAX);
    if (!k->w)
        ch->spends = n <= PL_STATEMENTS_MAX ? n : 0;
    for (unsigned i = 0; i < ch->spends; i++) {
        pl_code_bytes(k, ch->spent[i].sha256, 32);
        pl_code_i64(k, &ch->spent[i].exp_s);
    }
    if (with_build)
        write_build(k->w, ch);
    if (with_provenance)
        write_provenance(k->w, ch);
    if (!k->w) {
        read_provenance(ch);
        read_build(ch);
    }
    if (pl_code_flag(k, &ch->has_grant)) {
        pl_code_bytes(k, ch->grant, 32);
        pl_code_i64(k, &ch->grant_exp_s);
    }
}

static void code_refusal(struct coder *k, struct change *ch)
{
    unsigned code = pl_code_word(k, ch->error, PL_E_COUNT, code_name);
    /* a code of another build is only shown */
    ch->error = code < PL_E_COUNT ? (enum pl_code)code : PL_E_BUG;
    pl_code_u64(k, ch->kind == PL_ENTRY_FAILED ? &ch->index : &ch->denial);
    if (ch->kind != PL_ENTRY_REFUSALS)
        return;
    pl_code_u64(k, &ch->count);
    pl_code_bytes(k, ch->source, sizeof(ch->source));
}

static void code_receipt(struct coder *k, struct change *ch)
{
    if (k->w ? ch->stored.size == 0 : pl_rd_left(&k->r) == 0)
        return;
    pl_code_u64(k, &ch->stored.size);
    pl_code_i64(k, &ch->stored.date_s);
    pl_code_need(k, ch->stored.size > 0);
}

static void code_start(struct coder *k, struct change *ch)
{
    if (ch->kind == PL_ENTRY_LIST || ch->kind == PL_ENTRY_SNAPSHOT)
        pl_code_u64(k, &ch->count);
    if (ch->kind == PL_ENTRY_CONFIG || ch->kind == PL_ENTRY_CONFIG_CHANGE)
        pl_code_vec(k, &ch->config, PL_CONFIG_BYTES);
    if (ch->kind == PL_ENTRY_ROSTER)
        pl_code_vec(k, &ch->config, PL_ROSTER_BYTES);
    if (ch->kind == PL_ENTRY_SUPPLEMENT)
        pl_code_vec(k, &ch->config, PL_SUPPLEMENT_BYTES);
    if (ch->kind == PL_ENTRY_BOOT) {
        pl_code_bytes(k, ch->random, sizeof(ch->random));
        pl_code_u64(k, &ch->count);
    }
    if (ch->kind == PL_ENTRY_BACKED_UP)
        code_receipt(k, ch);
    if (ch->kind == PL_ENTRY_PART)
        pl_code_bytes(k, ch->to_vault, sizeof(ch->to_vault));
    if (ch->kind == PL_ENTRY_ARCHIVE)
        pl_code_archived(k, &ch->archived);
    if (ch->kind == PL_ENTRY_BACKUP)
        pl_code_backup(k, &ch->backup);
}

static void code_new_key(struct coder *k, struct change *ch)
{
    struct birth written = ch->birth;
    written.provenance.by = 0; /* code_spent() has it */
    pl_code_birth(k, k->w ? &written : &ch->birth);
    pl_code_vec(k, &ch->policy, PL_POLICY_BYTES);
    pl_code_bytes(k, ch->sealed_sha256, 32);
    if (ch->kind == PL_ENTRY_CREATE)
        return;
    pl_code_interval(k, &ch->created);
    pl_code_annex(k, &ch->copies, &ch->uses);
    if (ch->kind == PL_ENTRY_RECEIVED)
        pl_code_flag(k, &ch->frozen);
}

bool pl_entry_makes_key(enum pl_entry_kind kind)
{
    return kind == PL_ENTRY_CREATE || kind == PL_ENTRY_RETURNED || kind == PL_ENTRY_RECEIVED;
}

static void code_transfer(struct coder *k, struct change *ch)
{
    pl_code_bytes(k, ch->to_vault, sizeof(ch->to_vault));
    if (k->w ? ch->gone.n + ch->named.n == 0 : pl_rd_left(&k->r) == 0)
        return;
    pl_code_ids(k, &ch->gone, HOLDERS_MAX + 1);
    pl_code_ids(k, &ch->named, HOLDERS_MAX);
    pl_code_need(k, ch->gone.n + ch->named.n > 0);
}

static void code_kind(struct coder *k, struct change *ch)
{
    if (pl_entry_makes_key(ch->kind))
        code_new_key(k, ch);
    if (ch->kind == PL_ENTRY_TRANSFER)
        code_transfer(k, ch);
    if (ch->kind == PL_ENTRY_UPDATE_POLICY || ch->kind == PL_ENTRY_PROMOTE ||
        ch->kind == PL_ENTRY_RETIRE) {
        pl_code_vec(k, &ch->policy, PL_POLICY_BYTES);
        pl_code_u64(k, &ch->birth.consents);
        pl_code_need(k, ch->policy.n > 0);
    }
    if (ch->kind == PL_ENTRY_STAGE)
        pl_code_staged(k, &ch->staged);
    if (ch->kind == PL_ENTRY_PROMOTE || ch->kind == PL_ENTRY_REVOKE)
        pl_code_bytes(k, ch->staged.id, 32);
    if (ch->kind == PL_ENTRY_REFUSED || ch->kind == PL_ENTRY_REFUSALS ||
        ch->kind == PL_ENTRY_FAILED)
        code_refusal(k, ch);
    if (ch->kind == PL_ENTRY_LAPSE)
        pl_code_vec(k, &ch->lapsed, LAPSE_MAX * PL_HANDLE_BYTES);
    pl_code_need(k, ch->lapsed.n % PL_HANDLE_BYTES == 0);
    code_start(k, ch);
}

static void code_page(struct coder *k, struct change *ch)
{
    pl_code_bytes(k, ch->log, sizeof(ch->log));
    pl_code_vec(k, &ch->page, PL_WITNESS_PAGE_MAX);
    pl_code_need(k, ch->page.n > 0);
}

static void code_collateral(struct coder *k, struct change *ch)
{
    pl_code_vec(k, &ch->collateral, PL_COLLATERAL_ITEM_MAX);
    if (ch->collateral.n == 0)
        pl_code_u64(k, &ch->index);
}

static void code_hold(struct coder *k, struct change *ch)
{
    pl_code_vec(k, &ch->hold, PL_LIMIT_HOLD_BYTES);
    if (ch->hold.n)
        return;
    pl_code_bytes(k, ch->freed.hold, sizeof(ch->freed.hold));
    pl_code_bytes(k, ch->freed.tag, sizeof(ch->freed.tag));
    pl_code_u64(k, &ch->freed.born);
}

static const char *kind_word(unsigned v)
{
    return v ? pl_api_ceremony_kind_word((enum pl_api_ceremony_kind)v) : "";
}

static const char *step_word(unsigned v) { return v ? pl_api_step_word((enum pl_api_step)v) : ""; }

static void code_step(struct coder *k, struct change *ch)
{
    const unsigned kind = pl_code_word(k, ch->ceremony, PL_API_ceremony_kind_end, kind_word);
    const unsigned step = pl_code_word(k, ch->step, PL_API_step_end, step_word);
    pl_code_need(k, kind > 0 && kind < PL_API_ceremony_kind_end);
    pl_code_need(k, step > 0 && step < PL_API_step_end);
    ch->ceremony = (enum pl_api_ceremony_kind)kind;
    ch->step = (enum pl_api_step)step;
}

static void code_use(struct coder *k, struct change *ch)
{
    pl_code_u32(k, &ch->use.version);
    if (pl_code_flag(k, &ch->use.has_input))
        pl_code_bytes(k, ch->use.input, sizeof(ch->use.input));
    if (ch->kind == PL_ENTRY_USE) {
        ch->use.has_operation = k->w ? ch->use.has_operation : pl_rd_left(&k->r) > 0;
        if (ch->use.has_operation)
            pl_code_bytes(k, ch->use.operation, sizeof(ch->use.operation));
        return;
    }
    pl_code_u32(k, &ch->min_version);
    pl_code_bytes(k, ch->sealed_sha256, sizeof(ch->sealed_sha256));
    if (ch->kind == PL_ENTRY_CEREMONY)
        code_step(k, ch);
}

static void code_version(struct coder *k)
{
    uint8_t version = CHANGE_VERSION;
    pl_code_u8(k, &version);
    pl_code_need(k, version == CHANGE_VERSION);
}

static bool has_cell(enum pl_entry_kind kind)
{
    return kind == PL_ENTRY_RECORD || kind == PL_ENTRY_SECRET;
}

static bool has_use(enum pl_entry_kind kind)
{
    return kind == PL_ENTRY_USE || kind == PL_ENTRY_ROTATE || kind == PL_ENTRY_CEREMONY;
}

static void code_change(struct coder *k, struct change *ch)
{
    code_version(k);
    unsigned op = pl_code_word(k, ch->op, PL_OP_COUNT, op_word);
    pl_code_need(k, op < PL_OP_COUNT);
    ch->op = op < PL_OP_COUNT ? (enum pl_op)op : PL_OP_NONE;
    pl_code_interval(k, &ch->now);
    if (pl_code_flag(k, &ch->has_key))
        pl_code_bytes(k, ch->caller, 32);
    if (pl_code_flag(k, &ch->attested))
        pl_code_bytes(k, ch->claims, 32);
    pl_code_bytes(k, ch->request, 32);
    pl_code_vec(k, &ch->rule, 64);
    pl_code_vec(k, &ch->principals, PRINCIPALS_TEXT);
    pl_code_vec(k, &ch->approvers, PRINCIPALS_TEXT);
    pl_code_vec(k, &ch->back, PRINCIPALS_TEXT);
    if (pl_code_flag(k, &ch->has_handle))
        pl_code_bytes(k, ch->handle, PL_HANDLE_BYTES);
    if (pl_code_flag(k, &ch->has_idem))
        pl_code_bytes(k, ch->idem, 32);
    code_spent(k, ch);
    pl_code_vec(k, &ch->charges, CHARGES_BYTES);
    pl_code_need(k, ch->charges.n % CHARGE_BYTES == 0);
    if (ch->kind == PL_ENTRY_COSIGNED || ch->kind == PL_ENTRY_LINE)
        code_page(k, ch);
    else if (has_cell(ch->kind))
        pl_code_vec(k, &ch->cell, CELL_BYTES);
    else if (ch->kind == PL_ENTRY_COLLATERAL)
        code_collateral(k, ch);
    else if (ch->kind == PL_ENTRY_HOLD)
        code_hold(k, ch);
    else if (ch->kind == PL_ENTRY_NUMBERED)
        pl_code_vec(k, &ch->numbered, (size_t)NUMBERED_PER_ENTRY * PL_NUMBERED_BYTES);
    else if (ch->kind == PL_ENTRY_KEEP)
        pl_code_bytes(k, ch->child, sizeof(ch->child));
    else if (has_use(ch->kind))
        code_use(k, ch);
    else
        code_kind(k, ch);
}

pl_err pl_change_write(struct pl_wr *w, struct change *ch)
{
    struct coder k = {.w = w};
    PL_REQUIRE(!ch->birth.provenance.by || ch->spends < PL_STATEMENTS_MAX, LIST_LONG);
    code_change(&k, ch);
    return pl_wr_end(w);
}

pl_err pl_change_read(struct change *ch, const struct pl_entry *entry)
{
    struct coder k = {.r = pl_rd(entry->body)};
    *ch = (struct change){.kind = entry->kind};
    code_change(&k, ch);
    PL_REQUIRE(pl_rd_end(&k.r) == PL_OK, ENTRY_BODY);
    return PL_OK;
}

static void code_material(struct coder *k, uint8_t *handle, struct pl_span *sealed)
{
    code_version(k);
    pl_code_bytes(k, handle, PL_HANDLE_BYTES);
    pl_code_vec(k, sealed, SEALED_MAX);
}

pl_err pl_material_write(struct pl_wr *w, uint8_t handle[static PL_HANDLE_BYTES],
                         struct pl_span sealed)
{
    struct coder k = {.w = w};
    code_material(&k, handle, &sealed);
    return pl_wr_end(w);
}

pl_err pl_material_read(uint8_t out_handle[static PL_HANDLE_BYTES], struct pl_span *out_sealed,
                        const struct pl_entry *entry)
{
    struct coder k = {.r = pl_rd(entry->body)};
    code_material(&k, out_handle, out_sealed);
    PL_REQUIRE(pl_rd_end(&k.r) == PL_OK, ENTRY_BODY);
    return PL_OK;
}
