/* The interpreter of grub.cfg. The input is this boot's events, one text on each line, then a NUL,
 * then the configuration. A line that starts with ( or / is a file that GRUB read. Every file but
 * the configuration has the same contents, and nothing is read from disk. */
#include "fuzz.h"

#include "platform/input/input.h"
#include "tools/boot/grub/grub.h"

#include <string.h>

#define CONFIG_PATH "grub.cfg"
#define OTHER_FILE  "# GRUB Environment Block\nsaved_entry=1>0\n####"

enum { EVENTS_MAX = 512, EV_IPL = 13 };

static struct pl_span config;

pl_err __wrap_pl_input_read_bytes(struct pl_wr *out, const char *path, size_t max);
pl_err __wrap_pl_input_read_bytes(struct pl_wr *out, const char *path, size_t max)
{
    *out = pl_wr_heap(max);
    pl_wr_bytes(out, strcmp(path, CONFIG_PATH) == 0 ? config : PL_LIT(OTHER_FILE));
    return pl_wr_end(out);
}

bool tool_exists(const char *path) { return *path; }

bool boot_find_in_esp(const struct boot_prediction *p, char out[static PATH_MAX], const char *name)
{
    return snprintf(out, PATH_MAX, "%s/efi%s", p->root, name) < PATH_MAX;
}

int boot_digest_kernel(struct boot_prediction *p, const char *path)
{
    return boot_digest(p, &p->images->kernel, pl_span_str(path));
}

/* `line` includes its line feed, which takes the place of the text's terminator. */
static void add_event(struct boot_prediction *p, struct pl_span line)
{
    static struct boot_digest digests[EVENTS_MAX];
    struct boot_digest *digest = &digests[p->events];
    const bool is_file = line.p[0] == '(' || line.p[0] == '/';
    const size_t prefix = line.n > strlen("grub_cmd: ") ? strlen("grub_cmd: ") : 0;
    boot_digest(p, digest,
                is_file ? PL_LIT(OTHER_FILE) : pl_span_sub(line, prefix, line.n - prefix - 1));
    p->event[p->events++] = (struct pl_event){.index = is_file ? PCR_FILES : PCR_COMMANDS,
                                              .type = EV_IPL,
                                              .digest = PL_ARR(digest->sha256),
                                              .data = line};
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_crypto *crypto;
    static struct pl_event events[EVENTS_MAX];
    const uint8_t *end = size ? memchr(data, 0, size) : NULL;
    if (!crypto)
        FUZZ_CHECK(pl_crypto_new(&crypto) == PL_OK);
    if (!end)
        return 0;
    struct boot_images images = {0};
    struct boot_prediction p = {.crypto = crypto,
                                .root = "/dev/null",
                                .status = -1,
                                .event = events,
                                .kind = BOOT_GRUB,
                                .image = &(struct pl_event){0},
                                .images = &images};
    config = pl_span(end + 1, size - (size_t)(end + 1 - data));
    for (const uint8_t *line = data, *at = data; at < end && p.events < EVENTS_MAX; at++)
        if (*at == '\n') {
            add_event(&p, pl_span(line, (size_t)(at + 1 - line)));
            line = at + 1;
        }
    if (boot_predict_grub(&p, CONFIG_PATH) < 0)
        FUZZ_CHECK(images.kernel.given && images.initrd.given);
    return 0;
}
