/* The provider side of Kubernetes' KMS v2: three unary gRPC methods, over HTTP/2 on a Unix socket.
 * The API server calls rarely, since it caches its data keys, so calls are served one at a time. */
#include "daemons/agent/kms/kms.h"

#include <errno.h>
#include <malloc.h>
#include <nghttp2/nghttp2.h>
#include <protobuf-c/protobuf-c.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    STREAMS_MAX = 64,
    SEED_BYTES = 32,         /* what the API server encrypts */
    CIPHERTEXT_MAX = 1024,   /* what it accepts */
    MESSAGE_MAX = 40 * 1024, /* it also allows 32 KiB of annotations */
    CHUNK_BYTES = 16 * 1024,
    KEY_ID_SIZE = 256,
    FIELDS = 3,
};

#define CONTEXT PL_LIT("kubernetes kms v2")

/* ---- Messages -------------------------------------------------------------------------------- */

/* Every field that matters in the API's six messages is a string or bytes with a number up to 3:
 *
 *     Status   -> version, healthz, key_id
 *     Encrypt  plaintext, uid -> ciphertext, key_id
 *     Decrypt  ciphertext, uid, key_id -> plaintext */
struct message {
    ProtobufCMessage base;
    ProtobufCBinaryData field[FIELDS];
};

#define FIELD(n)                                                                                   \
    {                                                                                              \
        .name = #n, .id = (n), .label = PROTOBUF_C_LABEL_NONE, .type = PROTOBUF_C_TYPE_BYTES,      \
        .offset = offsetof(struct message, field[(n)-1])                                           \
    }
static const ProtobufCFieldDescriptor fields[FIELDS] = {FIELD(1), FIELD(2), FIELD(3)};
static const ProtobufCIntRange field_numbers[] = {{1, 0}, {0, FIELDS}};
static const ProtobufCMessageDescriptor message_type = {
    .magic = PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC,
    .sizeof_message = sizeof(struct message),
    .n_fields = FIELDS,
    .fields = fields,
    .n_field_ranges = 1,
    .field_ranges = field_numbers,
};

static void *allocate(void *unused, size_t n)
{
    (void)unused;
    return malloc(n);
}

static void wipe_and_free(void *unused, void *p)
{
    (void)unused;
    if (p)
        pl_wipe(p, malloc_usable_size(p));
    free(p);
}

static ProtobufCAllocator allocator = {allocate, wipe_and_free, NULL};

static void free_message(ProtobufCMessage **m) { protobuf_c_message_free_unpacked(*m, &allocator); }

static struct pl_span field_of(const struct message *m, size_t number)
{
    return pl_span(m->field[number - 1].data, m->field[number - 1].len);
}

/* gRPC puts a compression flag and the length before a message. */
static pl_err write_message(struct pl_wr *out, struct pl_span first, struct pl_span second,
                            struct pl_span third)
{
    const struct pl_span values[FIELDS] = {first, second, third};
    struct message m = {.base = PROTOBUF_C_MESSAGE_INIT(&message_type)};
    for (size_t i = 0; i < FIELDS; i++)
        m.field[i] = (ProtobufCBinaryData){values[i].n, (uint8_t *)(uintptr_t)values[i].p};
    const size_t n = protobuf_c_message_get_packed_size(&m.base);
    pl_wr_u8(out, 0);
    pl_wr_be32(out, (uint32_t)n);
    uint8_t *room = pl_wr_take(out, n);
    PL_REQUIRE(room, INPUT_SIZE);
    protobuf_c_message_pack(&m.base, room);
    return PL_OK;
}

/* ---- Methods --------------------------------------------------------------------------------- */

struct call {
    LIST_ENTRY(call) link;
    struct agent_client *client;
    const struct method *method;
    struct pl_wr request, response;
    size_t sent;
    char name[PL_HSM_NAME_MAX + 1]; /* of the key */
    char key_id[KEY_ID_SIZE];
    struct pl_hsm_result *result;
};

/* Kubernetes renews its data key when the id changes, and takes data under another id for stale. */
static pl_err use_key(struct call *call, struct pl_span name, enum pl_hsm_op op,
                      struct pl_span data)
{
    struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
    const struct pl_hsm_call use = {.op = op,
                                    .data = agent_bytes(data),
                                    .options = &PL_HSM_OPTIONS(.context = agent_bytes(CONTEXT))};
    PL_TRY(agent_name_read(call->name, name));
    PL_TRY(agent_key_get_synced(&key, call->client, call->name));
    PL_TRY(agent_call(&call->result, call->client, key, &use, 1));
    json_auto_t *identity = agent_key_identity(key);
    snprintf(call->key_id, sizeof(call->key_id), "%s/%s/v%u", call->name,
             identity ? json_string_value(identity) : "", pl_hsm_result_version(call->result));
    return PL_OK;
}

/* The blobs of a threshold key grow with its members. */
static pl_err wrap(struct call *call, struct pl_span plaintext)
{
    PL_TRY(
        use_key(call, pl_span_str(call->client->agent->config->kms_key), PL_HSM_WRAP, plaintext));
    const size_t n = agent_result_span(call->result).n;
    if (n > CIPHERTEXT_MAX)
        return agent_explain(
            PL_FAIL(CALL_ARGUMENT),
            "the key %s makes a ciphertext of %zu bytes from %zu, and Kubernetes accepts at most "
            "%d; give --kms-key a key with fewer members, such as 2 of 4 or 3 of 5",
            call->name, n, plaintext.n, CIPHERTEXT_MAX);
    return PL_OK;
}

/* The API server decrypts only after its next start, when it would be too late to learn that the
 * key's policy forbids that. This tries it once for each connection and key id. */
static pl_err check_unwrap(const struct call *wrapped)
{
    static thread_local char checked[KEY_ID_SIZE]; /* a connection has its own thread */
    struct call back = {.client = wrapped->client};
    if (strcmp(checked, wrapped->key_id) == 0)
        return PL_OK;
    const pl_err e = use_key(&back, pl_span_str(wrapped->name), PL_HSM_UNWRAP,
                             agent_result_span(wrapped->result));
    pl_hsm_result_free(back.result);
    if (e == PL_OK)
        memcpy(checked, wrapped->key_id, sizeof(checked));
    return e;
}

/* Encrypting shows the newest version, and that the key can be used. */
static pl_err report_status(struct call *call, const struct message *request)
{
    static const uint8_t seed[SEED_BYTES];
    (void)request;
    PL_TRY(wrap(call, PL_ARR(seed)));
    PL_TRY(check_unwrap(call));
    return write_message(&call->response, PL_LIT("v2"), PL_LIT("ok"), pl_span_str(call->key_id));
}

static pl_err encrypt(struct call *call, const struct message *request)
{
    PL_TRY(wrap(call, field_of(request, 1)));
    return write_message(&call->response, agent_result_span(call->result),
                         pl_span_str(call->key_id), PL_LIT(""));
}

/* The id names the key, so that data stays readable after --kms-key has changed. */
static pl_err decrypt(struct call *call, const struct message *request)
{
    struct pl_span name = field_of(request, 3);
    const uint8_t *slash = name.n ? memchr(name.p, '/', name.n) : NULL;
    name.n = slash ? (size_t)(slash - name.p) : 0;
    PL_TRY(use_key(call, name, PL_HSM_UNWRAP, field_of(request, 1)));
    return write_message(&call->response, agent_result_span(call->result), PL_LIT(""), PL_LIT(""));
}

static const struct method {
    const char *path, *operation;
    pl_err (*run)(struct call *call, const struct message *request);
} methods[] = {
    {"/v2.KeyManagementService/Status", "status", report_status},
    {"/v2.KeyManagementService/Encrypt", "encrypt", encrypt},
    {"/v2.KeyManagementService/Decrypt", "decrypt", decrypt},
};

static pl_err perform(struct call *call)
{
    struct pl_rd r = pl_rd(pl_wr_span(&call->request));
    const uint8_t compressed = pl_rd_u8(&r);
    const struct pl_span bytes = pl_rd_vec(&r, MESSAGE_MAX);
    if (!call->method)
        return agent_explain(PL_FAIL(METHOD), "this socket serves only KMS v2");
    PL_REQUIRE(!call->request.bad, INPUT_SIZE);
    PL_REQUIRE(!compressed && pl_rd_end(&r) == PL_OK, ENCODING);
    ProtobufCMessage *request PL_CLEANUP(free_message) =
        protobuf_c_message_unpack(&message_type, &allocator, bytes.n, bytes.p);
    PL_REQUIRE(request, ENCODING);
    return call->method->run(call, (const struct message *)request);
}

/* ---- gRPC ------------------------------------------------------------------------------------ */

struct connection {
    struct agent_client *client;
    LIST_HEAD(, call) calls;
};

/* nghttp2 copies both texts. */
static nghttp2_nv header(const char *name, const char *value)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name),
                        strlen(value), NGHTTP2_NV_FLAG_NONE};
}

static ssize_t read_response(nghttp2_session *session, int32_t stream, uint8_t *out, size_t room,
                             uint32_t *flags, nghttp2_data_source *source, void *connection)
{
    struct call *call = source->ptr;
    const size_t left = call->response.n - call->sent, n = left < room ? left : room;
    const nghttp2_nv trailer = header("grpc-status", "0");
    (void)connection;
    memcpy(out, call->response.p + call->sent, n);
    call->sent += n;
    if (n < left)
        return (ssize_t)n;
    *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
    return nghttp2_submit_trailer(session, stream, &trailer, 1) == 0 ? (ssize_t)n
                                                                     : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static const char *grpc_status(pl_err e)
{
    static const char *const codes[] = {
        [PL_AGENT_OK] = "0",        [PL_AGENT_INVALID] = "3",  [PL_AGENT_UNSUPPORTED] = "12",
        [PL_AGENT_TOO_LARGE] = "8", [PL_AGENT_NO_KEY] = "5",   [PL_AGENT_EXISTS] = "6",
        [PL_AGENT_DENIED] = "7",    [PL_AGENT_MISMATCH] = "3", [PL_AGENT_UNAVAILABLE] = "14",
        [PL_AGENT_FAILED] = "13"};
    return codes[agent_status(e)];
}

static int respond(nghttp2_session *session, int32_t stream, struct call *call)
{
    char text[AGENT_DETAIL_SIZE] = "";
    agent_detail_clear();
    agent_client_deadline(call->client, 0);
    const pl_err e = agent_blame(perform(call));
    agent_client_deadline(call->client, 1);
    agent_log_failure(call->client, call->method ? call->method->operation : "unknown", call->name,
                      e);
    if (e != PL_OK)
        agent_message(text, e);
    for (char *escape = text; (escape = strchr(escape, '%'));)
        *escape = '?';
    const nghttp2_nv headers[] = {
        header(":status", "200"), header("content-type", "application/grpc"),
        header("grpc-status", grpc_status(e)), header("grpc-message", text)};
    const nghttp2_data_provider body = {.source.ptr = call, .read_callback = read_response};
    return e == PL_OK ? nghttp2_submit_response(session, stream, headers, 2, &body)
                      : nghttp2_submit_response(session, stream, headers, 4, NULL);
}

static int on_begin(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
    struct connection *connection = arg;
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0;
    struct call *call = malloc(sizeof(*call));
    if (!call)
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    *call = (struct call){.client = connection->client,
                          .request = pl_wr_heap(MESSAGE_MAX),
                          .response = pl_wr_heap(2 * (size_t)MESSAGE_MAX)};
    if (LIST_EMPTY(&connection->calls))
        agent_client_deadline(connection->client, 1);
    LIST_INSERT_HEAD(&connection->calls, call, link);
    return nghttp2_session_set_stream_user_data(session, frame->hd.stream_id, call);
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, nghttp2_rcbuf *name,
                     nghttp2_rcbuf *value, uint8_t flags, void *connection)
{
    struct call *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
    const nghttp2_vec n = nghttp2_rcbuf_get_buf(name), v = nghttp2_rcbuf_get_buf(value);
    (void)flags, (void)connection;
    if (!call || !pl_span_is(pl_span(n.base, n.len), ":path"))
        return 0;
    for (size_t i = 0; i < sizeof(methods) / sizeof(*methods); i++)
        if (pl_span_is(pl_span(v.base, v.len), methods[i].path))
            call->method = &methods[i];
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data,
                   size_t n, void *connection)
{
    struct call *call = nghttp2_session_get_stream_user_data(session, stream);
    (void)flags, (void)connection;
    if (call)
        pl_wr_bytes(&call->request, pl_span(data, n));
    return 0;
}

/* A request that goes on past the limit ends its connection. */
static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *connection)
{
    struct call *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
    (void)connection;
    if (!call || (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA))
        return 0;
    if (frame->hd.flags & NGHTTP2_FLAG_END_STREAM)
        return respond(session, frame->hd.stream_id, call) ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
    if (call->request.bad)
        agent_log_failure(call->client, "receive", "", PL_FAIL(INPUT_SIZE));
    return call->request.bad ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
}

static void free_call(struct call *call)
{
    LIST_REMOVE(call, link);
    pl_wr_free(&call->request);
    pl_wr_free(&call->response);
    pl_hsm_result_free(call->result);
    free(call);
}

static int on_close(nghttp2_session *session, int32_t stream, uint32_t error, void *connection)
{
    struct call *call = nghttp2_session_get_stream_user_data(session, stream);
    (void)error, (void)connection;
    if (call)
        free_call(call);
    return 0;
}

static bool open_session(nghttp2_session **out, struct connection *connection)
{
    const nghttp2_settings_entry limit = {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, STREAMS_MAX};
    nghttp2_session_callbacks *callbacks = NULL;
    if (nghttp2_session_callbacks_new(&callbacks) != 0)
        return false;
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin);
    nghttp2_session_callbacks_set_on_header_callback2(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    const int status = nghttp2_session_server_new(out, callbacks, connection);
    nghttp2_session_callbacks_del(callbacks);
    return status == 0 && nghttp2_submit_settings(*out, NGHTTP2_FLAG_NONE, &limit, 1) == 0;
}

/* Sends what is due, and reads once. A connection without calls may stay idle. */
static bool exchange(nghttp2_session *session, struct connection *connection)
{
    struct agent_client *c = connection->client;
    uint8_t chunk[CHUNK_BYTES];
    const uint8_t *data = NULL;
    ssize_t n;
    if (LIST_EMPTY(&connection->calls))
        agent_client_deadline(c, 1);
    while ((n = nghttp2_session_mem_send(session, &data)) > 0)
        if (pl_fd_write(c->fd, pl_span(data, (size_t)n)) != PL_OK)
            return false;
    if (n < 0 || !nghttp2_session_want_read(session))
        return false;
    if (LIST_EMPTY(&connection->calls))
        agent_client_deadline(c, 0);
    n = TEMP_FAILURE_RETRY(recv(c->fd, chunk, sizeof(chunk), 0));
    const bool taken = n > 0 && nghttp2_session_mem_recv(session, chunk, (size_t)n) == n;
    pl_wipe(chunk, sizeof(chunk));
    return taken;
}

void agent_kms_serve(struct agent_client *c)
{
    struct connection connection = {.client = c};
    nghttp2_session *session = NULL;
    for (bool open = open_session(&session, &connection); open;)
        open = exchange(session, &connection);
    nghttp2_session_del(session);
    for (struct call *call = LIST_FIRST(&connection.calls), *next; call; call = next) {
        next = LIST_NEXT(call, link);
        free_call(call);
    }
}
