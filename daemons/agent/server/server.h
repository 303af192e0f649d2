/* The agent's listeners and their routing. The main thread accepts connections and enforces their
 * deadlines. Each connection has a thread of its own, which makes blocking calls to the SDK. */
#ifndef PL_DAEMONS_AGENT_SERVER_H
#define PL_DAEMONS_AGENT_SERVER_H

#include "daemons/agent/transit/transit.h"

/* Locks the socket directory, adopts systemd's sockets and creates the others. */
PL_CHECKED pl_err agent_sockets_open(struct agent *agent);
/* Writes a path of the socket that other programs can connect to. */
void agent_socket_address(char out[static PATH_MAX], const struct agent *agent,
                          enum agent_socket socket);
/* Makes the link to a deep directory again if it has been removed. For the main thread. */
void agent_sockets_keep_link(const struct agent *agent);
void agent_sockets_close(struct agent *agent);
const char *agent_socket_name(enum agent_socket socket);
/* Serves an ssh, native or KMS connection in a new thread. It takes over the descriptor. */
void agent_frames_serve(const struct agent *agent, enum agent_socket socket, int fd);

PL_CHECKED pl_err agent_http_start(struct agent *agent);
/* Reads the files of the TCP listener's clients and of TLS, as far as they are given. */
PL_CHECKED pl_err agent_http_load(const struct agent_config *config);
/* Takes over the descriptor. */
void agent_http_serve(enum agent_socket socket, int fd);
void agent_http_stop(void);

/* `method` is "LIST" for a GET with ?list=true. NO_ROUTE, METHOD, NAME_FORM. */
PL_CHECKED pl_err transit_route_read(struct transit_request *out, const char *method,
                                     const char *path);
const struct transit_fields *transit_fields_of(enum transit_op op);
/* Whether a request logs in or asks for the agent's status, and so needs no token. */
bool transit_is_public(const char *path);
struct transit_response transit_respond(struct agent_client *c, const struct transit_http *http);
PL_CHECKED pl_err transit_list_mounts(struct transit_exchange *x);
PL_CHECKED pl_err transit_read_mount(struct transit_exchange *x);
PL_CHECKED pl_err transit_find_mount(struct transit_exchange *x);
PL_CHECKED pl_err transit_enable_mount(struct transit_exchange *x);
/* Whether the agent could serve a moment ago. It may wait for the vaults. */
bool agent_is_healthy(const struct agent *agent);
/* Serves the expiry dates at config->metrics, if that is set, until pl_metrics_stop(). */
PL_CHECKED pl_err agent_metrics_start(const struct agent_config *config);

#endif
