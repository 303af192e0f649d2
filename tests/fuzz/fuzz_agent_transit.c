/* A request of the agent's Transit API: the method, a space, the path, a newline and the body. */
#include "fuzz.h"

#include "daemons/agent/kv/kv.h"
#include "daemons/agent/server/server.h"

#include <string.h>

static void check_item(const struct transit_item *item, const struct transit_request *request,
                       const struct pl_type_row *type)
{
    if (item->error != PL_OK) {
        FUZZ_CHECK(json_is_string(json_object_get(item->output, "error")) ||
                   json_is_false(json_object_get(item->output, "valid")));
        return;
    }
    FUZZ_CHECK(item->data.n <=
                   (request->op <= TRANSIT_DATAKEY ? TRANSIT_BODY_MAX : PL_HSM_DATA_MAX) &&
               item->context.n <= PL_HSM_CONTEXT_MAX);
    FUZZ_CHECK(!item->digest || (item->data.n >= 32 && item->data.n <= AGENT_DIGEST_MAX));
    FUZZ_CHECK(
        request->op != TRANSIT_VERIFY ||
        (item->version > 0 && item->proof.n == (type->signature_n ? type->signature_n : 32)));
}

static void read_items(const struct transit_request *request, const struct pl_type_row *type)
{
    struct transit_items items PL_CLEANUP(transit_items_free) = {0};
    struct transit_request copy = *request;
    json_auto_t *body = json_deep_copy(request->body);
    copy.body = body;
    const pl_err e = transit_items_read(&items, &copy, type);
    if (e != PL_OK) {
        const struct transit_response response = transit_failure(e);
        FUZZ_CHECK(response.status == 400 && response.body);
        json_decref(response.body);
        return;
    }
    FUZZ_CHECK(items.n > 0 && items.n <= TRANSIT_ITEMS_MAX && (items.batch || items.n == 1));
    for (size_t i = 0; i < items.n; i++)
        check_item(&items.item[i], request, type);
}

static void read_backup(const json_t *body)
{
    struct transit_backup backup PL_CLEANUP(transit_backup_free) = {0};
    struct transit_settings settings = {0};
    if (transit_settings_change(&settings, body) == PL_OK)
        FUZZ_CHECK(settings.rotation_period_s == 0 || settings.rotation_period_s >= 3600);
    if (transit_backup_read(&backup, body) == PL_OK)
        FUZZ_CHECK(backup.type->transit && backup.version[backup.versions - 1].key.n > 0);
}

/* A KV value is stored as it was given, apart from its spelling. */
static void check_exact(struct pl_span text, const json_t *body)
{
    struct pl_wr stored PL_CLEANUP(pl_wr_free) = pl_wr_heap(TRANSIT_RESPONSE_MAX);
    FUZZ_CHECK(kv_value_of(&stored, text, false) == PL_OK);
    json_auto_t *again = json_loadb((const char *)stored.p, stored.n, 0, NULL);
    FUZZ_CHECK(json_equal(body, again));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size ? memchr(data, '\n', size) : NULL;
    struct transit_request request = {0};
    char line[512];
    if (!end || size > TRANSIT_BODY_MAX)
        return 0;
    const size_t n = (size_t)(end - data);
    snprintf(line, sizeof(line), "%.*s", (int)n, (const char *)data);
    char *path = line;
    const char *method = strsep(&path, " ");
    if (!path || transit_route_read(&request, method, path) != PL_OK)
        return 0;
    FUZZ_CHECK(!strchr(request.name, '/') && request.name[0] != '.');
    const struct pl_span text = pl_span(end + 1, size - n - 1);
    const bool valid = transit_body_read(&request, text) == PL_OK;
    if (valid && request.body)
        check_exact(text, request.body);
    if (valid && request.op >= TRANSIT_ENCRYPT)
        for (unsigned number = 1; pl_type_row_of_agent(number)->agent; number++)
            read_items(&request, pl_type_row_of_agent(number));
    if (request.op == TRANSIT_RESTORE)
        read_backup(request.body);
    json_decref(request.body);
    return 0;
}
