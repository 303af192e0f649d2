/* A host cannot pass off another vault's parts as those of the listed one. */
#include "client/custodians/unlock.h"
#include "client/inventory/generations.h"
#include "deployment/backup/rows.h"
#include "platform/net/calls.h"

static const char *status_text;

static void respond(struct pl_calls *calls)
{
    calls->answered(calls->arg, 0,
                    &(struct pl_response){.status = 200, .body = pl_span_str(status_text)}, NULL);
}

static pl_err load_parts(struct pl_parts *out)
{
    *out = (struct pl_parts){.m.vault_id[31] = 1, .memory = malloc(1)};
    return PL_OK;
}

#define pl_app_vault_verifier(...) ((struct pl_verifier){0})
#define pl_get_if_connected(...) NULL
#define pl_calls_open(...) PL_OK
#define pl_calls_start(calls, ...) respond(calls)
#define pl_client_run(...) ((void)0)
#define pl_parts_load(out, ...) load_parts(out)
#define pl_unlock_request_read(out, ...) load_parts(&(out)->parts)
#include "client/custodians/status.c" // NOLINT(bugprone-suspicious-include)

static pl_err read_status_of(uint8_t vault)
{
    struct pl_unlock_view view PL_CLEANUP(pl_unlock_view_free) = {0};
    return pl_unlock_look(&view, NULL, &(struct pl_api_team_vault){.vault_id[31] = vault});
}

TEST(the_parts_are_those_of_the_listed_vault)
{
    static const char *const states[] = {"{\"parts\":{},\"unlockable\":true}",
                                         "{\"request\":{},\"unlockable\":true}"};
    for (size_t i = 0; i < sizeof(states) / sizeof(*states); i++) {
        status_text = states[i];
        CHECK_OK(read_status_of(1));
        CHECK_ERR(read_status_of(2), VAULT_OTHER);
    }
}
