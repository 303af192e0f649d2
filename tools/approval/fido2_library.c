/* libfido2 under its own names, loaded by the first call, so that only a command that uses a
 * security key pays for it. */
#include "platform/library.h"
#include "tools/tool.h"

#include <fido.h>
#include <stdlib.h>

/* A missing library ends the process, since its own functions have no way to report that. */
static void find(void *out_pointer, const char *name)
{
    static const char soname[] = "libfido2.so.1";
    const struct pl_library_function functions[] = {{name, out_pointer}, {0}};
    if (pl_library_load(soname, functions))
        return;
    (void)fprintf(stderr, "pleiad: %s: %s [%s]\n", soname, pl_code_text(PL_E_LIBRARY_MISSING),
                  pl_code_name(PL_E_LIBRARY_MISSING));
    exit(TOOL_REFUSED);
}

/* NOLINTBEGIN(bugprone-macro-parentheses): types and parameter lists cannot be parenthesised */
#define FORWARD(type, name, parameters, arguments)                                                 \
    type name parameters                                                                           \
    {                                                                                              \
        type(*function) parameters = NULL;                                                         \
        find((void *)&function, #name);                                                            \
        return function arguments;                                                                 \
    }
/* NOLINTEND(bugprone-macro-parentheses) */

/* clang-format off */
FORWARD(void, fido_init, (int flags), (flags))
FORWARD(fido_assert_t *, fido_assert_new, (void), ())
FORWARD(void, fido_assert_free, (fido_assert_t **a), (a))
FORWARD(int, fido_assert_allow_cred, (fido_assert_t *a, const unsigned char *p, size_t n), (a, p, n))
FORWARD(int, fido_assert_set_clientdata, (fido_assert_t *a, const unsigned char *p, size_t n), (a, p, n))
FORWARD(int, fido_assert_set_rp, (fido_assert_t *a, const char *id), (a, id))
FORWARD(int, fido_assert_set_uv, (fido_assert_t *a, fido_opt_t uv), (a, uv))
FORWARD(const unsigned char *, fido_assert_authdata_ptr, (const fido_assert_t *a, size_t i), (a, i))
FORWARD(size_t, fido_assert_authdata_len, (const fido_assert_t *a, size_t i), (a, i))
FORWARD(const unsigned char *, fido_assert_sig_ptr, (const fido_assert_t *a, size_t i), (a, i))
FORWARD(size_t, fido_assert_sig_len, (const fido_assert_t *a, size_t i), (a, i))
FORWARD(fido_dev_t *, fido_dev_new, (void), ())
FORWARD(void, fido_dev_free, (fido_dev_t **d), (d))
FORWARD(int, fido_dev_open, (fido_dev_t *d, const char *path), (d, path))
FORWARD(int, fido_dev_close, (fido_dev_t *d), (d))
FORWARD(int, fido_dev_set_timeout, (fido_dev_t *d, int ms), (d, ms))
FORWARD(bool, fido_dev_has_pin, (const fido_dev_t *d), (d))
FORWARD(bool, fido_dev_has_uv, (const fido_dev_t *d), (d))
FORWARD(int, fido_dev_get_assert, (fido_dev_t *d, fido_assert_t *a, const char *pin), (d, a, pin))
FORWARD(fido_dev_info_t *, fido_dev_info_new, (size_t n), (n))
FORWARD(void, fido_dev_info_free, (fido_dev_info_t **list, size_t n), (list, n))
FORWARD(int, fido_dev_info_manifest, (fido_dev_info_t *list, size_t cap, size_t *n), (list, cap, n))
FORWARD(const fido_dev_info_t *, fido_dev_info_ptr, (const fido_dev_info_t *list, size_t i), (list, i))
FORWARD(const char *, fido_dev_info_path, (const fido_dev_info_t *info), (info))
/* clang-format on */
