/* For tests that load a policy and evaluate it without a vault. */
#ifndef POLICY_WORLD_H
#define POLICY_WORLD_H

#include "test.h"
#include "policy/policy.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct pl_crypto *c;

__attribute__((constructor)) static void open_crypto(void)
{
    if (pl_crypto_new(&c) != PL_OK)
        c = NULL;
}

__attribute__((destructor)) static void close_crypto(void) { pl_crypto_free(c); }

#define HEX(b) b b b b b b b b b b b b b b b b b b b b b b b b b b b b b b b b
#define KEY(b) "{'kind':'key','spki_sha256':'" HEX(b) "'}"
#define COSE                                                                                       \
    "pQECAyYgASFYIAWq0VxNLuszGZll9zcTLCVUmkYMf5hGn0dFWknb-agiIlgg3NAfvqd88eYChD1iQaR4_sqDT1-"      \
    "kbYubZ-F2OziN1Ck"

enum { NOW = 1767600000 };

/* Formats JSON in which ' stands for ". The result lasts for the next three calls. */
__attribute__((format(printf, 1, 2))) static inline struct pl_span json(const char *format, ...)
{
    static char ring[4][16384];
    static unsigned next;
    char *out = ring[next++ % 4];
    va_list args;
    va_start(args, format);
    CHECK((size_t)vsnprintf(out, sizeof(ring[0]), format, args) < sizeof(ring[0]));
    va_end(args);
    for (char *at = out; *at; at++)
        *at = *at == '\'' ? '"' : *at;
    return pl_span_str(out);
}

static inline void free_policy(struct pl_policy **p) { pl_policy_free(*p); }

/* NULL, and a failed check, if it is refused. */
static inline struct pl_policy *load_text(struct pl_span text)
{
    struct pl_policy *p;
    struct pl_refusal why;
    if (!CHECK_OK(pl_policy_load(&p, c, text, &why)))
        printf("# %s: %s\n", why.pointer, why.text);
    return p;
}

/* Whether the refusal has this code and pointer, and contains these words. */
static inline bool refusal_is(pl_err e, const struct pl_refusal *why, enum pl_code code,
                              const char *pointer, const char *words)
{
    if (pl_err_code(e) == code && strcmp(why->pointer, pointer) == 0 && strstr(why->text, words))
        return true;
    printf("# %s at '%s': %s\n", pl_code_name(pl_err_code(e)), why->pointer, why->text);
    return false;
}

static inline bool policy_is_refused(struct pl_span text, enum pl_code code, const char *pointer,
                                     const char *words)
{
    struct pl_policy *p PL_CLEANUP(free_policy) = NULL;
    struct pl_refusal why;
    return refusal_is(pl_policy_load(&p, c, text, &why), &why, code, pointer, words);
}

static inline uint64_t bit_of(const struct pl_policy *p, const char *name)
{
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        if (strcmp(pl_policy_principal(p, i)->name, name) == 0)
            return UINT64_C(1) << i;
    }
    return 0;
}

static inline struct pl_signer jws(int byte, int64_t iat_s)
{
    struct pl_signer s = {.form = PL_PROOF_JWS, .iat_s = iat_s};
    memset(s.authenticator, byte, 32);
    memset(s.issuer, byte, 32);
    return s;
}

static inline struct pl_facts facts_of(const struct pl_policy *p, const struct pl_caller *who,
                                       enum pl_op op)
{
    struct pl_facts f;
    pl_policy_facts(&f, p, who);
    f.op = op;
    return f;
}

static inline enum pl_tri decide(const struct pl_policy *p, const struct pl_caller *who,
                                 enum pl_op op)
{
    struct pl_facts f = facts_of(p, who, op);
    struct pl_trace trace;
    struct pl_decision d = pl_policy_evaluate(p, &f, &trace);
    CHECK(pl_policy_evaluate(p, &f, NULL).value == d.value);
    return d.value;
}

#endif
