/* What the files of `pleiad attest` share: one verification and its outcome. */
#ifndef PL_TOOLS_ATTEST_H
#define PL_TOOLS_ATTEST_H

#include "attest/ratls.h"
#include "attest/runtime.h"
#include "tools/tool.h"

#include <limits.h>

struct attest_result {
    struct tool *t;
    int64_t at_s;
    enum { ANSWER_ERROR = 0, ANSWER_BINDING, ANSWER_OK } answer;
    pl_err error;        /* why it is not authentic */
    char file[PATH_MAX]; /* the file at fault; empty when it is the evidence */
    pl_err accepted;     /* PL_OK, or why not */
    bool is_cert, bound;
    struct pl_ratls cert;
    struct pl_claims claims;
    bool has_ccel; /* a CC event log replayed to the quote's RTMRs */
    struct pl_ccel ccel;
};

/* Whether a file holds a certificate. One in PEM is rewritten as DER. */
bool attest_is_certificate(struct pl_wr *file);
/* Each prints, and returns the exit code. */
int attest_report(const struct attest_result *r);
int attest_draft_profile(const struct attest_result *r); /* for authentic evidence */

#endif
