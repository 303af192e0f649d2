/* Scope-based cleanup and error mapping for librnp. Private to pgp_cert.c and pgp_message.c. */
#ifndef PL_LOCKSMITH_RNP_SUPPORT_H
#define PL_LOCKSMITH_RNP_SUPPORT_H

#include "integrations/locksmith/pgp.h"

#include <rnp/rnp.h>
#include <rnp/rnp_err.h>
#include <stdio.h>

static inline pl_err rnp_status(rnp_result_t result)
{
    PL_LS_REQUIRE(result == RNP_SUCCESS, PGP_FAILED, "librnp: %s", rnp_result_to_string(result));
    return PL_OK;
}
#define RNP_TRY(call) PL_TRY(rnp_status(call))

static inline void free_store(rnp_ffi_t *store) { rnp_ffi_destroy(*store); }
static inline void free_input(rnp_input_t *input) { rnp_input_destroy(*input); }
static inline void free_output(rnp_output_t *output) { rnp_output_destroy(*output); }
static inline void free_key(rnp_key_handle_t *key) { rnp_key_handle_destroy(*key); }
static inline void free_text(char **text) { rnp_buffer_destroy(*text); }

/* Begins every function that others call. Until the end of the scope it discards the C library's
 * stderr (not descriptor 2), where Debian's librnp prints diagnostics that cannot be switched off.
 * It then wipes the stack below, where librnp leaves plaintext. */
// NOLINTNEXTLINE(bugprone-macro-parentheses): it is a declaration
#define RNP_SCOPE __attribute__((unused)) FILE *saved PL_CLEANUP(pl_rnp_leave) = pl_rnp_enter()
FILE *pl_rnp_enter(void);
void pl_rnp_leave(FILE **saved);

/* An input that borrows `bytes`, which may be empty. */
PL_CHECKED pl_err pl_rnp_input(rnp_input_t *out, struct pl_span bytes);
/* Imports one certificate, pruned, or one secret key. It creates the store if that is NULL. */
PL_CHECKED pl_err pl_rnp_import(rnp_ffi_t *store, struct pl_span key);

#endif
