/* Sending a vault list or a configuration to vaults. */
#include "client/text.h"
#include "client/vault_list/ask.h"
#include "policy/config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

pl_err pl_vault_list_publish(struct pl_app *app, const char *text, unsigned deadline_ms,
                             struct pl_report *report)
{
    struct pl_anchor *a PL_CLEANUP(pl_anchor_cleanup) = calloc(1, sizeof(*a));
    struct pl_broadcast *b PL_CLEANUP(pl_broadcast_free) = pl_broadcast_new();
    struct pl_vault_list *list;
    char path[96];
    if (report)
        memset(report, 0, sizeof(*report));
    PL_REQUIRE(a && b, NO_MEMORY);
    PL_TRY(pl_vault_list_read(&list, app->crypto, NULL, pl_span_str(text)));
    PL_TRY(pl_anchor_follow(a, app, list));
    PL_TRY(pl_pub_sha256(app->crypto, a->owner_sha256, &list->signer));
    pl_vault_list_path(path, a->owner_sha256);
    b->method = "PUT";
    b->path = path;
    b->body = pl_wr_span(&list->text);
    b->anchor = a;
    b->places = pl_anchor_places(a, b->place);
    b->deadline_ms = deadline_ms;
    PL_TRY(pl_broadcast_run(b, app));
    if (report)
        *report = b->report;
    PL_REQUIRE(b->places - pl_answered(&b->report) < list->m.quorum, VAULT_LIST_UNCONFIRMED);
    return PL_OK;
}

/* Sends `body`, or with `answer` reads the configuration. */
static pl_err call_config(struct pl_app *app, const char *endpoint, struct pl_span body,
                          struct pl_wr *answer)
{
    struct pl_broadcast *b PL_CLEANUP(pl_broadcast_free) = pl_broadcast_new();
    PL_REQUIRE(b, NO_MEMORY);
    PL_REQUIRE(strlen(endpoint) < sizeof(b->place->endpoint), PLACE_FORM);
    snprintf(b->place->endpoint, sizeof(b->place->endpoint), "%s", endpoint);
    b->places = 1;
    b->method = answer ? "GET" : "PUT";
    b->path = "/v1/config";
    b->body = body;
    b->answer = answer;
    b->inspects = true;
    PL_TRY(pl_broadcast_run(b, app));
    const pl_err e = b->report.vault[0].why;
    return e ? e : PL_OK;
}

pl_err pl_vault_deliver_config(struct pl_app *app, const char *endpoint, const void *config,
                               size_t bytes)
{
    return call_config(app, endpoint, pl_span(config, bytes), NULL);
}

pl_err pl_vault_read_config(struct pl_app *app, const char *endpoint, char **out_json)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    *out_json = NULL;
    PL_TRY(call_config(app, endpoint, (struct pl_span){0}, &text));
    PL_TRY(pl_wr_end(&text));
    *out_json = pl_text_copy(pl_wr_span(&text));
    PL_REQUIRE(*out_json, NO_MEMORY);
    return PL_OK;
}
