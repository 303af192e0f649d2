/* A vault with room for only a few KV secrets. To a client, the rest of its store looks used. */
#include "vault/records/register.h"

enum { RECORDS = 16 };

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names. */
typeof(pl_vault_register) __real_pl_vault_register, __wrap_pl_vault_register;

pl_err __wrap_pl_vault_register(struct pl_register_answer *out, struct pl_vault *v,
                                const struct pl_log *log, const struct pl_register_call *call)
{
    struct pl_register_call limited = *call;
    limited.allowance.records = RECORDS;
    return __real_pl_vault_register(out, v, log, &limited);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
