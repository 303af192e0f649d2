/* What PKCS#11 stores beside a key's descriptor NAME.key: its certificate chains in NAME.crt, and
 * the id that its creator chose in NAME.id, in hex. Neither is secret, and no vault sees them. */
#include "daemons/agent/keys/keys.h"
#include "private/cleanup.h"

#include <openssl/err.h>
#include <openssl/x509.h>
#include <string.h>
#include <unistd.h>

enum { CERTIFICATE_FILE_MAX = 2 << 20, ID_FILE_MAX = 32 * PL_AGENT_ID_MAX };

static void free_x509(X509 **certificate) { X509_free(*certificate); }

static X509 *decode(struct pl_span der)
{
    const uint8_t *p = der.p;
    X509 *certificate = der.n ? d2i_X509(NULL, &p, (long)der.n) : NULL;
    ERR_clear_error();
    if (certificate && p == der.p + der.n)
        return certificate;
    X509_free(certificate);
    return NULL;
}

pl_err agent_certificates_parse(struct pl_wr *out, struct pl_wr *file)
{
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(CERTIFICATE_FILE_MAX);
    if (file->n == 0)
        return PL_OK;
    PL_REQUIRE(pl_wr_take(&der, file->n), INPUT_SIZE);
    pl_input_pem(file, "CERTIFICATE");
    struct pl_span rest = pl_wr_span(file);
    for (size_t i = 0; i == 0 || rest.n > 0; i++) {
        size_t n = 0;
        PL_REQUIRE(i < PL_AGENT_CERTIFICATES_MAX, INPUT_SIZE);
        PL_TRY(pl_unpem(der.p, der.n, &n, &rest, "CERTIFICATE"));
        X509 *certificate PL_CLEANUP(free_x509) = decode(pl_span(der.p, n));
        PL_REQUIRE(certificate, ENCODING);
        pl_wr_vec(out, pl_span(der.p, n));
    }
    return PL_OK;
}

bool agent_key_is_certified(const struct agent *agent, const char *name)
{
    char path[PATH_MAX];
    return agent_file_path(path, agent, name, "crt") == PL_OK && access(path, F_OK) == 0;
}

static pl_err read_all(struct pl_wr *out, const struct agent *agent, const struct agent_key *key)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(CERTIFICATE_FILE_MAX);
    char path[PATH_MAX];
    PL_TRY(agent_file_path(path, agent, key->name, "crt"));
    PL_TRY(agent_file_read(&file, path));
    return agent_explain(agent_own_file(agent_certificates_parse(out, &file)),
                         "%s must hold 1 to %d X.509 certificates in PEM, or one in DER", path,
                         PL_AGENT_CERTIFICATES_MAX);
}

/* Sets *out to the key's version that this certificate is for, or leaves it if there is none. */
static pl_err find_version(uint32_t *out, struct pl_span der, struct agent_key *key)
{
    X509 *certificate PL_CLEANUP(free_x509) = decode(der);
    PL_REQUIRE(certificate, ENCODING);
    const ASN1_BIT_STRING *bits = X509_get0_pubkey_bitstr(certificate);
    const struct pl_span subject =
        pl_span(ASN1_STRING_get0_data(bits), (size_t)ASN1_STRING_length(bits));
    for (uint32_t version = key->newest; version > 0; version--) {
        struct pl_hsm_result *point PL_CLEANUP(pl_result_cleanup) = NULL;
        const pl_err e = agent_key_public(&point, key, version, PL_HSM_RAW);
        if (pl_err_code(e) == PL_E_KEY_VERSION) /* a restore has lost it */
            continue;
        PL_TRY(e);
        if (pl_span_eq(agent_result_span(point), subject)) {
            *out = version;
            break;
        }
    }
    return PL_OK;
}

/* The file has one chain after the other. This appends the chain of `version`, or, if others_from
 * is not 0, the chains of the other versions from that one on. */
static pl_err select_chains(struct pl_wr *out, struct pl_span all, struct agent_key *key,
                            uint32_t version, uint32_t others_from)
{
    uint32_t of = 0;
    for (struct pl_rd r = pl_rd(all); pl_rd_left(&r);) {
        const struct pl_span der = pl_rd_vec(&r, CERTIFICATE_FILE_MAX);
        PL_TRY(find_version(&of, der, key));
        if (others_from ? of != version && of >= others_from : of == version)
            pl_wr_vec(out, der);
    }
    return PL_OK;
}

pl_err agent_certificates_read(struct pl_wr *out, const struct agent *agent, struct agent_key *key,
                               uint32_t version)
{
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(CERTIFICATE_FILE_MAX);
    if (key->newest == 1)
        return read_all(out, agent, key);
    PL_TRY(read_all(&all, agent, key));
    return select_chains(out, pl_wr_span(&all), key, version, 0);
}

/* Sets *version unless the chain is empty. */
static pl_err check_chain(uint32_t *version, struct agent_key *key, struct pl_span chain)
{
    struct pl_rd r = pl_rd(chain);
    for (size_t i = 0; pl_rd_left(&r) > 0; i++) {
        const struct pl_span der = pl_rd_vec(&r, PL_AGENT_REQUEST_MAX);
        X509 *certificate PL_CLEANUP(free_x509) = decode(der);
        if (!certificate)
            return agent_explain(PL_FAIL(CALL_ARGUMENT), "certificate %zu is malformed", i + 1);
        if (i > 0)
            continue;
        *version = 0;
        PL_TRY(find_version(version, der, key));
        if (!*version)
            return agent_explain(PL_FAIL(CALL_ARGUMENT),
                                 "the first certificate is for another key");
    }
    return PL_OK;
}

static size_t count_certificates(struct pl_span all)
{
    size_t n = 0;
    for (struct pl_rd r = pl_rd(all); pl_rd_left(&r); n++)
        (void)pl_rd_vec(&r, CERTIFICATE_FILE_MAX);
    return n;
}

/* Appends the stored chains of the versions other than `version`. Those of retired versions are
 * left out if there is no room for them, and a damaged file has none. */
static pl_err keep_other_chains(struct pl_wr *out, const struct agent *agent, struct agent_key *key,
                                uint32_t version)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(CERTIFICATE_FILE_MAX);
    struct pl_wr old PL_CLEANUP(pl_wr_free) = pl_wr_heap(CERTIFICATE_FILE_MAX);
    char path[PATH_MAX];
    PL_TRY(agent_file_path(path, agent, key->name, "crt"));
    PL_TRY(agent_file_read(&file, path));
    if (agent_certificates_parse(&old, &file) != PL_OK)
        return PL_OK;
    const size_t own_n = out->n;
    PL_TRY(select_chains(out, pl_wr_span(&old), key, version, 1));
    if (count_certificates(pl_wr_span(out)) <= PL_AGENT_CERTIFICATES_MAX)
        return PL_OK;
    out->n = own_n;
    return select_chains(out, pl_wr_span(&old), key, version, key->oldest_usable);
}

pl_err agent_certificates_store(const struct agent *agent, struct agent_key *key, uint32_t version,
                                struct pl_span chain)
{
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(CERTIFICATE_FILE_MAX);
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(CERTIFICATE_FILE_MAX);
    PL_TRY(check_chain(&version, key, chain));
    pl_wr_bytes(&all, chain);
    if (key->newest > 1)
        PL_TRY(keep_other_chains(&all, agent, key, version));
    struct pl_rd r = pl_rd(pl_wr_span(&all));
    for (size_t i = 0; pl_rd_left(&r) > 0; i++) {
        if (i == PL_AGENT_CERTIFICATES_MAX)
            return agent_explain(PL_FAIL(INPUT_SIZE),
                                 "a key's versions have at most %d certificates in all; remove the "
                                 "chain of another version",
                                 PL_AGENT_CERTIFICATES_MAX);
        pl_wr_pem(&pem, pl_rd_vec(&r, CERTIFICATE_FILE_MAX), "CERTIFICATE");
    }
    PL_TRY(pl_wr_end(all.bad ? &all : &pem));
    return agent_file_write(agent, key->name, "crt", pl_wr_span(&pem));
}

pl_err agent_id_read(struct pl_wr *out, const struct agent *agent, const char *name)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(ID_FILE_MAX);
    char path[PATH_MAX];
    PL_TRY(agent_file_path(path, agent, name, "id"));
    PL_TRY(agent_file_read(&file, path));
    const struct pl_span hex = pl_trimmed(pl_wr_span(&file));
    if (hex.n == 0)
        return PL_OK;
    uint8_t *id = pl_wr_take(out, hex.n / 2);
    const pl_err e = id ? pl_unhex(id, hex.n / 2, hex) : PL_FAIL(ENCODING);
    return agent_explain(agent_own_file(e), "%s must hold the key's id in hex", path);
}

pl_err agent_id_store(const struct agent *agent, const char *name, struct pl_span id)
{
    char hex[2 * PL_AGENT_ID_MAX + 1];
    PL_ASSERT(id.n <= PL_AGENT_ID_MAX);
    pl_hex(hex, id);
    hex[2 * id.n] = '\n';
    return agent_file_write(agent, name, "id", pl_span(hex, id.n ? 2 * id.n + 1 : 0));
}
