/* Errors: a class to branch on, a code to tell people, a site to tell operators.
 *
 * A pl_err points to a constant record of the line that failed. Success is the address of one
 * particular record, so neither NULL nor a zeroed variable is ever success.
 */
#ifndef PL_BASE_ERR_H
#define PL_BASE_ERR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* What a caller can do about it. Zero is the worst: something we did not foresee. */
enum pl_class {
    PL_C_BUG = 0,   /* our fault; nothing was changed, the site says where */
    PL_C_OK,        /* success */
    PL_C_INVALID,   /* the input is malformed; repeating it will not help */
    PL_C_DENIED,    /* the policy, or the absence of one, says no */
    PL_C_NOT_FOUND, /* there is no such thing for this caller */
    PL_C_CONFLICT,  /* the thing changed meanwhile, or is in another state */
    PL_C_LOCKED,    /* the vault answers only reads and narrowing changes */
    PL_C_AGAIN,     /* not now; the same request may succeed later */
    PL_C_LIMIT,     /* a documented limit */
    PL_C_PEER,      /* the other side does not prove what it must */
    PL_C_STORAGE,   /* disk full, I/O error */
    PL_C_CRYPTO,    /* a library refused or a check on its result failed */
    PL_C_CORRUPT,   /* stored bytes are not what was written */
};

/* Whether a call that ended with a code is worth making again. */
enum pl_outlook {
    PL_OUTLOOK_FINAL = 0, /* it will fail again, until somebody changes something */
    PL_OUTLOOK_TEMPORARY, /* the cause may pass by itself */
    PL_OUTLOOK_UNKNOWN,   /* the same, and the request may have taken effect */
    PL_OUTLOOK_DOUBTFUL,  /* final, unless the vaults or their roster have just changed */
    PL_OUTLOOK_LASTING,   /* the cause may pass, but not while the caller waits */
    PL_OUTLOOKS
};

/* What a code is about, for callers that treat a family of codes alike. */
enum pl_topic {
    PL_TOPIC_OTHER = 0,
    PL_TOPIC_NETWORK,   /* a connection, or a limit of the HTTP layer */
    PL_TOPIC_FILES,     /* a file of the caller's */
    PL_TOPIC_JSON,      /* the form of a document */
    PL_TOPIC_SIGNATURE, /* a signature that the caller gave */
    PL_TOPIC_PROFILE,   /* valid evidence that a profile does not accept */
    PL_TOPIC_ANCHOR,    /* an anchor, or a descriptor that it does not accept */
    PL_TOPIC_CONFIG,    /* a vault's configuration */
    PL_TOPIC_RECORD,    /* a team's records */
    PL_TOPIC_DEALING,   /* a participant's wrong contribution to a ceremony */
    PL_TOPIC_SUMMARY,   /* too few vaults have done something, each for its own reason */
};

/* One code for each line of err.def; stable names, numbers are internal. */
enum pl_code {
#define PL_ERR(name, class_, http, retry, outlook, topic, text) PL_E_##name,
#include "base/err.def"
#undef PL_ERR
    PL_E_COUNT
};

struct pl_site {
    enum pl_code code;
    int line;
    const char *file; /* base name, the same in every build folder */
    bool for_now;     /* here the cause may pass, whatever the code's outlook is */
};

typedef const struct pl_site *pl_err;

extern const struct pl_site pl_site_ok;
#define PL_OK (&pl_site_ok)

/* An error made here. The variable keeps clang from folding the expression into a constant
 * initialiser, in which it would leave the site zeroed. */
#define PL_FAIL_AS(name, for_now)                                                                  \
    (__extension__({                                                                               \
        static const struct pl_site pl_site_here = {name, __LINE__, __FILE_NAME__, for_now};       \
        pl_err pl_made_here = &pl_site_here;                                                       \
        pl_made_here;                                                                              \
    }))
#define PL_FAIL(name)         PL_FAIL_AS(PL_E_##name, false)
#define PL_FAIL_FOR_NOW(name) PL_FAIL_AS(PL_E_##name, true)

/* Clang's analyzer forgets that a pointer differs from an address, but not that it differs from a
 * number. Without this it follows paths on which a function both fails and succeeds. */
#ifdef __clang_analyzer__
#undef PL_OK
#undef PL_FAIL_AS
#define PL_OK                     ((pl_err)1)
#define PL_FAIL_AS(name, for_now) ((pl_err)(2UL + (name)))
#endif

/* Returns the error of `expr` from the enclosing function unless it is PL_OK. */
#define PL_TRY(expr)                                                                               \
    do {                                                                                           \
        pl_err pl_try_err = (expr);                                                                \
        if (pl_try_err != PL_OK)                                                                   \
            return pl_try_err ? pl_try_err : PL_FAIL(BUG);                                         \
    } while (0)

/* Returns PL_E_<name> from the enclosing function unless `cond` holds: a check on data. */
#define PL_REQUIRE(cond, name)                                                                     \
    do {                                                                                           \
        if (!(cond))                                                                               \
            return PL_FAIL(name);                                                                  \
    } while (0)

/* Aborts unless `cond` holds: a caller's bug, never a property of data. Stays in every build. */
#define PL_ASSERT(cond) ((cond) ? (void)0 : pl_assert_failed(#cond, __FILE_NAME__, __LINE__))
_Noreturn void pl_assert_failed(const char *cond, const char *file, int line);

#define PL_CHECKED [[nodiscard]]

enum pl_code pl_err_code(pl_err e);   /* NULL: PL_E_BUG */
enum pl_class pl_err_class(pl_err e); /* NULL: PL_C_BUG */

/* All of these accept every value of the enumeration and answer for PL_E_BUG otherwise. */
const char *pl_code_name(enum pl_code c); /* "QUOTE_TRUNCATED": for operators and tests */
const char *pl_code_text(enum pl_code c); /* a sentence that says what to do next */
const char *pl_class_name(enum pl_class c);
int pl_code_http(enum pl_code c);   /* HTTP status */
bool pl_code_retry(enum pl_code c); /* the same request may succeed later */
enum pl_class pl_code_class(enum pl_code c);
enum pl_code pl_code_named(const char *name); /* of pl_code_name(); PL_E_BUG for any other */
enum pl_outlook pl_code_outlook(enum pl_code c);
enum pl_topic pl_code_topic(enum pl_code c);

enum pl_outlook pl_err_outlook(pl_err e);
/* Whether it is worth waiting for the cause to pass. */
static inline bool pl_err_may_pass(pl_err e)
{
    return pl_err_outlook(e) == PL_OUTLOOK_TEMPORARY || pl_err_outlook(e) == PL_OUTLOOK_UNKNOWN;
}

/* Whether a vault has given no verdict on a request, because it is away or cannot serve. */
static inline bool pl_err_is_outage(pl_err e)
{
    return pl_err_may_pass(e) || pl_err_class(e) == PL_C_LOCKED;
}

static inline bool pl_err_is_about(pl_err e, enum pl_topic topic)
{
    return pl_code_topic(pl_err_code(e)) == topic;
}

#endif
