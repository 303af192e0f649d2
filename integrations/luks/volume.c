#include "integrations/luks/internal.h"
#include "platform/platform.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { JSON_MAX = PL_VOLUME_METADATA, NAME_MAX_ = 64 };

static const char unfinished[] = "pleiad: unfinished";

static _Thread_local char said[512];

/* libcryptsetup's own words would go to stdout. Its last error is kept: errors are told by their
 * codes, and this beside them. */
static void hear(int level, const char *text, void *arg)
{
    (void)arg;
    if (level == CRYPT_LOG_ERROR)
        snprintf(said, sizeof(said), "libcryptsetup: %.*s", (int)strcspn(text, "\n"), text);
}

/* libcryptsetup uses flock, which does not conflict with this kind of lock. */
pl_err pl_volume_lock(int fd)
{
    struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    if (fcntl(fd, F_OFD_SETLK, &all) == 0)
        return PL_OK;
    PL_REQUIRE(errno != EAGAIN && errno != EACCES, LUKS_BUSY);
    if (pl_library_os())
        return pl_volume_explain(PL_FAIL(TEE_SETUP), "disks are not supported under Gramine");
    return pl_volume_explain(PL_FAIL(FILE_IO), "the container's file system cannot lock it: %s",
                             strerrordesc_np(errno));
}

const char *pl_volume_said(void) { return said; }

void pl_volume_forget(void) { said[0] = '\0'; }

pl_err pl_volume_explain(pl_err e, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(said, sizeof(said), format, ap);
    va_end(ap);
    return e;
}

pl_err pl_volume_written(int result)
{
    PL_REQUIRE(result != -ENOSPC, LUKS_SPACE);
    PL_REQUIRE(result >= 0, LUKS_FORMAT);
    return PL_OK;
}

/* ---- libcryptsetup's JSON ---- */

/* Returns the next comma, colon or closing bracket that is not inside a string or a nested value.
 */
static const char *next_separator(const char *p)
{
    bool quoted = false;
    for (size_t depth = 0; *p; p++) {
        if (quoted && *p == '\\' && p[1])
            p++;
        else if (quoted || *p == '"')
            quoted = quoted != (*p == '"');
        else if (depth == 0 && strchr(",:]}", *p))
            break;
        else
            depth += (size_t)(*p == '{' || *p == '[') - (size_t)(*p == '}' || *p == ']');
    }
    return p;
}

struct pl_span pl_volume_member(const char *object, const char *name)
{
    static const char space[] = " \t\r\n";
    const size_t n = strlen(name);
    for (const char *p = strchr(object, '{'); p && (*p == '{' || *p == ',');) {
        const char *key = p + 1 + strspn(p + 1, space), *colon = next_separator(key);
        if (*colon != ':')
            break;
        const char *value = colon + 1 + strspn(colon + 1, space);
        p = next_separator(value);
        if (*key == '"' && strncmp(key + 1, name, n) == 0 && key[n + 1] == '"')
            return pl_span(value, (size_t)(p - value));
    }
    return pl_span(NULL, 0);
}

static bool contains(struct pl_span text, const char *word)
{
    return text.n && memmem(text.p, text.n, word, strlen(word));
}

/* ---- bound ---- */

static void copy_key(struct pl_jw *w, struct pl_json *j, struct pl_span key)
{
    char name[NAME_MAX_];
    if (key.n >= sizeof(name)) {
        pl_json_refuse(j, PL_FAIL(LUKS_HEADER));
        return;
    }
    memcpy(name, key.p, key.n);
    name[key.n] = '\0';
    pl_jw_key(w, name);
}

/* One digest without the keyslots that it names. */
static void copy_digest(struct pl_jw *w, struct pl_json *j)
{
    struct pl_span key, value;
    pl_jw_open(w, '{');
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (pl_span_is(key, "keyslots")) {
            pl_json_skip(j);
            continue;
        }
        copy_key(w, j, key);
        pl_jw_raw(w, pl_json_raw(j, &value) ? value : pl_span_str("null"));
    }
    pl_jw_close(w, '}');
}

/* The digest of an unbound keyslot names no segment. */
static bool has_segment(struct pl_span digest)
{
    struct pl_json j;
    struct pl_span key, value;
    pl_json_init(&j, digest);
    for (pl_json_object(&j); pl_json_key(&j, &key);)
        if (pl_json_raw(&j, &value) && pl_span_is(key, "segments"))
            return contains(value, "\"");
    return true;
}

static void copy_digests(struct pl_jw *w, struct pl_json *j, bool unbound_too)
{
    struct pl_span key, value;
    pl_jw_open(w, '{');
    for (pl_json_object(j); pl_json_key(j, &key);) {
        struct pl_json ahead = *j;
        if (!unbound_too && pl_json_raw(&ahead, &value) && !has_segment(value)) {
            pl_json_skip(j);
            continue;
        }
        copy_key(w, j, key);
        copy_digest(w, j);
    }
    pl_jw_close(w, '}');
}

static pl_err what_is_bound(struct pl_wr *out, const char *header, const char *uuid,
                            bool unbound_too)
{
    struct pl_json j;
    struct pl_jw w = pl_jw(out);
    const struct pl_span digests = pl_volume_member(header, "digests");
    struct pl_span segments = pl_volume_member(header, "segments");
    PL_REQUIRE(digests.n && segments.n, LUKS_HEADER);
    pl_json_init(&j, segments);
    pl_json_raw(&j, &segments);
    PL_TRY(pl_json_end(&j));
    pl_json_init(&j, digests);
    pl_jw_open(&w, '{');
    pl_jw_key(&w, "uuid");
    pl_jw_text(&w, uuid);
    pl_jw_key(&w, "digests");
    copy_digests(&w, &j, unbound_too);
    pl_jw_key(&w, "segments");
    pl_jw_raw(&w, segments);
    pl_jw_close(&w, '}');
    PL_TRY(pl_json_end(&j));
    return pl_wr_end(out);
}

static pl_err hash_bound(uint8_t out[static PL_SHA256_BYTES], struct pl_crypto *c,
                         const char *header, const char *uuid, bool unbound_too)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_MAX);
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * JSON_MAX);
    PL_TRY(what_is_bound(&text, header, uuid, unbound_too));
    PL_TRY(pl_jcs(&canonical, pl_wr_span(&text)));
    return pl_sha256_one(c, out, pl_wr_span(&canonical));
}

static uint32_t tuning_of(struct pl_span config)
{
    static const struct {
        const char *name;
        uint32_t flag;
    } flags[] = {{"\"same-cpu-crypt\"", CRYPT_ACTIVATE_SAME_CPU_CRYPT},
                 {"\"submit-from-crypt-cpus\"", CRYPT_ACTIVATE_SUBMIT_FROM_CRYPT_CPUS},
                 {"\"no-read-workqueue\"", CRYPT_ACTIVATE_NO_READ_WORKQUEUE},
                 {"\"no-write-workqueue\"", CRYPT_ACTIVATE_NO_WRITE_WORKQUEUE}};
    uint32_t set = 0;
    for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++)
        set |= contains(config, flags[i].name) ? flags[i].flag : 0;
    return set;
}

static pl_err find_bound(struct pl_volume *v, struct pl_crypto *c)
{
    const char *json = NULL, *uuid = v->lib->crypt_get_uuid(v->cd);
    PL_REQUIRE(uuid && v->lib->crypt_dump_json(v->cd, &json, 0) == 0 && json, LUKS_HEADER);
    const struct pl_span segments = pl_volume_member(json, "segments");
    const struct pl_span config = pl_volume_member(json, "config");
    v->cleartext = contains(segments, "null") || contains(segments, "\"linear\"");
    v->restricted = contains(config, "reencrypt");
    v->tuning = tuning_of(config);
    PL_TRY(hash_bound(v->bound, c, json, uuid, false));
    return hash_bound(v->bound_with_unbound, c, json, uuid, true);
}

/* ---- making and loading ---- */

/* Returns the version in the binary header, 0 if there is none, or a negative errno. */
static int version_of(const char *path)
{
    uint8_t p[8];
    struct stat st;
    if (stat(path, &st) != 0)
        return -errno;
    if (!S_ISREG(st.st_mode) && !S_ISBLK(st.st_mode))
        return -EINVAL;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    const bool luks = pread(fd, p, sizeof(p), 0) == sizeof(p) && memcmp(p, "LUKS\xba\xbe", 6) == 0;
    close(fd);
    return luks ? p[6] << 8 | p[7] : 0;
}

bool pl_luks_is_container(const char *path) { return version_of(path) > 0; }

static pl_err allocate(struct pl_volume **out)
{
    const struct pl_cryptsetup *lib = pl_cryptsetup();
    *out = NULL;
    pl_volume_forget();
    if (!lib)
        return pl_volume_explain(PL_FAIL(LIBRARY_MISSING), "libcryptsetup.so.12, 2.5 or later");
    *out = calloc(1, sizeof(**out));
    PL_REQUIRE(*out, NO_MEMORY);
    (*out)->lib = lib;
    return PL_OK;
}

static pl_err keep_if_ok(struct pl_volume **v, pl_err e)
{
    if (e != PL_OK) {
        pl_volume_close(*v);
        *v = NULL;
    }
    return e;
}

static pl_err fresh(struct pl_volume **out, const char *header, const char *data)
{
    PL_TRY(allocate(out));
    struct pl_volume *v = *out;
    if (v->lib->crypt_init_data_device(&v->cd, header, data) != 0)
        return keep_if_ok(out, PL_FAIL(LUKS_HEADER));
    v->lib->crypt_set_log_callback(v->cd, hear, NULL);
    return PL_OK;
}

/* dm-crypt needs a whole number of sectors, and a partition is often no multiple of 4096. */
static uint32_t sector_size(const char *path)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const off_t size = fd < 0 ? 0 : lseek(fd, 0, SEEK_END);
    if (fd >= 0)
        close(fd);
    return size % 4096 == 0 ? 4096 : 512;
}

static pl_err format(struct pl_volume *v, struct pl_crypto *c, const char *path,
                     const uint8_t key[static PL_VOLUME_KEY_BYTES])
{
    struct crypt_params_luks2 params = {
        .pbkdf = &pl_keyslot_cheap_pbkdf, .sector_size = sector_size(path), .label = unfinished};
    PL_REQUIRE(v->lib->crypt_set_metadata_size(v->cd, PL_VOLUME_METADATA, 0) == 0, LUKS_FORMAT);
    PL_REQUIRE(v->lib->crypt_format(v->cd, CRYPT_LUKS2, "aes", "xts-plain64", NULL, NULL,
                                    PL_VOLUME_KEY_BYTES, &params) == 0,
               LUKS_FORMAT);
    PL_REQUIRE(v->lib->crypt_keyslot_add_by_volume_key(v->cd, 0, NULL, 0, (const char *)key,
                                                       PL_VOLUME_KEY_BYTES) == 0,
               LUKS_FORMAT);
    return find_bound(v, c);
}

pl_err pl_volume_make(struct pl_volume **out, struct pl_crypto *c, const char *path,
                      const uint8_t key[static PL_VOLUME_KEY_BYTES])
{
    PL_TRY(fresh(out, path, NULL));
    return keep_if_ok(out, format(*out, c, path, key));
}

pl_err pl_volume_load_detached(struct pl_volume **out, struct pl_crypto *c, const char *header,
                               const char *data)
{
    const int version = version_of(header);
    *out = NULL;
    if (version < 0)
        return pl_volume_explain(PL_FAIL(LUKS_HEADER), "%s: %s", header,
                                 pl_error_text(pl_file_err(-version)));
    if (data && version_of(data) < 0)
        return pl_volume_explain(pl_file_err(-version_of(data)), "%s", data);
    if (version == 1)
        return pl_volume_explain(PL_FAIL(LUKS_HEADER),
                                 "it is LUKS1, which has no tokens; close it, back up its header "
                                 "and run `cryptsetup convert --type luks2 %s`",
                                 header);
    PL_TRY(fresh(out, header, data));
    const bool loaded = (*out)->lib->crypt_load((*out)->cd, CRYPT_LUKS2, NULL) == 0;
    return keep_if_ok(out, loaded ? find_bound(*out, c) : PL_FAIL(LUKS_HEADER));
}

pl_err pl_volume_load(struct pl_volume **out, struct pl_crypto *c, const char *path)
{
    return pl_volume_load_detached(out, c, path, NULL);
}

pl_err pl_volume_borrow(struct pl_volume **out, struct pl_crypto *c, struct crypt_device *cd)
{
    PL_TRY(allocate(out));
    (*out)->cd = cd;
    (*out)->borrowed = true;
    return keep_if_ok(out, find_bound(*out, c));
}

const uint8_t *pl_volume_bound(const struct pl_volume *v) { return v->bound; }

void pl_volume_close(struct pl_volume *v)
{
    if (v && !v->borrowed)
        v->lib->crypt_free(v->cd);
    free(v);
}

/* The binary header of LUKS2: magic, version, size, sequence, label. Behind its checksum are zeros;
 * a table of partitions would stand there. */
enum pl_volume_begins pl_volume_begins(int fd)
{
    enum { LABEL = 24, END = 480 };
    uint8_t p[4096];
    if (pread(fd, p, sizeof(p), 0) != sizeof(p) || memcmp(p, "LUKS\xba\xbe", 6) != 0 ||
        !pl_span_zero(pl_span(p + END, sizeof(p) - END)))
        return PL_VOLUME_NOT;
    return memcmp(p + LABEL, unfinished, sizeof(unfinished)) == 0 ? PL_VOLUME_UNFINISHED
                                                                  : PL_VOLUME_OTHER;
}

pl_err pl_volume_finish(struct pl_volume *v)
{
    const char *label = v->lib->crypt_get_label(v->cd);
    bool ours = label && strcmp(label, unfinished) == 0;
    PL_REQUIRE(!ours || v->lib->crypt_set_label(v->cd, NULL, NULL) == 0, LUKS_FORMAT);
    return PL_OK;
}

pl_err pl_volume_may_map(struct pl_volume *v, const char *name)
{
    said[0] = '\0';
    crypt_status_info s = v->lib->crypt_status(v->cd, name);
    bool taken = s == CRYPT_ACTIVE || s == CRYPT_BUSY;
    if (taken)
        snprintf(said, sizeof(said), "/dev/mapper/%.64s exists", name);
    PL_REQUIRE(!taken && !*said, LUKS_MAPPER); /* without device-mapper it said so */
    return PL_OK;
}
