/* What a signer must know about TPM enrolment: see attest/tpm/personal.h. */
#ifndef PL_CLIENT_APPROVALS_ENROLMENT_H
#define PL_CLIENT_APPROVALS_ENROLMENT_H

#include "client/approvals/approval.h"

/* Refuses a roster or policy under which an administrator's authority alone would admit a machine.
 * What a key's policy has already may stay, so that it can still be narrowed. ROSTER_FORM,
 * POLICY_VALUE. */
PL_CHECKED pl_err pl_check_enrolment(const struct pl_approval_content *request);
/* Writes a line for each TPM and authority that is in only one of two rosters' vault profiles. */
void pl_display_enrolment(struct pl_wr *w, struct pl_spans was, struct pl_spans is);

#endif
