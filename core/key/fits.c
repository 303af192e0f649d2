/* Which operation works on which key type. This is a file of its own so that a client, which needs
 * only the names of operations, does not link the code of every type. */
#include "key/type.h"

static bool has_usage(enum pl_key_type type, enum pl_usage usage)
{
    const struct pl_type_functions *f = pl_type_functions(type);
    const bool has[] = {
        [PL_USAGE_EXPORT] = f->export || type == PL_KEY_RAW_SHARE,
        [PL_USAGE_SIGN] = f->sign,
        [PL_USAGE_VERIFY] = f->verify,
        [PL_USAGE_WRAP] = f->wrap,
        [PL_USAGE_UNWRAP] = f->unwrap || type == PL_KEY_WRAPPED_BLOB,
        [PL_USAGE_MAC] = f->mac,
        [PL_USAGE_DERIVE] = f->derive,
        [PL_USAGE_MAC_VERIFY] = f->mac_verify,
    };
    return has[usage];
}

bool pl_op_fits(enum pl_op op, enum pl_key_type type)
{
    const struct pl_op_row *row = pl_op_row(op);
    if (type == PL_KEY_NONE || (unsigned)type >= PL_KEY_TYPE_COUNT)
        return false;
    if (row->scope == PL_SCOPE_KEYS)
        return pl_type_functions(type)->generate != NULL;
    return row->scope == PL_SCOPE_ALL || has_usage(type, row->usage);
}
