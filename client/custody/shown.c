#include "client/custody/shown.h"

#include <string.h>

static void answer_free(struct pl_shown_answer *a)
{
    pl_hsm_result_free(a->result);
    pl_parsed_free(&a->parsed);
}

void pl_shown_free(struct pl_shown *s)
{
    answer_free(&s->challenge);
    answer_free(&s->key);
    answer_free(&s->identity);
    *s = (struct pl_shown){};
}

static pl_err get(void *out, enum pl_api_msg kind, struct pl_shown_answer *a,
                  const struct pl_custody *c, const struct pl_replica *vault, const char *path)
{
    struct pl_exchange x = {.replica = vault,
                            .replicas = 1,
                            .method = "GET",
                            .path = path,
                            .as = PL_AS_OWNER,
                            .repeatable = true,
                            .no_redial = true};
    pl_hsm_enter();
    PL_TRY(pl_hsm_exchange(c->run->hsm, &x, &a->result));
    return pl_parse(&a->parsed, kind, out, pl_result_span(a->result));
}

pl_err pl_shown_obtain(struct pl_shown *out, const struct pl_custody *c,
                       const struct pl_copy *verifies, const struct pl_copy *shows)
{
    const struct pl_replica *replica = &pl_location_of(c, shows)->replica;
    const struct pl_replica vault = {.place = replica->place};
    struct pl_api_identity identity;
    struct pl_api_key key;
    char query[sizeof("?frozen=") + PL_B64U_LEN(sizeof(key.challenge))] = "?frozen=";
    pl_shown_free(out);
    PL_TRY(get(&key, PL_API_key, &out->challenge, c, &pl_location_of(c, verifies)->replica,
               "?frozen"));
    pl_b64u(query + strlen(query), PL_ARR(key.challenge));
    PL_TRY(get(&key, PL_API_key, &out->key, c, replica, query));
    PL_TRY(get(&identity, PL_API_identity, &out->identity, c, &vault, "/v1/identity"));
    out->statement = key.statement;
    out->key_list = identity.key_list;
    return PL_OK;
}
