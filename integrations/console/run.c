/* The console's start and end. */
#include "integrations/console/changes.h"
#include "integrations/console/owners.h"
#include "integrations/console/waiting.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

/* Under a service manager standard output is a log, which must not get a link. */
static pl_err print_link(const struct console *c, const char *role)
{
    char link[LINK_SIZE] = "";
    if (role)
        PL_TRY(access_invite(link, c, role, c->config->name ? c->config->name : "",
                             "the command line"));
    if (c->config->json)
        printf("{\"url\":\"%s\",\"link\":\"%s\"}\n", c->url, link);
    else if (c->config->invite)
        puts(link);
    else if (role)
        printf("The console is at %s\nSign in as %s with this link, which works once:\n\n  %s\n\n",
               c->url, role, link);
    else
        printf("The console is at %s; `pleiad console --invite administrator` prints a link.\n",
               c->url);
    PL_REQUIRE(fflush(stdout) == 0, FILE_IO);
    return PL_OK;
}

static pl_err invite(struct console *c)
{
    json_auto_t *address = record_read(c, ".", "address");
    if (!address)
        return pl_hsm_explain(PL_FAIL(FILE_MISSING),
                              "no console has run with the state directory %s", c->state);
    snprintf(c->url, sizeof(c->url), "%s", text_of(address, "url"));
    return print_link(c, c->config->invite);
}

/* Whoever takes over the process can read what it can, whether or not it uses the owner's key. */
static pl_err check_exposure(const struct console *c)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/owner.pem", c->config->hsm.folder);
    if (!c->config->url || c->config->hsm.as_owner || access(path, R_OK) != 0)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CONSOLE_OWNER), "%s", path);
}

static pl_err start(struct console *c)
{
    PL_TRY(server_bind(c));
    PL_TRY(check_exposure(c));
    json_auto_t *address = json_pack("{ss}", "url", c->url);
    PL_TRY(record_write(c, ".", "address", address));
    PL_TRY(access_start(c));
    inbox_load(c);
    PL_TRY(roster_start(c));
    PL_TRY(waiting_start(c));
    PL_TRY(owners_start(c));
    PL_TRY(handles_start(c));
    PL_TRY(
        pl_hsm_folder_app(&c->app, &(struct pl_app_config){.no_tee = true}, c->config->hsm.folder));
    PL_TRY(pl_app_open(&c->reader, &(struct pl_app_config){.no_tee = true}));
    PL_TRY(overview_start(c));
    PL_TRY(server_start(c));
    return print_link(c, getenv("NOTIFY_SOCKET") ? NULL : "administrator");
}

static pl_err serve(struct console *c)
{
    const int lock PL_CLEANUP(pl_fd_cleanup) = open(c->state, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int error = lock < 0 || flock(lock, LOCK_EX | LOCK_NB) != 0 ? errno : 0;
    if (error == EWOULDBLOCK)
        return pl_hsm_explain(PL_FAIL(NET_LISTEN), "another console uses %s", c->state);
    if (error)
        return pl_hsm_explain(pl_file_err(error), "%s cannot be locked", c->state);
    const int signals PL_CLEANUP(pl_fd_cleanup) = pl_daemon_signals();
    struct pollfd wait = {.fd = signals, .events = POLLIN};
    PL_REQUIRE(signals >= 0, DAEMON_START);
    const pl_err e = start(c);
    if (e == PL_OK)
        pl_notify("READY=1");
    while (e == PL_OK && (pl_daemon_poll(&wait, 1, INT_MAX) <= 0 || !pl_daemon_ends(signals)))
        continue;
    server_stop(c);
    overview_stop(c);
    waiting_stop(c);
    roster_stop(c);
    pl_app_close(c->reader);
    pl_app_close(c->app);
    json_decref(c->inbox);
    json_decref(c->decisions);
    return e;
}

static pl_err run(struct console *c)
{
    const struct console_config *config = c->config;
    PL_TRY(state_open(c));
    if (config->export || config->add_auditor) {
        PL_TRY(handles_start(c));
        return config->export ? team_export(c) : team_add_auditor(c);
    }
    if (config->sign_out_all)
        access_end_all(c);
    if (config->invite)
        return invite(c);
    return config->sign_out_all ? PL_OK : serve(c);
}

pl_err console_run(const struct console_config *config, char out_detail[static CONSOLE_DETAIL_SIZE])
{
    struct console c = {.config = config,
                        .policy_lock = PTHREAD_MUTEX_INITIALIZER,
                        .state_lock = PTHREAD_MUTEX_INITIALIZER,
                        .inbox_lock = PTHREAD_MUTEX_INITIALIZER};
    json_object_seed(0);
    const pl_err e = run(&c);
    handles_stop(&c);
    snprintf(out_detail, CONSOLE_DETAIL_SIZE, "%s", pl_hsm_detail());
    return e;
}
