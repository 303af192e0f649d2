/* What is to be approved, and who approved it: a file for people and other machines. It holds all
 * that an approver needs to see for himself what he signs; vaults are sent the signed statement
 * alone. One operation, one client, all vaults of a key. Pure: used by the library and commands.
 *
 * Whoever makes such a file is not believed. The statement is made again from what the file says
 * (vaults, handles, versions, policies, and the seed of the values that fill up its targets) and
 * must come out byte for byte: a target that the file does not show, for another key, cannot hide
 * among those that stand for nobody. The parameter of an operation that has one, such as the new
 * policy, is in the file too: client/change.h. */
#ifndef PL_CLIENT_APPROVAL_H
#define PL_CLIENT_APPROVAL_H

#include "api/api.h"
#include "client/change.h"
#include "client/use_document.h"
#include "policy/jwt.h"

enum {
    PL_APPROVAL_FILE = 1 << 20,
    PL_APPROVAL_NAME = 128,
    PL_APPROVAL_SEED = 32,
    PL_CLOCK_SKEW_S = 300, /* a host's clock is right to this */
};

struct pl_approval_vault {
    uint8_t vault_id[32], handle[PL_HANDLE_BYTES];
    uint64_t version;      /* of the policy */
    struct pl_span policy; /* the document in force there */
    uint64_t restrictions; /* as in struct pl_act */
};
struct pl_approval_spec {
    const char *name; /* what the one who asks calls the key */
    enum pl_op op;
    struct pl_span document; /* the operation's, if it has one: client/change.h */
    const uint8_t *requester;
    int64_t iat_s, exp_s;
    uint8_t nonce[PL_NONCE_BYTES], seed[PL_APPROVAL_SEED]; /* fresh, random */
    const struct pl_approval_vault *vault;
    size_t vaults;          /* 1 to 32 */
    bool is_part_of_widening; /* it names the restrictions even if it undoes none itself */
    struct pl_refusal *why; /* what is wrong with the document, and where; NULL: not wanted */
};
struct pl_app;
struct pl_approval_order;
struct pl_report;
/* Sets the operation, requester and validity from the order, and a fresh nonce and seed. */
PL_CHECKED pl_err pl_approval_spec_fill(struct pl_approval_spec *spec,
                                        const struct pl_approval_order *order);
/* Appends the file, approved by nobody. Vaults whose policies have other rules for this than most,
 * or to which it does something else, are left out: nobody could read what he signs for both. So
 * are those that have the new policy. APPROVAL_OP, POLICY_SAME when all have, else what is wrong
 * with a policy or a field. */
PL_CHECKED pl_err pl_approval_make(struct pl_wr *out, struct pl_crypto *c,
                                   const struct pl_approval_spec *spec);

/* pl_approval_request() for an item of a request whose other items widen a right. */
PL_CHECKED pl_err pl_approval_request_part(char **out_json, struct pl_app *app,
                                           const struct pl_approval_order *order,
                                           struct pl_report *report);

/* pl_approval_open() of a new request, then pl_approval_set_claims(). */
struct pl_approval;
PL_CHECKED pl_err pl_approval_open_claimed(struct pl_approval **out, const char *text,
                                           const char *reason, const char *file_name);

struct pl_approval_file {
    char name[PL_APPROVAL_NAME + 1];
    struct pl_statement statement; /* form and fields; proved by nobody */
    struct pl_span text;           /* of it */
    struct pl_wr display;          /* its sentence with the whole change, and a NUL */
    uint8_t change_sha256[32];     /* of that sentence without the expiry */
    size_t vaults;
    struct pl_approval_seat {
        struct pl_act act;
        char note[PL_USE_NOTE_SIZE];     /* as pl_use_document_read() sets it */
        struct pl_policy *policy, *next; /* in force; what the act makes of it, or NULL */
    } at[PL_STATEMENT_TARGETS];
    size_t approvals;
    struct pl_approval_by {
        struct pl_span carrier;
        pl_err proof; /* PL_OK, or why it proves nothing */
        enum pl_proof_form form;
        uint8_t authenticator[32];
        /* PL_PROOF_OIDC: whom the token speaks of. It is for this statement; whether its issuer
         * signed it only vaults can tell, who believe that issuer. */
        char iss[PL_ISSUER_TEXT + 1], sub[PL_ISSUER_TEXT + 1];
    } by[PL_STATEMENTS_MAX];
    struct pl_span request;        /* pl_approval_request_text() with its proof; may be empty */
    struct pl_api_approval_file m; /* all this borrows from it */
    struct pl_wr copy;
    void *scratch;
};
/* Reads and makes again. APPROVAL_FILE when the statement is not what the file shows. Who signed is
 * judged one by one, in by[]. Free it in any case. */
PL_CHECKED pl_err pl_approval_read(struct pl_approval_file *out, struct pl_crypto *c,
                                   struct pl_span text);
/* Whether this act could undo a restriction. Any later one then voids its approval. */
bool pl_seat_undoes_restriction(const struct pl_approval_seat *s);
void pl_approval_free(struct pl_approval_file *f);
/* Appends the file with one approval more. APPROVAL_TWICE when this key has approved. */
PL_CHECKED pl_err pl_approval_add(struct pl_wr *out, struct pl_crypto *c,
                                  const struct pl_approval_file *f, const struct pl_priv *key);
/* What the approver signs in for, at an issuer of OpenID Connect: `nonce` of the request. */
void pl_approval_nonce(const struct pl_approval_file *f, char out[static PL_B64U_LEN(32) + 1]);
/* The same as pl_approval_add with the ID token that came of it. JWT_FORM, JWT_CLAIM, JWT_NONCE. */
PL_CHECKED pl_err pl_approval_token(struct pl_wr *out, struct pl_crypto *c,
                                    const struct pl_approval_file *f, struct pl_span token);
/* The same with a carrier of the statement that was signed elsewhere; refused when it proves
 * nothing, as its own judge says. */
PL_CHECKED pl_err pl_approval_attach(struct pl_wr *out, struct pl_crypto *c,
                                     const struct pl_approval_file *f, struct pl_span carrier);

/* Appends the requester's own statement of the same acts, a pleiad-request-1. Once the requester
 * has signed it, anybody can present the file, provided that the answer is only a receipt. */
PL_CHECKED pl_err pl_approval_request_text(struct pl_wr *out, struct pl_crypto *c,
                                           const struct pl_approval_file *f);
/* Appends the file with the signed envelope of that statement, which goes among its approvals. */
PL_CHECKED pl_err pl_approval_attach_request(struct pl_wr *out, const struct pl_approval_file *f,
                                             struct pl_span carrier);

#endif
