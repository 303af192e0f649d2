/* Part of fuzz_tool_files.c, in a file of its own because the headers of keys and of the TPM's
 * event log both declare pl_event. */
#ifndef PL_TESTS_FUZZ_FOLDER_READERS_H
#define PL_TESTS_FUZZ_FOLDER_READERS_H

#include "base/base.h"

/* Reads the files `.cursors` and `follow.state`. */
void fuzz_read_positions(void);
/* Reads a signature to verify, in each format but SSH and for several types of key. */
void fuzz_read_signature(struct pl_span signature);

#endif
