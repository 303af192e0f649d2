#include "platform/tee/tss.h"

#include "platform/tee/internal.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define DEVICE_PREFIX "device:"

enum { NV_READ_BYTES = 512 };
enum library { ESYS, MU, RC, TCTILDR, LIBRARIES };

/* The libraries stay loaded until the process ends. */
static pl_err load(struct pl_tss *tss)
{
    static const char *const files[LIBRARIES] = {[ESYS] = "libtss2-esys.so.0",
                                                 [MU] = "libtss2-mu.so.0",
                                                 [RC] = "libtss2-rc.so.0",
                                                 [TCTILDR] = "libtss2-tctildr.so.0"};
    static const struct {
        enum library library;
        const char *name;
        size_t offset;
    } functions[] = {
#define ROW(library, name) {library, #name, offsetof(struct pl_tss, name)},
        PL_TSS_FUNCTIONS(ROW)
#undef ROW
    };
    void *handles[LIBRARIES] = {0};
    for (size_t i = 0; i < sizeof(functions) / sizeof(*functions); i++) {
        void **handle = &handles[functions[i].library];
        if (!*handle)
            *handle = dlopen(files[functions[i].library], RTLD_NOW | RTLD_LOCAL);
        void *function = *handle ? dlsym(*handle, functions[i].name) : NULL;
        if (!function)
            return pl_tee_explain(PL_FAIL(TEE_SETUP), "install tpm2-tss: %s", dlerror());
        memcpy((char *)tss + functions[i].offset, &function, sizeof(function));
    }
    return PL_OK;
}

pl_err pl_tss_open(struct pl_tss *tss)
{
    tss->address =
        pl_tee_setting("PLEIAD_TPM", tss->address ? tss->address : DEVICE_PREFIX "/dev/tpmrm0");
    if (strncmp(tss->address, DEVICE_PREFIX, strlen(DEVICE_PREFIX)) == 0) {
        const char *path = tss->address + strlen(DEVICE_PREFIX); /* tpm2-tss would hide errno */
        if (faccessat(AT_FDCWD, path, R_OK | W_OK, AT_EACCESS) != 0)
            return pl_tee_os_error(path, errno);
    }
    /* Unless the user asks for its log, keep tpm2-tss from writing to the program's stderr. */
    PL_REQUIRE(setenv("TSS2_LOG", "all+none", 0) == 0, NO_MEMORY);
    PL_TRY(load(tss));
    PL_TRY(pl_tss_check(tss, "connect", tss->Tss2_TctiLdr_Initialize(tss->address, &tss->tcti)));
    return pl_tss_check(tss, "Initialize", tss->Esys_Initialize(&tss->esys, tss->tcti, NULL));
}

void pl_tss_close(struct pl_tss *tss)
{
    if (tss->esys)
        tss->Esys_Finalize(&tss->esys);
    if (tss->tcti)
        tss->Tss2_TctiLdr_Finalize(&tss->tcti);
}

static pl_err error_of(TSS2_RC rc)
{
    /* A format-one code also carries the number of the handle, session or parameter at fault. */
    const TSS2_RC number_bits = rc & TPM2_RC_FMT1 ? TPM2_RC_N_MASK | TPM2_RC_P : 0;
    switch (rc & ~number_bits) {
    case TPM2_RC_AUTH_FAIL:
    case TPM2_RC_BAD_AUTH:
    case TPM2_RC_HIERARCHY:
        return PL_FAIL(TEE_ACCESS);
    case TPM2_RC_OBJECT_MEMORY:
    case TPM2_RC_PCR_CHANGED:
    case TPM2_RC_RETRY:
    case TPM2_RC_SESSION_MEMORY:
        return PL_FAIL(TEE_BUSY);
    default:
        return PL_FAIL(TEE_DEVICE);
    }
}

pl_err pl_tss_check(const struct pl_tss *tss, const char *command, TSS2_RC rc)
{
    if (rc == TSS2_RC_SUCCESS)
        return PL_OK;
    return pl_tee_explain(error_of(rc), "%s: %s: %s", tss->address, command,
                          tss->Tss2_RC_Decode(rc));
}

void pl_tss_flush(const struct pl_tss *tss, ESYS_TR handle)
{
    if (handle != ESYS_TR_NONE)
        (void)tss->Esys_FlushContext(tss->esys, handle);
}

pl_err pl_tss_nv_read(struct pl_tss *tss, struct pl_wr *out, ESYS_TR reader, ESYS_TR index,
                      TPMA_NV required)
{
    TPM2B_NV_PUBLIC *public = NULL;
    PL_TRY(PL_TSS(tss, NV_ReadPublic, index, NO_SESSIONS, &public, NULL));
    const size_t size = public->nvPublic.dataSize;
    const TPMA_NV missing = required & ~public->nvPublic.attributes;
    free(public);
    if (missing)
        return pl_tee_explain(PL_FAIL(TEE_SETUP), "an NV index lacks the attributes %#x", missing);
    for (size_t at = 0; at < size; at += NV_READ_BYTES) {
        const size_t n = size - at < NV_READ_BYTES ? size - at : NV_READ_BYTES;
        TPM2B_MAX_NV_BUFFER *part = NULL;
        PL_TRY(PL_TSS(tss, NV_Read, reader, index, EMPTY_PASSWORD, (UINT16)n, (UINT16)at, &part));
        pl_wr_bytes(out, pl_span(part->buffer, part->size));
        free(part);
    }
    return pl_wr_end(out);
}
