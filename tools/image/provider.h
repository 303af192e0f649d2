/* What `pleiad image enrol` requires of a cloud provider's proof (attest/tpm/provider.h).
 * Functions that return int give -1 to go on, or an exit code after they printed the error. */
#ifndef PL_TOOLS_IMAGE_PROVIDER_H
#define PL_TOOLS_IMAGE_PROVIDER_H

#include "attest/tpm/provider.h"
#include "attest/tpm/tpm.h"
#include "tools/cli/fetch.h"
#include "tools/roots.h"

struct provider_check {
    /* The caller sets these, and they are borrowed. */
    const struct tool *t;
    struct pl_crypto *crypto;
    const char *endpoint;   /* of the current machine, for messages */
    struct pl_span issuers; /* concatenated DER; they complete a path, and are not trusted */

    enum pl_provider provider; /* NONE if the options name none */
    struct tool_root_set roots;
    uint16_t bank;
    uint32_t mask; /* the PCRs that the image determines */
    struct pl_replay expected;
    struct tool_fetcher fetcher;
};

/* Checks the options that select a proof, and sets p->provider. */
int provider_options(struct provider_check *p);
/* Reads the roots, and predicts the image's PCRs. */
int provider_begin(struct provider_check *p);
void provider_end(struct provider_check *p);

/* Requires that Google issued this endorsement certificate to one of the named instances. */
int provider_check_endorsement(struct provider_check *p, struct pl_span certificate);
/* Requires that the response is fresh, is for proof->spki, and comes from the image on one of the
 * named machines. On Google, the caller must first have tied that key to the endorsement key. */
int provider_check_proof(struct provider_check *p, struct pl_provider_proof *proof,
                         struct pl_span response);

#endif
