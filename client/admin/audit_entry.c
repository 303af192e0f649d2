/* One log entry: checking the vault's description of it, and presenting it to the caller. */
#include "client/admin/audit.h"
#include "client/records/kinds/kv_label.h"
#include "client/vault_list/team.h"
#include "ledger/ledger.h"
#include "platform/input/input.h"
#include "policy/denial.h"
#include "vault/team/auditable.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { TEXT_SIZE = 1024 + PL_KV_PATH_MAX, USE_SIZE = 256, JSON_MAX = 1 << 20 };

static bool is_text(bool told, const char *text, struct pl_span said)
{
    return told == (said.n > 0) && (!told || pl_span_is(said, text));
}

static bool is_time(bool told, int64_t time, bool known, int64_t said)
{
    return told == known && (!told || time == said);
}

static unsigned kind_of(const struct pl_api_key_log_entry *m)
{
    return (unsigned)m->payload.p[0] << 8 | m->payload.p[1];
}

static struct pl_entry entry_of(const struct pl_api_key_log_entry *m)
{
    return (struct pl_entry){.index = m->index,
                             .kind = kind_of(m),
                             .body = pl_span_sub(m->payload, 2, m->payload.n - 2)};
}

struct pl_span pl_payload_team_document(struct pl_span payload)
{
    const struct pl_entry entry = entry_of(&(struct pl_api_key_log_entry){.payload = payload});
    return pl_entry_team_document(&entry);
}

void pl_entry_read_handle(uint8_t out[static PL_HANDLE_BYTES], const struct pl_api_key_log_entry *m)
{
    const struct pl_entry entry = entry_of(m);
    pl_entry_handle(out, &entry);
}

static pl_err read_payload(struct pl_entry_said *out, const uint8_t handle[static PL_HANDLE_BYTES],
                           const struct pl_api_key_log_entry *m)
{
    const struct pl_entry entry = entry_of(m);
    PL_REQUIRE(pl_entry_about(out, &entry, handle) && out->kind, VAULT_ANSWER);
    return PL_OK;
}

/* The middle of its interval; 0 if that is open. */
static int64_t time_of(const struct pl_entry_said *said)
{
    const struct pl_interval t = said->now;
    if (t.earliest_s <= 0 || t.latest_s == INT64_MAX || t.latest_s < t.earliest_s)
        return 0;
    return t.earliest_s + (t.latest_s - t.earliest_s) / 2;
}

pl_err pl_entry_check_chained(int64_t *out_when_s, uint8_t out_handle[static PL_HANDLE_BYTES],
                              const struct pl_chained_entry *entry)
{
    const struct pl_api_key_log_entry bare = {.index = entry->index, .payload = entry->payload};
    struct pl_entry_said said;
    pl_entry_read_handle(out_handle, &bare);
    PL_TRY(read_payload(&said, out_handle, &bare));
    *out_when_s = time_of(&said);
    /* A reader gets the entry as a message, so one beyond its bounds must not reach the archive. */
    struct pl_wr json PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_MAX);
    struct pl_described_entry described;
    pl_entry_describe(&described, entry->index, &said);
    described.m.payload = pl_span_sub(entry->payload, 0, 2);
    PL_REQUIRE(pl_api_write_key_log_entry(&json, &described.m) == PL_OK, VAULT_ANSWER);
    return PL_OK;
}

pl_err pl_entry_check(const uint8_t handle[static PL_HANDLE_BYTES],
                      const struct pl_api_key_log_entry *m)
{
    struct pl_entry_said s;
    PL_TRY(read_payload(&s, handle, m));
    PL_REQUIRE(strcmp(m->kind, s.kind) == 0 && strcmp(m->op, s.op) == 0, VAULT_ANSWER);
    PL_REQUIRE(is_text(m->has_error, m->error, pl_span_str(s.error ? s.error : "")), VAULT_ANSWER);
    PL_REQUIRE(is_text(m->has_principals, m->principals, s.principals) && !m->has_build,
               VAULT_ANSWER);
    PL_REQUIRE(is_text(m->has_approvers, m->approvers, s.approvers), VAULT_ANSWER);
    PL_REQUIRE(is_text(m->has_counter_back, m->counter_back, s.back), VAULT_ANSWER);
    PL_REQUIRE(is_text(m->has_rule, m->rule, s.rule), VAULT_ANSWER);
    PL_REQUIRE(is_text(m->has_source, m->source, pl_span_str(s.source)), VAULT_ANSWER);
    PL_REQUIRE(m->has_times == (s.times > 0) && (!m->has_times || m->times == s.times),
               VAULT_ANSWER);
    PL_REQUIRE(m->version == s.version && m->has_input_sha256 == s.has_input, VAULT_ANSWER);
    PL_REQUIRE(memcmp(m->input_sha256, s.input, sizeof(s.input)) == 0, VAULT_ANSWER);
    PL_REQUIRE(is_time(m->has_earliest, m->earliest, s.now.earliest_s > 0, s.now.earliest_s),
               VAULT_ANSWER);
    PL_REQUIRE(is_time(m->has_latest, m->latest, s.now.latest_s < INT64_MAX, s.now.latest_s),
               VAULT_ANSWER);
    return PL_OK;
}

static void write_vault(struct pl_wr *w, const char *before, const uint8_t *id)
{
    pl_wr_str(w, before);
    pl_wr_str(w, pl_short_id_of(id).text);
}

static void write_transfer(char out[static USE_SIZE], const struct pl_entry_said *s)
{
    struct pl_wr w = pl_wr_fixed(out, USE_SIZE - 1);
    pl_wr_str(&w, ": ");
    pl_wr_str(&w, s->op);
    write_vault(&w, " to ", s->target);
    for (size_t at = 0; at < s->gone.n; at += sizeof(s->target))
        write_vault(&w, at ? ", " : "; an owner declared the replica gone at ", s->gone.p + at);
    out[w.n] = '\0';
}

static void write_text(char out[static TEXT_SIZE], const struct pl_api_key_log_entry *m,
                       const struct pl_entry_said *said, bool counted)
{
    char error[128] = "", back[576] = "", use[USE_SIZE] = "", input[65] = "";
    const char *text = pl_entry_text(kind_of(m));
    if (counted) {
        (void)snprintf(out, TEXT_SIZE, "%s: %" PRIu64 " from %s, the last %s", text, m->times,
                       m->has_source ? m->source : "somewhere", m->op);
        return;
    }
    if (m->has_error)
        (void)snprintf(error, sizeof(error), ": %s [%s]", m->op, m->error);
    if (m->has_counter_back)
        (void)snprintf(back, sizeof(back), "; COUNTER WENT BACK: passkey of %s", m->counter_back);
    if (m->has_input_sha256)
        pl_hex(input, PL_ARR(m->input_sha256));
    if (m->has_version && !m->has_error)
        (void)snprintf(use, sizeof(use), ": %s, version %" PRIu64 "%s%s", m->op, m->version,
                       *input ? ", input " : "", input);
    if (said->has_target)
        write_transfer(use, said);
    if (said->step)
        (void)snprintf(use, sizeof(use), ": %s, step %s", said->ceremony, said->step);
    (void)snprintf(out, TEXT_SIZE, "%s%s%s%s", text, use, error, back);
}

/* For any error but DENIED it is the first part of the error's text, "cause; remedy". */
static void write_reason(char out[static PL_DENIAL_TEXT], const struct pl_entry_said *s)
{
    out[0] = '\0';
    for (enum pl_code code = 0; s->error && code < PL_E_COUNT; code++) {
        const char *text = pl_code_text(code);
        if (strcmp(pl_code_name(code), s->error) != 0)
            continue;
        if (code == PL_E_DENIED)
            pl_denial_text(out, s->denial);
        else
            (void)snprintf(out, PL_DENIAL_TEXT, "%.*s", (int)strcspn(text, ";"), text);
    }
}

static const char *optional(bool has, const char *text) { return has ? text : NULL; }

/* If the key has had several names, the last one before the entry counts. */
static void name_member(struct pl_audit_entry *entry, const struct pl_anchor *anchor,
                        const uint8_t key[static 32])
{
    const struct pl_roster *newest = pl_anchor_roster(anchor);
    for (size_t i = 0; newest && i < anchor->list->chain.n; i++) {
        const struct pl_roster *roster = anchor->list->chain.roster[i];
        const struct pl_roster_member *member = pl_roster_by_key(roster, key);
        if (member && (!entry->member || roster->m.date <= entry->when_s))
            entry->member = member->name;
    }
    entry->former = entry->member && !pl_roster_named(newest, pl_span_str(entry->member));
}

static const char *approving_members(char out[static TEXT_SIZE], const char *approvers)
{
    const struct pl_span prefix = PL_LIT("team/");
    struct pl_wr w = pl_wr_fixed(out, TEXT_SIZE - 1);
    for (struct pl_span name; pl_text_item(&name, &approvers, ",");) {
        if (name.n <= prefix.n || memcmp(name.p, prefix.p, prefix.n) != 0)
            continue;
        pl_wr_str(&w, w.n ? "," : "");
        pl_wr_bytes(&w, pl_span_sub(name, prefix.n, name.n - prefix.n));
    }
    out[w.n] = '\0';
    return optional(w.n > 0, out);
}

/* What an entry about a KV secret borrows from. */
struct secret {
    char record[65], text[TEXT_SIZE];
    struct pl_kv_label label;
};

static bool read_label(struct pl_kv_label *out, const struct pl_admin *admin,
                       const struct pl_secret_change *change)
{
    const struct pl_anchor *anchor = admin->key.anchor;
    struct pl_register keys = {.crypto = admin->app->crypto};
    if (!pl_anchor_roster(anchor) || !anchor->has_instance || !pl_anchor_member(anchor, admin->app))
        return false;
    memcpy(keys.team, pl_anchor_roster(anchor)->team, sizeof(keys.team));
    memcpy(keys.instance, anchor->id, sizeof(keys.instance));
    const pl_err e = pl_kv_label_open(out, &keys, change->id, change->label);
    pl_wipe(keys.instance, sizeof(keys.instance));
    return e == PL_OK;
}

static void describe_secret(struct pl_audit_entry *entry, struct secret *s,
                            const struct pl_admin *admin, const struct pl_api_key_log_entry *m)
{
    const struct pl_entry logged = entry_of(m);
    struct pl_secret_change change;
    if (!pl_entry_secret(&change, &logged))
        return;
    pl_hex(s->record, PL_ARR(change.id));
    entry->record = s->record;
    entry->path = optional(read_label(&s->label, admin, &change), s->label.path);
    entry->of_part = entry->path && s->label.name[PL_KV_ENTRY_NAME];
    entry->summary = change.removed ? "a KV secret was removed" : "a KV secret was written";
    (void)snprintf(s->text, sizeof(s->text), "%s%s: %s%s", entry->of_part ? "a part of " : "",
                   entry->summary, entry->path ? "" : "record ",
                   entry->path ? entry->path : entry->record);
    entry->text = s->text;
}

enum { BUILD_SIZE = PL_POLICY_NAME + sizeof("@0123456789abcd") };

/* NULL if the entry names no build. A faulty vault may have logged any bytes. */
static const char *build_of(char out[static BUILD_SIZE], const struct pl_logged_build *build)
{
    const struct pl_span name = pl_span(build->name, strnlen(build->name, sizeof(build->name)));
    char digest[2 * sizeof(build->digest) + 1];
    if (!pl_is_policy_name(name))
        return NULL;
    pl_hex(digest, PL_ARR(build->digest));
    (void)snprintf(out, BUILD_SIZE, "%.*s@%s", (int)name.n, (const char *)name.p, digest);
    return out;
}

pl_err pl_entry_deliver(const struct pl_admin *admin, const struct pl_api_key_log_entry *m,
                        size_t vault, pl_audit_callback *each, void *arg)
{
    struct pl_wr json PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_MAX);
    char text[TEXT_SIZE], summary[TEXT_SIZE], reason[PL_DENIAL_TEXT];
    struct pl_entry_said said;
    char operation[2 * sizeof(said.operation) + 1];
    char caller[2 * sizeof(said.caller) + 1], approved_by[TEXT_SIZE];
    PL_TRY(read_payload(&said, admin->info.vault[vault].handle, m));
    pl_hex(caller, PL_ARR(said.caller));
    write_reason(reason, &said);
    char build[BUILD_SIZE];
    struct pl_api_key_log_entry shown = *m;
    shown.build = build_of(build, &said.build);
    shown.has_build = shown.build != NULL;
    PL_TRY(pl_api_write_key_log_entry(&json, &shown));
    write_text(text, m, &said, m->has_times);
    write_text(summary, m, &said, false);
    pl_hex(operation, PL_ARR(said.operation));
    if (said.has_operation)
        (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), ", operation %s",
                       operation);
    struct pl_audit_entry entry = {
        .vault = vault,
        .index = m->index,
        .earliest_s = m->has_earliest ? m->earliest : 0,
        .latest_s = m->has_latest ? m->latest : 0,
        .when_s = time_of(&said),
        .kind = m->kind,
        .op = m->op,
        .text = text,
        .summary = summary,
        .error = optional(m->has_error, m->error),
        .principals = optional(m->has_principals, m->principals),
        .approvers = optional(m->has_approvers, m->approvers),
        .counter_back = optional(m->has_counter_back, m->counter_back),
        .rule = optional(m->has_rule, m->rule),
        .source = optional(m->has_source, m->source),
        .times = m->has_times ? m->times : 0,
        .receipt = optional(m->has_receipt, m->receipt),
        .salt = m->salt,
        .payload = pl_bytes_of(m->payload),
        .json = pl_bytes_of(pl_wr_span(&json)),
        .reason = optional(m->has_error, reason),
        .operation = optional(said.has_operation, operation),
        .ceremony = said.ceremony,
        .step = said.step,
        .caller = optional(said.has_caller, caller),
        .approved_by = approving_members(approved_by, optional(m->has_approvers, m->approvers)),
        .of_vault = said.of_vault,
        .build = shown.build,
        .target = said.has_target ? said.target : NULL,
        .gone = pl_bytes_of(said.gone),
        .handle = admin->info.vault[vault].handle,
        .signer_sha256 = admin->info.vault[vault].signer_sha256,
    };
    if (said.has_caller)
        name_member(&entry, admin->key.anchor, said.caller);
    struct secret secret;
    describe_secret(&entry, &secret, admin, m);
    PL_REQUIRE(each(arg, &entry), NET_CANCELLED);
    return PL_OK;
}

pl_err pl_entry_deliver_chained(const struct pl_admin *admin, const struct pl_chained_entry *entry,
                                const char *receipt, pl_audit_callback *each, void *arg)
{
    const struct pl_api_key_log_entry bare = {.index = entry->index, .payload = entry->payload};
    struct pl_entry_said said;
    struct pl_described_entry described;
    PL_TRY(read_payload(&said, admin->info.vault->handle, &bare));
    pl_entry_describe(&described, entry->index, &said);
    described.m.payload = entry->payload;
    memcpy(described.m.salt, entry->salt, sizeof(entry->salt));
    described.m.has_receipt = true;
    described.m.receipt = receipt;
    return pl_entry_deliver(admin, &described.m, 0, each, arg);
}
