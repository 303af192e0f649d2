#include "key_logs.h"
#include "private/changes.h"

#include "rows.h"

struct key_logs key_logs;

DOUBLE(pl_err, pl_admin_open, struct pl_admin **out, UNUSED struct pl_hsm *hsm,
       UNUSED const char *name)
{
    *out = key_logs.key;
    return PL_OK;
}

DOUBLE(void, pl_admin_close, UNUSED struct pl_admin *key) {}
DOUBLE(pl_err, pl_admin_status, UNUSED struct pl_admin *key) { return PL_OK; }
DOUBLE(pl_err, pl_admin_read_policy, UNUSED struct pl_admin *key) { return PL_OK; }
DOUBLE(pl_err, pl_admin_begin, UNUSED struct pl_admin *key) { return PL_OK; }
DOUBLE(pl_err, pl_admin_leave, UNUSED struct pl_admin *key, pl_err e) { return e; }

DOUBLE(pl_err, pl_admin_ask, UNUSED struct pl_admin *key, UNUSED const struct pl_ask *ask,
       UNUSED const struct pl_admin_options *options)
{
    return PL_OK;
}

DOUBLE(pl_err, pl_hsm_changes, struct pl_changes *out, UNUSED struct pl_hsm *hsm)
{
    out->vaults = KEY_VAULTS;
    for (size_t v = 0; v < KEY_VAULTS; v++) {
        out->vault[v] = (struct pl_vault_changes){.starts = 1, .changed = key_logs.size};
        memcpy(out->vault[v].vault_id, key_logs.key->report.vault[v].vault_id, PL_ID_BYTES);
    }
    return PL_OK;
}

DOUBLE(pl_err, pl_audit_open, struct pl_audit_reader **out, UNUSED struct pl_admin *key,
       UNUSED const struct pl_audit_options *options)
{
    *out = NULL;
    return PL_OK;
}

// NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's name
typeof(pl_audit_seek) __wrap_pl_audit_seek;
pl_err __wrap_pl_audit_seek(UNUSED struct pl_audit_reader *reader, size_t vault, uint64_t next,
                            UNUSED uint64_t size, UNUSED const uint8_t root[32])
{
    key_logs.position[vault] = next;
    return PL_OK;
}

DOUBLE(pl_err, pl_audit_read, UNUSED struct pl_audit_reader *reader, size_t vault,
       pl_audit_callback *each, void *arg)
{
    if (key_logs.key->report.vault[vault].why)
        return key_logs.key->report.vault[vault].why;
    key_logs.entry.vault = vault;
    if (key_logs.has_entry[vault] && key_logs.position[vault] <= key_logs.entry.index)
        (void)each(arg, &key_logs.entry);
    return PL_OK;
}
