/* sign and verify. */
#include "vault/ops/ops.h"

static pl_err check_input(const struct pl_api_use *item)
{
    PL_REQUIRE(item->has_data || item->has_digest, JSON_MISSING);
    PL_REQUIRE(!item->has_data || !item->has_digest, USE_MEMBER);
    return PL_OK;
}

static struct pl_sign_input input_of(const struct pl_api_use *item)
{
    return (struct pl_sign_input){
        .data = item->has_digest ? item->digest : item->data,
        .is_digest = item->has_digest,
        .scheme = pl_use_scheme(item),
        .path = pl_span_str(item->path),
        .has_salt_length = item->has_salt_length,
        .salt_length = item->salt_length,
    };
}

static pl_err add_child_public_key(struct use_run *u, struct pl_span path, struct pl_api_used *out)
{
    struct pl_key_material *child = (void *)pl_arena_take(u->env->secrets, sizeof(*child));
    PL_REQUIRE(child, NO_MEMORY);
    PL_TRY(pl_type_derive(u->key, child, path, PL_KEY_SECP256K1));
    out->has_public_key = true;
    out->public_key = pl_span(child->pub, child->pub_n);
    return PL_OK;
}

static pl_err sign(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    struct pl_sign_input in = input_of(item);
    uint8_t *signature = pl_use_output(u, &out->data, pl_signature_bytes(u->key->row, in.scheme));
    PL_REQUIRE(signature, NO_MEMORY);
    in.entropy = u->env->entropy + PL_HANDLE_BYTES;
    in.fault_check = u->record->birth.typed.fault_check;
    out->has_data = true;
    PL_TRY(pl_type_sign(u->key, signature, &in));
    return item->has_path ? add_child_public_key(u, in.path, out) : PL_OK;
}

static pl_err check_signature(struct use_run *u, const struct pl_api_use *item)
{
    const struct pl_sign_input in = input_of(item);
    return pl_type_verify(u->key, &in, item->signature);
}

static pl_err verify(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    return pl_use_any_version(u, item, out, check_signature, PL_E_SIGNATURE);
}

const struct use_kind pl_use_sign = {
    .takes = USE_DATA | USE_DIGEST | USE_PATH | USE_SALT_LENGTH | USE_SCHEME | USE_VERSION,
    .logs_input = true,
    .check = check_input,
    .run = sign,
};

const struct use_kind pl_use_verify = {
    .takes =
        USE_OPERATION | USE_DATA | USE_DIGEST | USE_PATH | USE_SCHEME | USE_SIGNATURE | USE_VERSION,
    .needs = USE_SIGNATURE,
    .check = check_input,
    .run = verify,
};
