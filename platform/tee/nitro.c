/* AWS Nitro Enclaves, through the Nitro Secure Module. Requests and responses are CBOR maps with
 * one member, which names the operation. Nitro has no sealing key. */
#include "platform/tee/internal.h"

#include "base/cbor.h"

#include <ctype.h>
#include <stdlib.h>
#include <sys/ioctl.h>

#define DEVICE "/dev/nsm"

/* struct nsm_raw and NSM_IOCTL_RAW of <linux/nsm.h>, which Linux 6.1 lacks. */
struct nsm_call {
    uint64_t request, request_bytes, response, response_bytes;
};
#define NSM_CALL _IOWR(0x0a, 0, struct nsm_call)

enum {
    REQUEST_BYTES = 0x1000,
    RESPONSE_BYTES = 0x3000, /* the driver silently truncates a response to a smaller buffer */
    PCR_BYTES = 48,
    CBOR_NULL = 0xf6,
};

struct nsm {
    const struct pl_nsm_channel *channel;
    uint8_t request[REQUEST_BYTES], response[RESPONSE_BYTES];
};

static pl_err exchange_with_device(struct pl_wr *out, struct pl_span request)
{
    struct nsm_call c = {(uintptr_t)request.p, request.n, (uintptr_t)out->p, RESPONSE_BYTES};
    PL_TRY(pl_tee_ioctl(DEVICE, NSM_CALL, &c));
    out->n = c.response_bytes <= RESPONSE_BYTES ? c.response_bytes : 0;
    return PL_OK;
}

static const struct pl_nsm_channel device = {DEVICE, exchange_with_device};

static struct pl_wr begin_request(struct nsm *nsm, const char *operation, unsigned arguments)
{
    struct pl_wr w = pl_wr_fixed(nsm->request, sizeof(nsm->request));
    pl_cbor_put(&w, PL_CBOR_MAP, 1);
    pl_cbor_put_text(&w, operation);
    pl_cbor_put(&w, PL_CBOR_MAP, arguments);
    return w;
}

static bool find(struct pl_rd map, const char *key, struct pl_rd *out)
{
    return pl_cbor_map_find(&map, key, out) && pl_rd_end(&map) == PL_OK;
}

/* Reports a response that lacks the result, by the name of the module's error if it has one. */
static pl_err response_error(const struct nsm *nsm, struct pl_rd response)
{
    struct pl_rd value;
    struct pl_span name = find(response, "Error", &value) ? pl_cbor_text(&value) : PL_LIT("");
    size_t n = 0;
    while (n < name.n && isalpha(name.p[n]))
        n++;
    if (n == 0)
        return pl_tee_explain(PL_FAIL(TEE_DEVICE), "%s: malformed response", nsm->channel->name);
    return pl_tee_explain(PL_FAIL(TEE_DEVICE), "%s: %.*s", nsm->channel->name, (int)n,
                          (const char *)name.p);
}

/* Sends the request. *out is the byte string response[operation][member], in nsm->response. */
static pl_err call(struct nsm *nsm, struct pl_span *out, const struct pl_wr *request,
                   const char *operation, const char *member)
{
    struct pl_wr w = pl_wr_fixed(nsm->response, sizeof(nsm->response));
    struct pl_rd result;
    struct pl_rd value;
    PL_TRY(pl_wr_end(request));
    PL_TRY(nsm->channel->exchange(&w, pl_wr_span(request)));
    const struct pl_rd response = pl_rd(pl_wr_span(&w));
    if (!find(response, operation, &result) || !find(result, member, &value))
        return response_error(nsm, response);
    *out = pl_cbor_bytes(&value);
    return value.bad ? response_error(nsm, response) : PL_OK;
}

static pl_err describe(struct nsm *nsm, struct pl_tee_self *self)
{
    static const char *const names[] = {"pcr0", "pcr1", "pcr2"}; /* image, kernel, application */
    *self = (struct pl_tee_self){.tee = "nitro", .format = "nitro"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        struct pl_span value = {0};
        struct pl_wr w = begin_request(nsm, "DescribePCR", 1);
        pl_cbor_put_text(&w, "index");
        pl_cbor_put(&w, PL_CBOR_UINT, i);
        PL_TRY(call(nsm, &value, &w, "DescribePCR", "data"));
        if (value.n != PCR_BYTES)
            return pl_tee_explain(PL_FAIL(TEE_DEVICE), DEVICE ": a PCR has %zu bytes", value.n);
        pl_tee_add_measurement(self, names[i], value);
    }
    self->debug = pl_span_zero(pl_span(self->measurement[0].bytes, PCR_BYTES));
    return PL_OK;
}

static pl_err nitro_open(void **out_dev, struct pl_tee_self *self)
{
    PL_TRY(pl_tee_present(DEVICE));
    struct nsm *nsm = calloc(1, sizeof(*nsm));
    PL_REQUIRE(nsm, NO_MEMORY);
    nsm->channel = &device;
    pl_err e = describe(nsm, self);
    if (e != PL_OK) {
        free(nsm);
        return e;
    }
    *out_dev = nsm;
    return PL_OK;
}

static void put_field(struct pl_wr *w, const char *name, struct pl_span value)
{
    pl_cbor_put_text(w, name);
    if (value.p)
        pl_cbor_put_bytes(w, value);
    else
        pl_wr_u8(w, CBOR_NULL);
}

static pl_err nitro_evidence_fields(void *dev, struct pl_wr *out,
                                    const struct pl_tee_fields *fields, unsigned timeout_ms)
{
    struct pl_span document = {0};
    struct pl_wr w = begin_request(dev, "Attestation", 3);
    (void)timeout_ms; /* the driver has its own */
    put_field(&w, "user_data", fields->user_data);
    put_field(&w, "nonce", fields->nonce);
    put_field(&w, "public_key", fields->public_key);
    PL_TRY(call(dev, &document, &w, "Attestation", "document"));
    pl_wr_bytes(out, document);
    return PL_OK;
}

static pl_err nitro_evidence(void *dev, struct pl_wr *out, const uint8_t *report_data,
                             unsigned timeout_ms)
{
    const struct pl_tee_fields fields = {.user_data =
                                             pl_span(report_data, PL_TEE_REPORT_DATA_BYTES)};
    PL_TRY(pl_tee_attach_runtime_log(out));
    return nitro_evidence_fields(dev, out, &fields, timeout_ms);
}

pl_err pl_nsm_document(struct pl_wr *out, const struct pl_nsm_channel *channel,
                       const uint8_t *report_data)
{
    struct nsm nsm = {.channel = channel};
    const struct pl_tee_fields fields = {.user_data =
                                             pl_span(report_data, PL_TEE_REPORT_DATA_BYTES)};
    PL_TRY(nitro_evidence_fields(&nsm, out, &fields, 0));
    return pl_wr_end(out);
}

const struct pl_tee_backend pl_backend_nitro = {
    .name = "nitro",
    .if_absent = DEVICE " is missing, or a sandbox hides it: it needs a Nitro enclave",
    .ambient = true,
    .open = nitro_open,
    .close = free,
    .evidence = nitro_evidence,
    .measured = pl_tee_measured_by_environment,
    .evidence_fields = nitro_evidence_fields,
};
