/* The holder's GnuPG, through GPGME. Nothing is imported into it, and dirmngr is never used. */
#include "tools/cli/gnupg_home.h"
#include "tools/secret/internal.h"

#include <gpgme.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { NAMES_MAX = 700, SIGNED_SHARE_MAX = 16 * 1024, OPTIONS_MAX = 1 << 20 };

static pl_err status_of(gpgme_error_t error)
{
    char text[128] = "";
    if (error)
        gpgme_strerror_r(error, text, sizeof(text));
    PL_LS_REQUIRE(!error, GNUPG, "%s", text);
    return PL_OK;
}
#define GPG_TRY(call) PL_TRY(status_of(call))

static void free_data(gpgme_data_t *data) { gpgme_data_release(*data); }

static ssize_t append(void *writer, const void *bytes, size_t n)
{
    struct pl_wr *w = writer;
    pl_wr_bytes(w, pl_span(bytes, n));
    return w->bad ? -1 : (ssize_t)n;
}

static pl_err open_sink(gpgme_data_t *sink, struct pl_wr *out)
{
    static struct gpgme_data_cbs callbacks = {.write = append};
    return status_of(gpgme_data_new_from_cbs(sink, &callbacks, out));
}

static pl_err open_streams(gpgme_data_t *source, gpgme_data_t *sink, struct pl_wr *out,
                           struct pl_span in)
{
    GPG_TRY(gpgme_data_new_from_mem(source, (const char *)in.p, in.n, 0));
    return open_sink(sink, out);
}

static void add_name(struct pl_wr *names, const char *name)
{
    if (names->n + strlen(name) + 2 >= NAMES_MAX)
        return;
    pl_wr_str(names, names->n ? ", " : "");
    pl_wr_str(names, name);
}

static struct tool_gnupg_home user_home;

static void close_user_home(void) { tool_gnupg_home_close(&user_home); }

/* Lets gpg reach its agent until this program ends, however deep the user's home is. */
static pl_err open_user_home(void)
{
    static bool is_open;
    char path[PATH_MAX];
    if (is_open || !secret_gnupg_path(path, "agent-socket") || *path != '/')
        return PL_OK;
    is_open = true;
    PL_REQUIRE(atexit(close_user_home) == 0, NO_MEMORY);
    *strrchr(path, '/') = '\0';
    return PL_LS_EXPLAIN(tool_gnupg_home_open(&user_home, path),
                         "so deep a GNUPGHOME must be writable, and needs a link");
}

static pl_err new_context(struct secret_gnupg *g)
{
    char terminal[64];
    if (g->context)
        return PL_OK;
    /* GPGME finds the terminal for the PIN prompt only through standard output. */
    if (ttyname_r(STDERR_FILENO, terminal, sizeof(terminal)) == 0)
        (void)setenv("GPG_TTY", terminal, 0);
    (void)gpgme_check_version(NULL);
    PL_TRY(PL_LS_EXPLAIN(status_of(gpgme_engine_check_version(GPGME_PROTOCOL_OpenPGP)),
                         "install GnuPG"));
    PL_TRY(open_user_home());
    GPG_TRY(gpgme_new(&g->context));
    gpgme_set_offline(g->context, 1);
    return PL_OK;
}

/* GPGME has no setting for --no-options, so its spawn protocol runs gpg. That protocol reports no
 * exit status, and a failure leaves the output empty. */
static pl_err export_without_options(gpgme_ctx_t context, const char *pattern, gpgme_data_t sink)
{
    const char *gpg = gpgme_get_dirinfo("gpg-name");
    const char *argv[] = {"gpg", "--no-options", "--batch", "--export", "--", pattern, NULL};
    PL_LS_REQUIRE(gpg, GNUPG, "gpg was not found; install GnuPG");
    GPG_TRY(gpgme_set_protocol(context, GPGME_PROTOCOL_SPAWN));
    return status_of(gpgme_op_spawn(context, gpg, argv, NULL, sink, NULL, 0));
}

static pl_err export_once(struct pl_wr *out, const char *pattern, bool with_options)
{
    struct secret_gnupg user PL_CLEANUP(secret_gnupg_close) = {0};
    struct pl_wr exported PL_CLEANUP(pl_wr_free) = pl_wr_heap(SECRET_FLOODED_MAX);
    gpgme_data_t sink PL_CLEANUP(free_data) = NULL;
    PL_TRY(new_context(&user));
    PL_TRY(open_sink(&sink, &exported));
    if (with_options)
        GPG_TRY(gpgme_op_export(user.context, pattern, 0, sink));
    else
        PL_TRY(export_without_options(user.context, pattern, sink));
    PL_TRY(pl_wr_end(&exported));
    return pl_pgp_dearmor(out, pl_wr_span(&exported));
}

/* Exports from the user's own home into a new writer, in binary. `pattern` NULL: everything.
 * Options in gpg.conf can remove an expired subkey, which a roster may still need, but they can
 * also name the keyring that has the key. So gpg runs with and without them, and the longer export
 * is used. */
static pl_err export_keys(struct pl_wr *out, const char *pattern)
{
    struct pl_wr configured PL_CLEANUP(pl_wr_free) = {0};
    if (export_once(out, pattern, false) != PL_OK) {
        pl_failure_clear();
        pl_wr_free(out);
        return export_once(out, pattern, true);
    }
    if (export_once(&configured, pattern, true) == PL_OK && configured.n > out->n) {
        const struct pl_wr shorter = *out;
        *out = configured;
        configured = shorter;
    }
    pl_failure_clear();
    return PL_OK;
}

/* Exports the chosen key into a new writer, and points *cert to its certificate there. GnuPG also
 * exports each certificate that claims this key as a subkey. A key of another version is not found
 * among them, so *cert is then the whole export, and loading it says that it is unsupported. */
static pl_err export_chosen(struct pl_wr *out, struct pl_span *cert, const struct secret_gnupg *g)
{
    PL_TRY(export_keys(out, g->fingerprint));
    PL_TRY(pl_pgp_find_cert(cert, pl_wr_span(out), g->fingerprint));
    if (!cert->n)
        *cert = pl_wr_span(out);
    return PL_OK;
}

/* Appends a pruned copy of each of the user's certificates that has an unsupported subkey. */
static void put_pruned(struct pl_wr *out)
{
    struct pl_wr all PL_CLEANUP(pl_wr_free) = {0};
    struct pl_span rest = export_keys(&all, NULL) == PL_OK ? pl_wr_span(&all) : pl_span(NULL, 0);
    for (struct pl_span cert; rest.n && pl_pgp_next_cert(&cert, &rest) == PL_OK;) {
        struct pl_wr pruned PL_CLEANUP(pl_wr_free) = {0};
        size_t unsupported;
        if (pl_pgp_cert_prune(&pruned, &unsupported, cert) == PL_OK && unsupported)
            pl_wr_bytes(out, pl_wr_span(&pruned));
    }
    pl_failure_clear();
}

/* A search among GnuPG's secret keys. */
struct listing {
    const char *wanted;
    const char *const *fingerprints; /* NULL: any valid key */
    size_t n;
    const struct pl_ls_holders *holders; /* if not NULL, `wanted` is sought in their names */
    size_t matches;
    struct pl_wr matching, others; /* names, for messages */
};

static void listing_free(struct listing *l)
{
    pl_wr_free(&l->matching);
    pl_wr_free(&l->others);
}

static bool is_candidate(gpgme_key_t key, const char *wanted)
{
    bool matches = !wanted || strcasestr(key->fpr, wanted);
    for (gpgme_user_id_t id = key->uids; id && !matches; id = id->next)
        matches = id->uid && strcasestr(id->uid, wanted);
    return matches && !key->revoked && !key->expired && !key->disabled;
}

static void consider_key(struct secret_gnupg *g, struct listing *l, gpgme_key_t key)
{
    char user_id[sizeof(g->user_id)], name[256];
    size_t i = 0;
    pl_ls_printable(user_id, sizeof(user_id), pl_span_str(key->uids ? key->uids->uid : ""));
    snprintf(name, sizeof(name), "%s (%.64s)", user_id, key->fpr);
    while (i < l->n && strcmp(l->fingerprints[i], key->fpr) != 0)
        i++;
    if (l->fingerprints ? i == l->n : !is_candidate(key, l->wanted)) {
        add_name(&l->others, name);
        return;
    }
    const char *known_as = l->holders ? l->holders->at[i]->name : name;
    if (l->fingerprints && l->wanted && !strcasestr(known_as, l->wanted))
        return;
    gpgme_key_unref(g->key);
    gpgme_key_ref(key);
    g->key = key;
    g->fingerprint = key->fpr;
    g->holder = i;
    memcpy(g->user_id, user_id, sizeof(user_id));
    l->matches++;
    add_name(&l->matching, known_as);
}

static pl_err list_once(struct secret_gnupg *g, struct listing *l)
{
    gpgme_key_t key = NULL;
    gpgme_error_t error;
    GPG_TRY(gpgme_op_keylist_start(g->context, NULL, 1));
    while (!(error = gpgme_op_keylist_next(g->context, &key))) {
        if (key->fpr)
            consider_key(g, l, key);
        gpgme_key_unref(key);
    }
    return status_of(gpgme_err_code(error) == GPG_ERR_EOF ? 0 : error);
}

static pl_err use_home(const struct secret_gnupg *g, const char *home)
{
    return status_of(gpgme_ctx_set_engine_info(g->context, GPGME_PROTOCOL_OpenPGP, NULL, home));
}

static pl_err enter_view(struct secret_gnupg *g, struct pl_span keyring)
{
    PL_TRY(secret_view_open(&g->view, keyring));
    return use_home(g, g->view.home);
}

/* Fails unless gpg finds the chosen secret key in the new view. */
static pl_err enter_view_of_chosen(struct secret_gnupg *g)
{
    struct pl_wr exported PL_CLEANUP(pl_wr_free) = {0};
    struct pl_span cert;
    gpgme_key_t key = NULL;
    PL_TRY(export_chosen(&exported, &cert, g));
    PL_TRY(enter_view(g, cert));
    GPG_TRY(gpgme_get_key(g->context, g->fingerprint, &key, 1));
    gpgme_key_unref(key);
    return PL_OK;
}

/* Whether the user's gpg.conf has the option `passphrase` or `passphrase-file`. */
static bool options_supply_passphrase(void)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(OPTIONS_MAX);
    char home[PATH_MAX], path[PATH_MAX + sizeof("/gpg.conf")];
    if (!secret_gnupg_path(home, "homedir"))
        return false;
    (void)snprintf(path, sizeof(path), "%s/gpg.conf", home);
    if (pl_file_read(&text, path, OPTIONS_MAX - 1) != PL_OK)
        return false;
    pl_wr_u8(&text, 0);
    for (const char *line = text.bad ? "" : (const char *)text.p; *line;
         line += strcspn(line, "\n")) {
        line += strspn(line, " \t\r\n");
        const struct pl_span option = pl_span(line, strcspn(line, " \t\r\n"));
        if (pl_span_is(option, "passphrase") || pl_span_is(option, "passphrase-file"))
            return true;
    }
    return false;
}

/* Has gpg sign and decrypt in a view, where the user's gpg.conf does not apply. The user's own home
 * serves if that file supplies the passphrase, or if no view works, as when /tmp is full. */
static pl_err leave_options_behind(struct secret_gnupg *g)
{
    if (*g->view.home || options_supply_passphrase() || enter_view_of_chosen(g) == PL_OK)
        return PL_OK;
    pl_failure_clear();
    secret_view_close(&g->view);
    return use_home(g, NULL);
}

/* GnuPG 2.2 imports a subkey whose algorithm it does not know, and then neither lists nor uses any
 * secret key of that certificate. So a search without a match is repeated on pruned copies. */
static pl_err list_keys(struct secret_gnupg *g, struct listing *l)
{
    struct pl_wr pruned PL_CLEANUP(pl_wr_free) = pl_wr_heap(SECRET_FLOODED_MAX);
    l->matching = pl_wr_heap(NAMES_MAX);
    l->others = pl_wr_heap(NAMES_MAX);
    secret_gnupg_close(g);
    PL_TRY(new_context(g));
    PL_TRY(list_once(g, l));
    if (!l->matches)
        put_pruned(&pruned);
    if (pruned.n) {
        PL_TRY(enter_view(g, pl_wr_span(&pruned)));
        PL_TRY(list_once(g, l));
    }
    return l->matches == 1 ? leave_options_behind(g) : PL_OK;
}

static pl_err choose_among(struct secret_gnupg *g, struct listing *l, const char *role)
{
    PL_TRY(list_keys(g, l));
    PL_LS_REQUIRE(l->matches < 2, GNUPG, "several keys match: %.*s; choose one with --%s",
                  (int)l->matching.n, (const char *)l->matching.p, role);
    PL_LS_REQUIRE(l->matches || !l->wanted, HOLDER_UNKNOWN,
                  "GnuPG has no secret key of a %s that matches %s", role, l->wanted);
    PL_LS_REQUIRE(l->matches || l->others.n, HOLDER_UNKNOWN,
                  "GnuPG has no secret key; check GNUPGHOME, or run `gpg --card-status`");
    PL_LS_REQUIRE(l->matches, HOLDER_UNKNOWN, "%.*s", (int)l->others.n, (const char *)l->others.p);
    return PL_OK;
}

pl_err secret_gnupg_choose(struct secret_gnupg *g, const char *const *fingerprints, size_t n,
                           const char *wanted)
{
    struct listing l PL_CLEANUP(listing_free) = {
        .wanted = wanted, .fingerprints = fingerprints, .n = n};
    return choose_among(g, &l, "custodian");
}

pl_err secret_gnupg_open(struct secret_gnupg *g, const struct pl_ls_holders *holders,
                         const char *wanted)
{
    const char *fingerprints[PL_LS_HOLDERS_MAX];
    struct listing l PL_CLEANUP(listing_free) = {
        .wanted = wanted, .fingerprints = fingerprints, .n = holders->n, .holders = holders};
    for (size_t i = 0; i < holders->n; i++)
        fingerprints[i] = holders->at[i]->cert.key[0].fingerprint;
    PL_TRY(choose_among(g, &l, "holder"));
    g->holders = holders;
    return PL_OK;
}

pl_err secret_gnupg_choose_own(struct secret_gnupg *g, const char *wanted)
{
    struct listing l PL_CLEANUP(listing_free) = {.wanted = wanted};
    PL_TRY(list_keys(g, &l));
    PL_LS_REQUIRE(l.matches < 2, GNUPG,
                  "it has several secret keys: %.*s; choose one with --openpgp", (int)l.matching.n,
                  (const char *)l.matching.p);
    PL_LS_REQUIRE(l.matches, GNUPG,
                  "it has no valid secret key%s%s; see `gpg --list-secret-keys`, or create one "
                  "with `gpg --quick-generate-key NAME`",
                  wanted ? " that matches " : "", wanted ? wanted : "");
    return PL_OK;
}

pl_err secret_gnupg_export(struct pl_ls_holders *holders, struct secret_gnupg *g)
{
    struct pl_wr exported PL_CLEANUP(pl_wr_free) = {0};
    struct pl_span cert;
    PL_TRY(export_chosen(&exported, &cert, g));
    g->holders = holders;
    g->holder = holders->n;
    return pl_ls_holders_add(holders, cert);
}

void secret_gnupg_close(struct secret_gnupg *g)
{
    if (g->context)
        gpgme_release(g->context);
    gpgme_key_unref(g->key);
    secret_view_close(&g->view);
    *g = (struct secret_gnupg){0};
}

static pl_err decrypt(struct pl_wr *out, const struct secret_gnupg *g, struct pl_span message,
                      gpgme_decrypt_flags_t flags)
{
    gpgme_data_t source PL_CLEANUP(free_data) = NULL, sink PL_CLEANUP(free_data) = NULL;
    PL_TRY(open_streams(&source, &sink, out, message));
    GPG_TRY(gpgme_op_decrypt_ext(g->context, flags, source, sink));
    return pl_wr_end(out);
}

pl_err secret_gnupg_decrypt(struct pl_wr *out, const struct secret_gnupg *g, struct pl_span message)
{
    return decrypt(out, g, message, 0);
}

bool secret_gnupg_is_revoked(const struct secret_gnupg *g) { return g->key && g->key->revoked; }

bool secret_gnupg_was_for_revoked(const struct secret_gnupg *g)
{
    gpgme_decrypt_result_t result = gpgme_op_decrypt_result(g->context);
    for (gpgme_recipient_t to = result ? result->recipients : NULL; to; to = to->next)
        for (gpgme_subkey_t sub = g->key->subkeys; sub; sub = sub->next)
            if (sub->revoked && strcmp(sub->keyid, to->keyid) == 0)
                return true;
    return false;
}

/* Addresses a private copy of the message to the holder's keys, so that gpg does not try, and ask
 * the PIN of, every other key. Message 0 lists its recipients in the holders' order. */
static pl_err decrypt_hidden(struct pl_wr *out, const struct secret_gnupg *g,
                             const struct pl_ls_bundle *bundle, size_t number,
                             gpgme_decrypt_flags_t flags)
{
    const struct pl_pgp_cert *cert = &g->holders->at[g->holder]->cert;
    struct pl_wr addressed PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    struct pl_pgp_key_id ids[PL_PGP_KEYS_MAX];
    size_t n = 0;
    for (size_t i = 0; i < cert->keys; i++)
        if (cert->key[i].encrypts)
            ids[n++] = cert->key[i].id;
    PL_TRY(pl_pgp_name_recipients(&addressed, bundle->shardfile.message[number], ids, n,
                                  number ? 0 : g->holder));
    return PL_LS_EXPLAIN(decrypt(out, g, pl_wr_span(&addressed), flags),
                         "decrypting message %zu of the shardfile", number);
}

pl_err secret_gnupg_shard(struct pl_ls_shard *out, const struct secret_gnupg *g,
                          const struct pl_ls_bundle *bundle)
{
    struct pl_wr metadata PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    struct pl_wr signed_share PL_CLEANUP(pl_wr_free) = pl_wr_heap(SIGNED_SHARE_MAX);
    struct pl_wr share = pl_wr_fixed(out->share.bytes, sizeof(out->share.bytes));
    struct pl_span signer;
    PL_TRY(decrypt_hidden(&metadata, g, bundle, 0, 0));
    PL_TRY(pl_ls_shardfile_metadata(&out->threshold, &signer, pl_wr_span(&metadata)));
    PL_LS_REQUIRE(!bundle->threshold || bundle->threshold == out->threshold, BUNDLE_FORMAT,
                  "it states the threshold %zu, but its shards were made for %zu",
                  bundle->threshold, out->threshold);
    PL_TRY(decrypt_hidden(&signed_share, g, bundle, 1 + g->holder, GPGME_DECRYPT_UNWRAP));
    PL_TRY(pl_pgp_verify_inline(&share, signer, pl_wr_span(&signed_share)));
    PL_LS_REQUIRE(share.n == sizeof(out->share.bytes) && out->share.bytes[0] == 1 + g->holder,
                  SHARD_CORRUPT, "message %zu of the shardfile holds another shard", 1 + g->holder);
    return PL_OK;
}

/* The newest usable signing key in our certificate. gpg would prefer a subkey added since, which
 * the enclave does not know. NULL if there is none. */
static const char *known_signing_key(gpgme_key_t key, const struct pl_pgp_cert *cert)
{
    const char *found = NULL;
    for (gpgme_subkey_t sub = key->subkeys; sub; sub = sub->next) {
        if (!sub->can_sign || !sub->secret || sub->expired || sub->revoked || !sub->fpr)
            continue;
        for (size_t i = 0; i < cert->keys; i++)
            if (strcmp(cert->key[i].fingerprint, sub->fpr) == 0 &&
                pl_pgp_key_valid(cert, i, pl_clock_about(0).latest_s))
                found = sub->fpr;
    }
    return found;
}

/* An expired signing key whose secret GnuPG has. NULL if there is none, or if another is valid. */
static const char *expired_signing_key(gpgme_key_t key)
{
    const char *found = NULL;
    for (gpgme_subkey_t sub = key->subkeys; sub; sub = sub->next) {
        if (!sub->can_sign || !sub->secret || sub->revoked)
            continue;
        if (!sub->expired)
            return NULL;
        found = sub->fpr;
    }
    return found;
}

/* Names the causes that gpg reports only as an unusable secret key. */
static pl_err check_can_sign(const struct secret_gnupg *g, const struct pl_ls_holder *holder)
{
    const char *subkey = expired_signing_key(g->key);
    const char *refresh =
        pl_ls_holder_defect(holder, pl_clock_about(0).latest_s)
            ? ", and give the extended certificate to `pleiad-locksmithd --refresh`"
            : "";
    PL_LS_REQUIRE(!g->key->revoked, GNUPG,
                  "%s is revoked; have the other holders replace it with `pleiad secret "
                  "rotate-holders`",
                  holder->name);
    PL_LS_REQUIRE(!g->key->expired, GNUPG,
                  "%s has expired; extend it with `gpg --quick-set-expire %s 2y`%s", holder->name,
                  g->fingerprint, refresh);
    PL_LS_REQUIRE(!subkey, GNUPG,
                  "the signing subkey of %s has expired; extend it with `gpg --quick-set-expire %s "
                  "2y %s`%s",
                  holder->name, g->fingerprint, subkey, refresh);
    return PL_OK;
}

pl_err secret_gnupg_sign(struct pl_wr *out, const struct secret_gnupg *g, struct pl_span text)
{
    gpgme_data_t source PL_CLEANUP(free_data) = NULL, sink PL_CLEANUP(free_data) = NULL;
    gpgme_key_t key = g->key;
    const struct pl_ls_holder *holder = g->holders->at[g->holder];
    PL_TRY(check_can_sign(g, holder));
    gpgme_signers_clear(g->context);
    GPG_TRY(gpgme_signers_add(g->context, key));
    gpgme_set_armor(g->context, 1);
    PL_TRY(open_streams(&source, &sink, out, text));
    /* GPGME 1.18 cannot select a subkey, but passes this field to gpg, where "!" selects one. */
    const char *subkey = known_signing_key(key, &holder->cert);
    char exact[PL_PGP_FINGERPRINT_TEXT + 1], *key_id = key->subkeys->keyid;
    if (subkey) {
        snprintf(exact, sizeof(exact), "%s!", subkey);
        key->subkeys->keyid = exact;
    }
    gpgme_error_t error = gpgme_op_sign(g->context, source, sink, GPGME_SIG_MODE_DETACH);
    key->subkeys->keyid = key_id;
    PL_TRY(PL_LS_EXPLAIN(status_of(error), "signing as %s", holder->name));
    return pl_wr_end(out);
}
