/* This boot's events, and the PCRs of the next boot as they are extended. */
#include "platform/input/input.h"
#include "tools/boot/predict.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

/* TCG PC Client Platform Firmware Profile, and the tags of Linux's EFI stub. */
#define TAG_INITRD       0x8f3b22ecU
#define TAG_LOAD_OPTIONS 0x8f3b22edU
enum { EV_NO_ACTION = 3, EV_EVENT_TAG = 6 };

int boot_refuse(struct boot_prediction *p, const char *subject, const char *format, ...)
{
    char text[1024];
    va_list arguments;
    if (p->status >= 0)
        return p->status;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    tool_fail_as(p->t, subject, PL_FAIL(TEE_SETUP), "%s", text);
    return p->status = tool_exit_of(PL_E_TEE_SETUP);
}

int boot_check(struct boot_prediction *p, const char *subject, pl_err e)
{
    if (p->status < 0 && e != PL_OK)
        p->status = tool_fail(p->t, subject, e);
    return p->status;
}

int boot_read(struct boot_prediction *p, struct pl_wr *out, const char *path, size_t max)
{
    return p->status >= 0 ? p->status : boot_check(p, path, pl_input_read_bytes(out, path, max));
}

int boot_digest(struct boot_prediction *p, struct boot_digest *out, struct pl_span data)
{
    *out = (struct boot_digest){.given = true};
    return boot_check(p, "this process",
                      pl_tpm_hash(p->crypto, boot_bank(p), out->bytes, &data, 1));
}

int boot_extend(struct boot_prediction *p, uint32_t pcr, const uint8_t *digest)
{
    uint8_t *value = p->pcrs.value[pcr];
    const size_t n = pl_tpm_hash_bytes(boot_bank(p));
    const struct pl_span parts[] = {pl_span(value, n), pl_span(digest, n)};
    return boot_check(p, "this process", pl_tpm_hash(p->crypto, boot_bank(p), value, parts, 2));
}

int boot_measure(struct boot_prediction *p, uint32_t pcr, struct pl_span data)
{
    struct boot_digest digest;
    return boot_digest(p, &digest, data) >= 0 ? p->status : boot_extend(p, pcr, digest.bytes);
}

/* Events are recognised by their digests, because two parties may measure the same image. */
int boot_repeat(struct boot_prediction *p, const struct pl_event *event)
{
    const struct {
        struct pl_span old;
        const struct boot_digest *next;
    } replaced[] = {{p->image->digest, &p->images->unified},
                    {p->kernel, &p->images->kernel},
                    {p->initrd, &p->images->initrd},
                    {p->cmdline, &p->images->cmdline}};
    if (event->index == 0)
        return p->status; /* it keeps this boot's value, which depends on the start-up locality */
    for (size_t i = 0; i < sizeof(replaced) / sizeof(*replaced); i++)
        if (replaced[i].next->given && pl_span_eq(event->digest, replaced[i].old))
            return boot_extend(p, event->index, replaced[i].next->sha256);
    return boot_extend(p, event->index, event->digest.p);
}

bool boot_is_application(const struct pl_event *event)
{
    return event->index == PCR_APPLICATIONS && event->type == EV_EFI_BOOT_SERVICES_APPLICATION;
}

static void classify(struct boot_prediction *p, const struct pl_event *event)
{
    struct pl_rd data = pl_rd(event->data);
    const uint32_t tag = event->type == EV_EVENT_TAG ? pl_rd_le32(&data) : 0;
    const bool undecided = p->kind == BOOT_SEPARATE_FILES;
    if (undecided && event->index == PCR_COMMANDS && pl_text_from(event->data, "grub_cmd").n)
        p->kind = BOOT_GRUB;
    if (undecided && event->index == PCR_STUB)
        p->kind = BOOT_UNIFIED;
    if (undecided && event->index == PCR_OPTIONS)
        p->systemd_boot = true;
    if (boot_is_application(event) && undecided)
        p->image = event;
    else if (boot_is_application(event))
        p->kernel = event->digest;
    if (tag == TAG_INITRD)
        p->initrd = event->digest;
    if (tag == TAG_LOAD_OPTIONS)
        p->cmdline = event->digest;
}

int boot_events_list(struct boot_prediction *p, struct pl_replay *out, const char *path)
{
    struct pl_eventlog log;
    struct pl_event event;
    if (boot_read(p, &p->log, path, PL_EVENTLOG_MAX) >= 0)
        return p->status;
    pl_err e = pl_eventlog_replay(p->crypto, out, pl_wr_span(&p->log), boot_bank(p));
    if (e == PL_OK)
        e = pl_eventlog_open(&log, pl_wr_span(&p->log), boot_bank(p));
    if (e != PL_OK)
        return boot_check(p, path, e);
    p->event = calloc(out->events + 1, sizeof(*p->event));
    if (!p->event)
        return boot_check(p, path, PL_FAIL(NO_MEMORY));
    while (pl_eventlog_next(&log, &event))
        if (event.type != EV_NO_ACTION)
            p->event[p->events++] = event;
    return p->status;
}

int boot_events_read(struct boot_prediction *p, const char *path)
{
    if (boot_events_list(p, &p->pcrs, path) >= 0)
        return p->status;
    for (size_t i = 0; i < p->events; i++)
        classify(p, &p->event[i]);
    if (p->image && p->kind == BOOT_SEPARATE_FILES)
        p->kernel = p->image->digest;
    if (p->image && (p->kind == BOOT_GRUB || (p->initrd.n && p->cmdline.n)))
        return -1;
    return boot_refuse(p, "this boot",
                       "its kernel, initramfs and command line were not all measured; boot Linux "
                       "6.1 or later with systemd-boot, as a unified kernel image, or with a GRUB "
                       "that has the module tpm, such as that of grub-efi-amd64-signed");
}
