/* Starting the agent, its main loop, and stopping it. */
#include "daemons/agent/server/server.h"
#include "daemons/agent/auth/auth.h"
#include "daemons/agent/kv/kv.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum { SWEEP_MS = 500, PAUSE_MS = 20 };

/* ---- The variables for clients --------------------------------------------------------------- */

static void print_quoted(const char *text)
{
    putchar('\'');
    for (; *text; text++)
        if (*text == '\'')
            fputs("'\\''", stdout);
        else
            putchar(*text);
    putchar('\'');
}

static json_t *variables_of(const struct agent *agent)
{
    char native[PATH_MAX], ssh[PATH_MAX], transit[PATH_MAX];
    agent_socket_address(native, agent, AGENT_NATIVE);
    agent_socket_address(ssh, agent, AGENT_SSH);
    agent_socket_address(transit, agent, AGENT_TRANSIT);
    const bool tcp = *agent->token_path; /* else only the clients of --clients can use it */
    const char *scheme = agent->config->tls_cert ? "https://" : "http://";
    return json_pack("{ss ss ss+ ss+ ss}", PL_AGENT_VARIABLE, native, "SSH_AUTH_SOCK", ssh,
                     "VAULT_ADDR", tcp ? scheme : "unix://", tcp ? agent->address : transit,
                     "VAULT_AGENT_ADDR", "unix://", transit, "PLEIAD_AGENT_PID",
                     pl_num((uint64_t)getpid()));
}

/* The token is not printed, because the output may go to a log. */
static pl_err print_variables(const struct agent *agent)
{
    json_auto_t *variables = variables_of(agent);
    const char *name;
    json_t *value;
    if (!variables)
        return agent_explain(PL_FAIL(SOCKET_PATH), "the directory's name is not UTF-8");
    if (agent->config->json) {
        json_dumpf(variables, stdout, JSON_COMPACT);
        putchar('\n');
    } else {
        json_object_foreach(variables, name, value)
        {
            printf("export %s=", name);
            print_quoted(json_string_value(value));
            putchar('\n');
        }
        /* Some clients do not start without a token, although the Unix socket needs none. */
        fputs(*agent->token_path ? "export VAULT_TOKEN=\"$(cat " : "export VAULT_TOKEN=", stdout);
        print_quoted(*agent->token_path ? agent->token_path : "unused");
        puts(*agent->token_path ? ")\"" : "");
    }
    return fflush(stdout) == 0 ? PL_OK : agent_explain(pl_file_err(errno), "standard output");
}

/* ---- Serving --------------------------------------------------------------------------------- */

/* JSON documents hold plaintexts. */
static void wipe_and_free(void *p)
{
    if (p)
        pl_wipe(p, malloc_usable_size(p));
    free(p);
}

void agent_wipe_json(void) { json_set_alloc_funcs(malloc, wipe_and_free); }

static void raise_descriptor_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return;
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
}

/* With the spare descriptor, an agent that has no other can still tell a client so. */
static void accept_one(const struct agent *agent, enum agent_socket socket, int *spare)
{
    if (*spare < 0)
        *spare = fcntl(agent->dir_fd, F_DUPFD_CLOEXEC, 0);
    int fd = accept4(agent->listener[socket], NULL, NULL, SOCK_CLOEXEC);
    if (fd < 0 && errno == EMFILE && *spare >= 0) {
        close(*spare);
        *spare = -1;
        fd = accept4(agent->listener[socket], NULL, NULL, SOCK_CLOEXEC);
    }
    if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
        poll(NULL, 0, PAUSE_MS); /* the listener stays readable */
    else if (fd >= 0 && socket >= AGENT_TRANSIT)
        agent_http_serve(socket, fd);
    else if (fd >= 0)
        agent_frames_serve(agent, socket, fd);
}

/* "reloaded" must not follow a failure here, since it would suggest that a client is removed. */
static void reload(const struct agent *agent)
{
    const pl_err e = agent_http_load(agent->config);
    if (e != PL_OK)
        pl_event_error("reload-failed", agent_detail(), e);
    agent_detail_clear();
    agent_catalog_forget();
    agent_session_reload(e != PL_OK);
    kv_tidy_now();
}

static void serve(const struct agent *agent, int signals)
{
    struct pollfd fds[AGENT_SOCKETS + 1] = {[AGENT_SOCKETS] = {.fd = signals, .events = POLLIN}};
    int spare = -1;
    for (enum agent_socket s = 0; s < AGENT_SOCKETS; s++)
        fds[s] = (struct pollfd){.fd = agent->listener[s], .events = POLLIN};
    for (int64_t sweep_ms = 0;;) {
        if (pl_clock_mono_ms() >= sweep_ms) {
            agent_clients_sweep(false);
            agent_faulty_log(false);
            agent_tls_follow_files(agent->config);
            agent_sockets_keep_link(agent);
            sweep_ms = pl_clock_mono_ms() + SWEEP_MS;
        }
        if (pl_daemon_poll(fds, AGENT_SOCKETS + 1, SWEEP_MS) <= 0)
            continue;
        if (fds[AGENT_SOCKETS].revents && pl_daemon_ends(signals))
            break;
        if (fds[AGENT_SOCKETS].revents)
            reload(agent);
        for (enum agent_socket s = 0; s < AGENT_SOCKETS; s++)
            if (fds[s].revents)
                accept_one(agent, s, &spare);
    }
    if (spare >= 0)
        close(spare);
}

/* Sends the log to a file, and releases the terminal or pipe of whoever started the agent. */
static pl_err redirect_output(const struct agent *agent)
{
    const int flags = O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC;
    const int log = openat(agent->dir_fd, "agent.log", flags, 0600);
    if (log < 0)
        return agent_explain(pl_file_err(errno), "%s/agent.log", agent->dir);
    const pl_err e = print_variables(agent);
    if (e == PL_OK) {
        dup2(log, STDIN_FILENO); /* it cannot be read */
        dup2(log, STDOUT_FILENO);
        dup2(log, STDERR_FILENO);
        setsid();
    }
    close(log);
    return e;
}

static pl_err start(struct agent *agent, int ready)
{
    const struct agent_config *config = agent->config;
    PL_TRY(agent_session_start(agent));
    PL_TRY(agent_logins_start(config));
    config->keys_read();
    PL_TRY(pl_process_harden()); /* after the TEE has measured this process */
    PL_TRY(agent_approvals_start(agent));
    PL_TRY(kv_tidy_start(config));
    PL_TRY(agent_http_start(agent));
    PL_TRY(agent_metrics_start(config));
    PL_TRY(config->detach ? redirect_output(agent) : print_variables(agent));
    pl_event(PL_LOG_INFO, "listening", "directory", agent->dir, "address", agent->address, "as",
             config->hsm.as_owner ? "owner" : "app", NULL);
    pl_notify("READY=1");
    return ready < 0 ? PL_OK : pl_fd_write(ready, PL_LIT("+"));
}

/* Requests that are with a vault get their response; those that wait for approval are refused. */
static void stop(struct agent *agent)
{
    pl_metrics_stop();
    agent_sockets_close(agent);
    while (agent_clients_sweep(true) > 0)
        poll(NULL, 0, PAUSE_MS);
    agent_http_stop();
    kv_tidy_stop();
    agent_logins_stop();
    agent_catalog_forget();
    agent_session_stop();
    agent_faulty_log(true);
    pl_wipe(agent->token, sizeof(agent->token));
    if (agent->dir_fd >= 0)
        close(agent->dir_fd);
}

static pl_err run(const struct agent_config *config, int ready)
{
    struct agent agent = {.config = config};
    const int signals = pl_daemon_signals();
    PL_REQUIRE(signals >= 0, DAEMON_START);
    agent_wipe_json();
    agent_hide_folder(config->hsm.folder);
    raise_descriptor_limit();
    pl_err e = agent_sockets_open(&agent);
    if (e == PL_OK) /* A faulty file must fail the start, which the wait reports as done. */
        e = agent_http_load(config);
    const bool starts = e == PL_OK && agent_await_team(config, signals);
    if (starts)
        e = start(&agent, ready);
    if (starts && e == PL_OK)
        serve(&agent, signals);
    stop(&agent);
    close(signals);
    return e;
}

/* The parent exits here: with 0 once the child is ready, or else with the child's status. */
static pl_err detach(int *out_ready)
{
    int ends[2], status = 0;
    char ready;
    PL_REQUIRE(pipe2(ends, O_CLOEXEC) == 0, DAEMON_START);
    const pid_t child = fork();
    PL_REQUIRE(child >= 0, DAEMON_START);
    close(ends[child ? 1 : 0]);
    *out_ready = ends[1];
    if (child == 0)
        return PL_OK;
    if (read(ends[0], &ready, 1) == 1)
        _exit(0);
    _exit(waitpid(child, &status, 0) == child && WIFEXITED(status) ? WEXITSTATUS(status) : 1);
}

/* Gramine's Unix sockets do not reach the host, and it tells neither who has connected nor whether
 * a key's file has changed. */
static pl_err check_platform(void)
{
    return agent_explain(
        pl_library_os() ? PL_FAIL(TEE_SETUP) : PL_OK,
        "the agent does not run under Gramine; run it in a confidential VM or with "
        "a TPM, or have the enclave's application use libpleiad");
}

pl_err agent_run(const struct agent_config *config, char detail[static AGENT_DETAIL_SIZE])
{
    int ready = -1;
    pl_err e = check_platform();
    if (e == PL_OK && config->detach)
        e = detach(&ready);
    if (e == PL_OK)
        e = run(config, ready);
    snprintf(detail, AGENT_DETAIL_SIZE, "%s", agent_detail());
    return e;
}
