/* One function for each operation, over pl_hsm_run() and pl_hsm_start(). */
#include "client/hsm/hsm.h"

static struct pl_hsm_call with_data(enum pl_hsm_op op, const void *data, size_t n,
                                    const struct pl_hsm_options *options)
{
    return (struct pl_hsm_call){.op = op, .data = {data, n}, .options = options};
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

pl_err pl_hsm_unwrap_start(struct pl_hsm_key *key, const void *blob, size_t n,
                           const struct pl_hsm_options *options, pl_hsm_done *done, void *arg)
{
    const struct pl_hsm_call call = with_data(PL_HSM_UNWRAP, blob, n, options);
    return pl_hsm_start(key, &call, done, arg);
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

pl_err pl_hsm_describe(struct pl_hsm_key *key, const struct pl_hsm_options *options,
                       struct pl_hsm_result **out)
{
    return pl_hsm_run(key, &(struct pl_hsm_call){.op = PL_HSM_DESCRIBE, .options = options}, out);
}
