/* TLS for the TCP listener. libmicrohttpd runs the sessions with GnuTLS; the credentials are kept
 * here, so that a reload gives new connections a renewed certificate. */
#include "base/der.h"
#include "daemons/agent/clients/clients.h"
#include "platform/stamp.h"
#include "private/expiry.h"

#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { FILE_MAX = 1 << 20, NAME_BYTES = 512, NAMES_MAX = 64, FOLLOW_MS = 60000 };
enum { TAG_NUMBER = 0x1f, TAG_DNS_NAME = 0x82, TAG_URI = 0x86 }; /* of a GeneralName, RFC 5280 */

struct agent_credentials {
    gnutls_certificate_credentials_t gnutls;
    bool verifies_clients;
    int64_t expires_s;
    _Atomic unsigned references;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct agent_credentials *current;
static uint64_t loaded_stamp; /* of the files, at the last attempt to load them */

void agent_credentials_put(struct agent_credentials **c)
{
    if (*c && --(*c)->references == 0) {
        if ((*c)->gnutls)
            gnutls_certificate_free_credentials((*c)->gnutls);
        free(*c);
    }
    *c = NULL;
}

static void replace(struct agent_credentials *c)
{
    pthread_mutex_lock(&lock);
    struct agent_credentials *old = current;
    current = c;
    pthread_mutex_unlock(&lock);
    agent_credentials_put(&old);
}

static pl_err read_pem(gnutls_datum_t *out, struct pl_wr *text, const char *path)
{
    PL_TRY(agent_explain(pl_input_read(text, path, FILE_MAX), "%s", path));
    *out = (gnutls_datum_t){text->p, (unsigned)text->n};
    return PL_OK;
}

static pl_err load_own(struct agent_credentials *c, const struct agent_config *config)
{
    struct pl_wr chain PL_CLEANUP(pl_wr_free) = {0}, key PL_CLEANUP(pl_wr_free) = {0};
    gnutls_datum_t chain_pem, key_pem;
    struct stat st;
    PL_TRY(read_pem(&chain_pem, &chain, config->tls_cert));
    PL_TRY(read_pem(&key_pem, &key, config->tls_key));
    if (stat(config->tls_key, &st) != 0 || (st.st_mode & S_IRWXO))
        return agent_explain(PL_FAIL(FILE_ACCESS), "%s must be closed to other users",
                             config->tls_key);
    const int status =
        gnutls_certificate_set_x509_key_mem(c->gnutls, &chain_pem, &key_pem, GNUTLS_X509_FMT_PEM);
    if (status < 0)
        return agent_explain(PL_FAIL(ENCODING),
                             "%s and %s must be a certificate chain and its unencrypted key in "
                             "PEM: %s",
                             config->tls_cert, config->tls_key, gnutls_strerror(status));
    c->expires_s = pl_certificates_expiry((struct pl_bytes){chain.p, chain.n});
    return PL_OK;
}

static pl_err load_authorities(struct agent_credentials *c, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    gnutls_datum_t pem;
    PL_TRY(read_pem(&pem, &text, path));
    if (gnutls_certificate_set_x509_trust_mem(c->gnutls, &pem, GNUTLS_X509_FMT_PEM) <= 0)
        return agent_explain(PL_FAIL(ENCODING), "%s must hold CA certificates in PEM", path);
    c->verifies_clients = true;
    c->expires_s =
        pl_earlier_expiry(c->expires_s, pl_certificates_expiry((struct pl_bytes){text.p, text.n}));
    return PL_OK;
}

/* A number that changes when one of the files is written or replaced. */
static uint64_t stamp_of_files(const struct agent_config *config)
{
    const char *const paths[] = {config->tls_cert, config->tls_key, config->tls_client_ca};
    uint64_t stamp = 0;
    for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++)
        if (paths[i])
            stamp = 31 * stamp + pl_file_stamp(paths[i]);
    return stamp;
}

pl_err agent_tls_load(const struct agent_config *config)
{
    loaded_stamp = stamp_of_files(config);
    struct agent_credentials *c PL_CLEANUP(agent_credentials_put) = malloc(sizeof(*c));
    PL_REQUIRE(c, NO_MEMORY);
    *c = (struct agent_credentials){.references = 1};
    PL_REQUIRE(gnutls_certificate_allocate_credentials(&c->gnutls) == 0, NO_MEMORY);
    PL_TRY(load_own(c, config));
    if (config->tls_client_ca)
        PL_TRY(load_authorities(c, config->tls_client_ca));
    replace(c);
    c = NULL;
    return PL_OK;
}

void agent_tls_follow_files(const struct agent_config *config)
{
    static int64_t due_ms;
    if (!config->tls_cert || pl_clock_mono_ms() < due_ms)
        return;
    due_ms = pl_clock_mono_ms() + FOLLOW_MS;
    if (stamp_of_files(config) == loaded_stamp)
        return;
    const pl_err e = agent_tls_load(config);
    if (e == PL_OK)
        pl_event(PL_LOG_INFO, "certificate-renewed", NULL);
    else
        pl_event_error("certificate-unusable", agent_detail(), e);
    agent_detail_clear();
}

int64_t agent_tls_expiry(void)
{
    pthread_mutex_lock(&lock);
    const int64_t expires_s = current ? current->expires_s : 0;
    pthread_mutex_unlock(&lock);
    return expires_s;
}

void agent_tls_forget(void) { replace(NULL); }

bool agent_tls_begin(struct agent_client *c, void *session)
{
    pthread_mutex_lock(&lock);
    c->credentials = current;
    current->references++;
    pthread_mutex_unlock(&lock);
    if (c->credentials->verifies_clients)
        gnutls_certificate_server_set_request(session, GNUTLS_CERT_REQUEST);
    c->tls = session;
    return gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, c->credentials->gnutls) == 0;
}

/* ---- Clients' certificates ------------------------------------------------------------------- */

static void add_name(json_t *names, const char *name, size_t n)
{
    if (n && !memchr(name, '\0', n))
        json_array_append_new(names, json_stringn(name, n));
}

/* Adds the DNS names and URIs that are usable. Returns true only if there is certainly none, not
 * even one that is too long, malformed, or beyond NAMES_MAX. GnuTLS's own list will not do, since
 * it ends without an error at an empty directory name. */
static bool read_alternative_names(json_t *names, gnutls_x509_crt_t certificate)
{
    gnutls_datum_t extension = {0};
    unsigned critical = 0;
    const int status = gnutls_x509_crt_get_extension_by_oid2(certificate, GNUTLS_X509EXT_OID_SAN, 0,
                                                             &extension, &critical);
    if (status < 0)
        return status == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE;
    struct pl_rd whole = pl_rd(pl_span(extension.data, extension.size));
    struct pl_rd list = pl_rd(pl_der(&whole, PL_DER_SEQ));
    bool none = pl_rd_end(&whole) == PL_OK;
    for (unsigned i = 0; i < NAMES_MAX && pl_rd_left(&list); i++) {
        uint8_t tag = 0;
        const struct pl_span name = pl_der_any(&list, &tag, NULL);
        const unsigned type = tag & TAG_NUMBER;
        none = none && type != (TAG_DNS_NAME & TAG_NUMBER) && type != (TAG_URI & TAG_NUMBER);
        if ((tag == TAG_DNS_NAME || tag == TAG_URI) && name.n < NAME_BYTES)
            add_name(names, (const char *)name.p, name.n);
    }
    none = none && pl_rd_end(&list) == PL_OK;
    gnutls_free(extension.data);
    return none;
}

/* Its DNS names and URIs, or without any its common name. */
static void read_names(json_t *names, gnutls_x509_crt_t certificate)
{
    char name[NAME_BYTES];
    size_t n = sizeof(name);
    if (read_alternative_names(names, certificate) &&
        gnutls_x509_crt_get_dn_by_oid(certificate, GNUTLS_OID_X520_COMMON_NAME, 0, 0, name, &n) ==
            0)
        add_name(names, name, n);
}

static void verify(struct agent_client *c)
{
    static unsigned char purpose[] = GNUTLS_KP_TLS_WWW_CLIENT;
    gnutls_typed_vdata_st demand = {GNUTLS_DT_KEY_PURPOSE_OID, purpose, 0};
    gnutls_x509_crt_t certificate = NULL;
    unsigned n = 0, status = 0;
    const gnutls_datum_t *chain = gnutls_certificate_get_peers(c->tls, &n);
    c->certified = json_array();
    if (n == 0 || gnutls_certificate_verify_peers(c->tls, &demand, 1, &status) != 0 || status ||
        gnutls_x509_crt_init(&certificate) != 0)
        return;
    if (gnutls_x509_crt_import(certificate, chain, GNUTLS_X509_FMT_DER) == 0) {
        c->certified_from_s = gnutls_x509_crt_get_activation_time(certificate);
        c->certified_until_s = gnutls_x509_crt_get_expiration_time(certificate);
        read_names(c->certified, certificate);
    }
    gnutls_x509_crt_deinit(certificate);
}

const json_t *agent_tls_client_names(struct agent_client *c)
{
    if (!c->tls || !c->credentials->verifies_clients)
        return NULL;
    if (!c->certified)
        verify(c);
    return time(NULL) <= c->certified_until_s ? c->certified : NULL;
}
