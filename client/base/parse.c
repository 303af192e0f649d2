/* Parsing a message of api.def into memory of its own. */
#include "client/base/common.h"

#include <stdlib.h>

pl_err pl_parse(struct pl_parsed *p, enum pl_api_msg kind, void *out_message, struct pl_span text)
{
    const size_t size = pl_api_scratch(kind) + 64;
    p->scratch = malloc(size);
    PL_REQUIRE(p->scratch, NO_MEMORY);
    struct pl_arena scratch = pl_arena(p->scratch, size);
    struct pl_api_in in = {.body = text, .scratch = &scratch};
    return pl_api_read(kind, out_message, &in);
}

void pl_parsed_free(struct pl_parsed *p)
{
    free(p->scratch);
    p->scratch = NULL;
}
