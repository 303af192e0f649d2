/* Which keys' entries a member of the team reads through GET /v1/audit.
 *
 * The state forgets a destroyed key, but the log has each of its policies. So the last policy in
 * the log decides, for live keys too. It is evaluated for the caller's key alone, at an unknown
 * time. A right that depends on more than that is available only through the key's own route. */
#ifndef PL_VAULT_TEAM_AUDITABLE_H
#define PL_VAULT_TEAM_AUDITABLE_H

#include "vault/records/guarded.h"
#include "vault/vault.h"

struct pl_roster;
struct pl_auditable;

/* The keys of the caller with this SPKI hash, under one roster. `seed` is random. NO_MEMORY. */
PL_CHECKED pl_err pl_auditable_new(struct pl_auditable **out, const uint8_t caller[static 32],
                                   const uint64_t seed[static 2]);
void pl_auditable_free(struct pl_auditable *a); /* NULL allowed */
/* Takes the next entry of the log. After an error, the same entry must follow again. */
PL_CHECKED pl_err pl_auditable_take(struct pl_auditable *a, struct pl_crypto *c,
                                    const struct pl_roster *roster, const struct pl_entry *entry);
/* pl_entry_about() for any of these keys, and for the team's rosters and holds, which are public.
 * An administrator also gets the changes of secrets that the vault logged while it had no KV key.
 */
bool pl_auditable_about(struct pl_entry_said *out, const struct pl_auditable *a,
                        const struct pl_entry *entry);
/* Whether the turn is for this route. If so, it sets the SPKI hash of its caller. */
bool pl_turn_auditor(const struct pl_turn *t, uint8_t out_caller[static 32]);

/* Adds the members who have signed the turn's statements to its entry: approvers as "team/NAME",
 * and among the principals, a requester who is not the caller as "requester/NAME". */
struct pl_caller;
void pl_turn_name_members(struct pl_turn *t, const struct pl_caller *who);

/* A writer's change of a guarded record. Its SECRET entry has the handle of the KV key, or zeros,
 * the policy's name as its rule, and: 32 id, u8 removed, and the rest is the label. */
struct pl_secret_change {
    uint8_t id[32];
    bool removed;
    struct pl_span label; /* see client/records/kinds/kv_label.h; it may be empty */
};
enum { PL_SECRET_CHANGE_BYTES = 32 + 1 + PL_LABEL_BYTES };
/* history.c: false for any other entry. *out borrows from it. */
bool pl_entry_secret(struct pl_secret_change *out, const struct pl_entry *entry);

static inline bool pl_kind_is_of_team(unsigned kind)
{
    return kind == PL_ENTRY_ROSTER || kind == PL_ENTRY_HOLD;
}
/* history.c: the signed_roster or the signed hold that the vault adopted with this entry, which
 * borrows from it. Empty for any other entry. */
struct pl_span pl_entry_team_document(const struct pl_entry *entry);

/* An entry as a key_log has it. `m` borrows from the other fields, so do not copy it. */
enum { PL_DESCRIBED_RULE = 64, PL_DESCRIBED_NAMES = 512 }; /* as in api.def */
struct pl_described_entry {
    struct pl_api_key_log_entry m;
    char rule[PL_DESCRIBED_RULE + 1], source[PL_SOURCE_TEXT];
    char principals[PL_DESCRIBED_NAMES + 1], approvers[PL_DESCRIBED_NAMES + 1];
    char back[PL_DESCRIBED_NAMES + 1];
};
/* history.c: sets all of out->m but its payload, salt and receipt. */
void pl_entry_describe(struct pl_described_entry *out, uint64_t index,
                       const struct pl_entry_said *said);

/* history.c: the handle of the key that an entry is about; zeros if there is none. */
void pl_entry_handle(uint8_t out[static PL_HANDLE_BYTES], const struct pl_entry *entry);

#endif
