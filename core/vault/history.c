/* What the log says of a key, for whoever may read it. */
#include "vault/team/auditable.h"
#include "vault/internal.h"

#include <string.h>

uint64_t pl_turn_history(const struct pl_turn *t, uint8_t out_handle[static PL_HANDLE_BYTES])
{
    uint64_t born = t->record ? t->record->born : 0;
    memcpy(out_handle, t->call.handle, PL_HANDLE_BYTES);
    return t->call.page > born ? t->call.page : born;
}

bool pl_entry_when(struct pl_interval *out, const struct pl_entry *entry)
{
    struct change ch;
    /* The earliest time of a lapse is the floor, which does not show that a clock was ahead. */
    if (entry->kind == PL_ENTRY_MATERIAL || entry->kind == PL_ENTRY_BLANK ||
        entry->kind == PL_ENTRY_LAPSE || pl_change_read(&ch, entry) != PL_OK)
        return false;
    *out = ch.now;
    return ch.now.latest_s < INT64_MAX;
}

void pl_entry_handle(uint8_t out[static PL_HANDLE_BYTES], const struct pl_entry *entry)
{
    struct change ch;
    memset(out, 0, PL_HANDLE_BYTES);
    if (entry->kind != PL_ENTRY_MATERIAL && entry->kind != PL_ENTRY_BLANK &&
        pl_change_read(&ch, entry) == PL_OK && ch.has_handle)
        memcpy(out, ch.handle, PL_HANDLE_BYTES);
}

bool pl_entry_secret(struct pl_secret_change *out, const struct pl_entry *entry)
{
    struct change ch;
    if (entry->kind != PL_ENTRY_SECRET || pl_change_read(&ch, entry) != PL_OK)
        return false;
    struct pl_rd r = pl_rd(ch.cell);
    pl_rd_copy(&r, out->id, sizeof(out->id));
    const uint8_t removed = pl_rd_u8(&r);
    out->removed = removed;
    out->label = pl_rd_bytes(&r, pl_rd_left(&r));
    return !r.bad && removed <= 1 && out->label.n <= PL_LABEL_BYTES;
}

/* False if the entry is about a secret, and malformed. */
static bool name_secret_change(struct pl_entry_said *out, const struct pl_entry *entry)
{
    struct pl_secret_change change;
    if (!pl_entry_secret(&change, entry))
        return entry->kind != PL_ENTRY_SECRET;
    out->op = change.removed ? "remove" : "write";
    return true;
}

struct pl_span pl_entry_team_document(const struct pl_entry *entry)
{
    struct change ch;
    if (!pl_kind_is_of_team(entry->kind) || pl_change_read(&ch, entry) != PL_OK)
        return (struct pl_span){0};
    return entry->kind == PL_ENTRY_ROSTER ? ch.config : ch.hold;
}

/* Rosters and holds belong to no key's log. A reader of all keys asks for them with zeros. */
static bool about_team(const struct pl_entry *entry, const uint8_t handle[static PL_HANDLE_BYTES])
{
    return pl_span_zero(pl_span(handle, PL_HANDLE_BYTES)) && pl_entry_team_document(entry).n;
}

/* Changes of the vault that each key hangs on. */
static bool about_all(enum pl_entry_kind kind)
{
    return kind == PL_ENTRY_CONFIG_CHANGE || kind == PL_ENTRY_CONFIG || kind == PL_ENTRY_ARCHIVE ||
           kind == PL_ENTRY_BACKUP || kind == PL_ENTRY_RESEALED;
}

bool pl_entry_about(struct pl_entry_said *out, const struct pl_entry *entry,
                    const uint8_t handle[static PL_HANDLE_BYTES])
{
    struct change ch;
    *out = (struct pl_entry_said){.kind = NULL};
    if (entry->kind == PL_ENTRY_MATERIAL || entry->kind == PL_ENTRY_BLANK ||
        pl_change_read(&ch, entry) != PL_OK)
        return false;
    const bool own = ch.has_handle && memcmp(ch.handle, handle, PL_HANDLE_BYTES) == 0;
    if (!own && !about_all(ch.kind) && !about_team(entry, handle))
        return false;
    bool counted = ch.kind == PL_ENTRY_REFUSALS;
    bool failed = counted || ch.kind == PL_ENTRY_REFUSED || ch.kind == PL_ENTRY_FAILED;
    *out = (struct pl_entry_said){
        .kind = pl_entry_name(ch.kind),
        .op = pl_op_row(ch.op)->word,
        .error = failed ? pl_code_name(ch.error) : NULL,
        .denial = ch.denial,
        .now = ch.now,
        .rule = ch.rule,
        .principals = ch.principals,
        .build = ch.build,
        .approvers = ch.approvers,
        .back = ch.back,
        .times = counted ? ch.count : 0,
        .version = ch.use.version,
        .has_input = ch.use.has_input,
        .has_caller = ch.has_key,
        .of_vault = !own,
    };
    memcpy(out->caller, ch.caller, sizeof(out->caller));
    memcpy(out->input, ch.use.input, sizeof(out->input));
    out->has_operation = ch.use.has_operation;
    memcpy(out->operation, ch.use.operation, sizeof(out->operation));
    if (ch.kind == PL_ENTRY_CEREMONY) {
        out->ceremony = pl_api_ceremony_kind_word(ch.ceremony);
        out->step = pl_api_step_word(ch.step);
    }
    if (ch.kind == PL_ENTRY_TRANSFER) {
        out->has_target = true;
        memcpy(out->target, ch.to_vault, sizeof(out->target));
        out->gone = ch.gone;
    }
    if (counted)
        pl_source_text(out->source, ch.source);
    return name_secret_change(out, entry);
}

static const char *copy_text(char *out, size_t size, struct pl_span text)
{
    struct pl_wr w = pl_wr_fixed(out, size - 1);
    pl_wr_bytes(&w, text);
    out[w.n] = '\0';
    return out;
}

void pl_entry_describe(struct pl_described_entry *out, uint64_t index,
                       const struct pl_entry_said *said)
{
    out->m = (struct pl_api_key_log_entry){
        .has_approvers = said->approvers.n > 0,
        .approvers = copy_text(out->approvers, sizeof(out->approvers), said->approvers),
        .has_counter_back = said->back.n > 0,
        .counter_back = copy_text(out->back, sizeof(out->back), said->back),
        .has_earliest = said->now.earliest_s > 0,
        .earliest = said->now.earliest_s,
        .has_error = said->error != NULL,
        .error = said->error,
        .index = index,
        .kind = said->kind,
        .has_latest = (said->now.latest_s < INT64_MAX),
        .latest = said->now.latest_s,
        .op = said->op,
        .has_principals = said->principals.n > 0,
        .principals = copy_text(out->principals, sizeof(out->principals), said->principals),
        .has_rule = said->rule.n > 0,
        .rule = copy_text(out->rule, sizeof(out->rule), said->rule),
        .has_source = *said->source != 0,
        .source = copy_text(out->source, sizeof(out->source), pl_span_str(said->source)),
        .has_times = said->times > 0,
        .times = said->times,
        .has_version = said->version > 0,
        .version = said->version,
        .has_input_sha256 = said->has_input,
    };
    memcpy(out->m.input_sha256, said->input, sizeof(said->input));
}
