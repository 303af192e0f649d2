/* Parts of fuzz_documents.c, fuzz_host.c and fuzz_options.c. They include the files whose readers
 * are private, and are separate because those files use the same names. */
#ifndef PL_TESTS_FUZZ_READERS_READERS_H
#define PL_TESTS_FUZZ_READERS_READERS_H

#include "fuzz/fuzz.h"

/* ---- fuzz_documents.c ---- */

void fuzz_read_ml_dsa(struct pl_span file);
/* The token's CKA_EC_PARAMS, a line `--`, and its CKA_EC_POINT. */
void fuzz_read_token_key(struct pl_span attributes);
void fuzz_read_clear_text(struct pl_span text);
/* An app's name, a policy and its sentences, with a line `--` between them. */
void fuzz_read_sentences(struct pl_span in);
void fuzz_read_header(struct pl_span line);

/* ---- fuzz_host.c ---- */

/* These three read named files. */
void fuzz_read_process(void);
void fuzz_read_dev_folder(void);
void fuzz_read_program(struct pl_span libraries);
void fuzz_read_hello(struct pl_span answer);
void fuzz_read_cmdline(struct pl_span line);

/* ---- fuzz_options.c ---- */

/* Those without text take their options from tool_nth(). */
void fuzz_read_agent_options(void);
void fuzz_read_dev_options(void);
void fuzz_read_members(void);
void fuzz_read_vault_id(const char *text);
void fuzz_read_principals(char *list);
void fuzz_read_set(const char *text);
void fuzz_read_cpu(const char *text);
void fuzz_read_image(const char *text);
void fuzz_read_agent_address(const char *text);
void fuzz_read_console_address(const char *text);
void fuzz_read_advertise(const char *text);
void fuzz_read_registry(const char *text);
void fuzz_read_metrics(const char *text);

#endif
