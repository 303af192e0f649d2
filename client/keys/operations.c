/* One function for each operation, over pl_hsm_run() and pl_hsm_start(). */
#include "client/hsm/hsm.h"

static struct pl_hsm_call with_data(enum pl_hsm_op op, const void *data, size_t n,
                                    const struct pl_hsm_options *options)
{
    return (struct pl_hsm_call){.op = op, .data = {data, n}, .options = options};
}

pl_err pl_hsm_sign(struct pl_hsm_key *key, const void *message, size_t n,
                   const struct pl_hsm_options *options, struct pl_hsm_result **out)
{
    const struct pl_hsm_call call = with_data(PL_HSM_SIGN, message, n, options);
    return pl_hsm_run(key, &call, out);
}

pl_err pl_hsm_sign_start(struct pl_hsm_key *key, const void *message, size_t n,
                         const struct pl_hsm_options *options, pl_hsm_done *done, void *arg)
{
    const struct pl_hsm_call call = with_data(PL_HSM_SIGN, message, n, options);
    return pl_hsm_start(key, &call, done, arg);
}

pl_err pl_hsm_wrap(struct pl_hsm_key *key, const void *plaintext, size_t n,
                   const struct pl_hsm_options *options, struct pl_hsm_result **out)
{
    const struct pl_hsm_call call = with_data(PL_HSM_WRAP, plaintext, n, options);
    return pl_hsm_run(key, &call, out);
}

pl_err pl_hsm_wrap_start(struct pl_hsm_key *key, const void *plaintext, size_t n,
                         const struct pl_hsm_options *options, pl_hsm_done *done, void *arg)
{
    const struct pl_hsm_call call = with_data(PL_HSM_WRAP, plaintext, n, options);
    return pl_hsm_start(key, &call, done, arg);
}

pl_err pl_hsm_unwrap(struct pl_hsm_key *key, const void *blob, size_t n,
                     const struct pl_hsm_options *options, struct pl_hsm_result **out)
{
    const struct pl_hsm_call call = with_data(PL_HSM_UNWRAP, blob, n, options);
    return pl_hsm_run(key, &call, out);
}

pl_err pl_hsm_unwrap_start(struct pl_hsm_key *key, const void *blob, size_t n,
                           const struct pl_hsm_options *options, pl_hsm_done *done, void *arg)
{
    const struct pl_hsm_call call = with_data(PL_HSM_UNWRAP, blob, n, options);
    return pl_hsm_start(key, &call, done, arg);
}

pl_err pl_hsm_mac(struct pl_hsm_key *key, const void *message, size_t n,
                  const struct pl_hsm_options *options, struct pl_hsm_result **out)
{
    const struct pl_hsm_call call = with_data(PL_HSM_MAC, message, n, options);
    return pl_hsm_run(key, &call, out);
}

pl_err pl_hsm_mac_start(struct pl_hsm_key *key, const void *message, size_t n,
                        const struct pl_hsm_options *options, pl_hsm_done *done, void *arg)
{
    const struct pl_hsm_call call = with_data(PL_HSM_MAC, message, n, options);
    return pl_hsm_start(key, &call, done, arg);
}

pl_err pl_hsm_verify(struct pl_hsm_key *key, struct pl_bytes message, struct pl_bytes signature,
                     const struct pl_hsm_options *options)
{
    return pl_hsm_run(key, &(struct pl_hsm_call){PL_HSM_VERIFY, message, signature, options}, NULL);
}

pl_err pl_hsm_verify_start(struct pl_hsm_key *key, struct pl_bytes message,
                           struct pl_bytes signature, const struct pl_hsm_options *options,
                           pl_hsm_done *done, void *arg)
{
    return pl_hsm_start(key, &(struct pl_hsm_call){PL_HSM_VERIFY, message, signature, options},
                        done, arg);
}

pl_err pl_hsm_mac_verify(struct pl_hsm_key *key, struct pl_bytes message, struct pl_bytes tag,
                         const struct pl_hsm_options *options)
{
    return pl_hsm_run(key, &(struct pl_hsm_call){PL_HSM_MAC_VERIFY, message, tag, options}, NULL);
}

pl_err pl_hsm_mac_verify_start(struct pl_hsm_key *key, struct pl_bytes message, struct pl_bytes tag,
                               const struct pl_hsm_options *options, pl_hsm_done *done, void *arg)
{
    return pl_hsm_start(key, &(struct pl_hsm_call){PL_HSM_MAC_VERIFY, message, tag, options}, done,
                        arg);
}

pl_err pl_hsm_derive(struct pl_hsm_key *key, const char *path, const struct pl_hsm_options *options,
                     struct pl_hsm_result **out)
{
    struct pl_hsm_options o;
    if (out)
        *out = NULL;
    PL_TRY(pl_hsm_copy_sized(&o, sizeof(o), options));
    o.path = path;
    return pl_hsm_run(key, &(struct pl_hsm_call){.op = PL_HSM_DERIVE, .options = &o}, out);
}

pl_err pl_hsm_derive_start(struct pl_hsm_key *key, const char *path,
                           const struct pl_hsm_options *options, pl_hsm_done *done, void *arg)
{
    struct pl_hsm_options o;
    PL_TRY(pl_hsm_copy_sized(&o, sizeof(o), options));
    o.path = path;
    return pl_hsm_start(key, &(struct pl_hsm_call){.op = PL_HSM_DERIVE, .options = &o}, done, arg);
}

pl_err pl_hsm_rotate(struct pl_hsm_key *key, const struct pl_hsm_options *options,
                     struct pl_hsm_result **out)
{
    return pl_hsm_run(key, &(struct pl_hsm_call){.op = PL_HSM_ROTATE, .options = options}, out);
}

pl_err pl_hsm_agree(struct pl_hsm_key *key, const void *peer, size_t n,
                    const struct pl_hsm_options *options, struct pl_hsm_result **out)
{
    return pl_hsm_run(
        key, &(struct pl_hsm_call){.op = PL_HSM_AGREE, .data = {peer, n}, .options = options}, out);
}

pl_err pl_hsm_export(struct pl_hsm_key *key, const struct pl_hsm_options *options,
                     struct pl_hsm_result **out)
{
    return pl_hsm_run(key, &(struct pl_hsm_call){.op = PL_HSM_EXPORT, .options = options}, out);
}

pl_err pl_hsm_describe(struct pl_hsm_key *key, const struct pl_hsm_options *options,
                       struct pl_hsm_result **out)
{
    return pl_hsm_run(key, &(struct pl_hsm_call){.op = PL_HSM_DESCRIBE, .options = options}, out);
}
