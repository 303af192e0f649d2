/* A client without vaults, for tests that call its decisions directly. Its clocks stand still, and
 * its rounds get the answers that the test has set. Link with `rows_args` of meson.build. */
#ifndef PL_TESTS_CLIENT_ROWS_H
#define PL_TESTS_CLIENT_ROWS_H

#include "client/hsm/hsm.h"
#include "client/vault_list/list.h"
#include "tests/test.h"

/* One case. The first arguments set up a base case and change it, and the last one must be true. */
#define ROW(...) test_check((__VA_ARGS__), #__VA_ARGS__, __FILE_NAME__, __LINE__)
#define FAILS(result, code) has_code((result), PL_E_##code)
bool has_code(pl_err result, enum pl_code code);
/* Begins the function that takes the place of `name`, for which the linker needs --wrap. */
#define MOCK(type, name, parameters)                                                               \
    typeof(name) __wrap_##name;                                                                \
    type __wrap_##name parameters

enum { LISTED = 4, NOW_S = 1800000000, NOW_MS = 1000000000, ONE_DAY_S = 86400 };

/* The vaults, as bits of a set. */
enum { A = 1, B = 2, C = 4, D = 8 };

/* Evaluates `change` with `i` as the number of each of these vaults. */
#define AT(vaults, change)                                                                         \
    ({                                                                                             \
        for (size_t i = 0; i < LISTED; i++)                                                        \
            if ((vaults) >> i & 1)                                                                 \
                (change);                                                                          \
    })

/* A member of a team with an annex and custodians. The id of vault i is i + 1, and then zeros. */
extern struct client {
    struct pl_hsm hsm;
    struct pl_app app;
    struct pl_anchor anchor;
    struct pl_vault_list list;
    struct pl_roster roster, *head;
    struct pl_api_listed_vault listed[LISTED];
    struct pl_api_team_vault vault[LISTED];
    struct pl_api_succession succession[LISTED];
    struct pl_api_team_restore restored;
    int64_t now_s, now_ms;
    /* What each vault answers to any request. At first, none can be reached. */
    struct canned {
        pl_err error;
        enum pl_api_cause cause;
        struct pl_span body;
        uint8_t process; /* the first byte of its evidence's report data */
    } answer[LISTED];
} client;

void client_reset(void);
/* Makes the roster say that vault i has restored a backup. */
void client_restore(size_t i);
/* Adds a succession between the vaults whose ids begin with these bytes. */
void client_succeed(uint8_t from, uint8_t to);
/* Both return memory that is valid until client_reset(). */
struct pl_wr *client_buffer(void);
struct pl_span client_sign(uint8_t key, const char *typ, struct pl_span statement);
struct pl_priv numbered_key(uint8_t key);

/* A descriptor whose parts can be changed before they are signed. */
struct draft {
    enum pl_key_type type;
    uint64_t prior_versions;
    struct pl_api_descriptor m;
    struct pl_api_descriptor_vault vault[LISTED];
    struct pl_api_key_statement said[LISTED];
    struct pl_span owner[LISTED][2], member[LISTED][LISTED];
    uint8_t signer[LISTED], mac;
};

/* A valid descriptor of the team's, for the first n vaults. */
void draft_begin(struct draft *d, const char *name, enum pl_key_type type, unsigned k, unsigned n);
/* Gives every copy another handle, and a split another id. */
void draft_make_other_key(struct draft *d);
struct pl_span draft_statement(const struct draft *d, size_t i);
struct pl_span draft_text(struct draft *d);
/* Makes vault i answer with the description of its copy. */
void draft_describe(const struct draft *d, size_t i, const char *state);

#endif
