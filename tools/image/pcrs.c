/* The PCRs of a machine whose firmware starts the vault image directly. */
#include "platform/input/input.h"
#include "tools/boot/predict.h"
#include "tools/image/image.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define EV_EFI_BOOT_SERVICES_DRIVER    0x80000004U
#define EV_EFI_RUNTIME_SERVICES_DRIVER 0x80000005U
#define SELECTION                      " PLEIAD_TPM_PCRS="

enum { PCR_DRIVERS = 2, PCR_EXTENSIONS = 13, SEPARATOR_BYTES = 4 };

/* The command line names the selection, except in older images, which lack PCR 2. A vault always
 * adds PCR 13. That one and PCR 12 stay zero unless the stub is given something from outside. */
static int read_selection(struct boot_prediction *p, uint32_t *out, const char *image)
{
    *out = 1U << PCR_APPLICATIONS | 1U << PCR_FILES | 1U << PCR_STUB | 1U << PCR_OPTIONS |
           1U << PCR_EXTENSIONS;
    if (strstr(p->images->cmdline_text, " PLEIAD_IMAGE=snp"))
        boot_refuse(p, image, "it runs only on SEV-SNP; give --firmware, or use vault.efi");
    else if (strstr(p->images->cmdline_text, SELECTION "2,4,9,11,12 "))
        *out |= 1U << PCR_DRIVERS;
    else if (strstr(p->images->cmdline_text, SELECTION))
        boot_refuse(p, image,
                    "it selects PCRs that this program cannot predict; use the `pleiad` of the "
                    "image's commit");
    return p->status;
}

/* These are the events of the TCG PC Client Platform Firmware Profile. Under Secure Boot, the stub
 * bypasses the firmware's check of the inner kernel, which is then not measured separately. */
static void assume_events(struct boot_prediction *p)
{
    static const uint8_t separator[SEPARATOR_BYTES];
    boot_measure(p, PCR_DRIVERS, PL_ARR(separator));
    boot_measure(p, PCR_APPLICATIONS, PL_LIT("Calling EFI Application from Boot Option"));
    boot_measure(p, PCR_APPLICATIONS, PL_ARR(separator));
    boot_extend(p, PCR_APPLICATIONS, p->images->unified.bytes);
    if (!tool_flag(p->t, "secure-boot"))
        boot_extend(p, PCR_APPLICATIONS, p->images->kernel.bytes);
}

static bool is_driver(const struct pl_event *event)
{
    return event->type == EV_EFI_BOOT_SERVICES_DRIVER ||
           event->type == EV_EFI_RUNTIME_SERVICES_DRIVER;
}

/* Says what a harmless event is, and returns NULL for any other. No PCR covers an event's type, so
 * a program could be labelled as something harmless. An event counts as harmless only if its digest
 * is that of its data, and that data is no program. */
static const char *explain(struct boot_prediction *p, const struct pl_event *event)
{
    struct boot_digest own;
    boot_digest(p, &own, event->data);
    if (is_driver(event) || !event->data.n ||
        !pl_span_eq(event->digest, pl_span(own.bytes, event->digest.n)))
        return NULL;
    if (event->data.n == SEPARATOR_BYTES)
        return "a separator";
    if (pl_text_from(event->data, "EFI PART").p == event->data.p)
        return "a partition table";
    return memchr(event->data.p, 0, event->data.n) ? NULL : "a message of the firmware";
}

static bool is_accepted(const struct tool *t, const char *digest)
{
    const char *given = NULL;
    for (unsigned i = 0; (given = tool_nth(t, "accept-event", i)); i++)
        if (strcasecmp(given, digest) == 0)
            return true;
    return false;
}

/* The log comes from the machine itself, so only the user can vouch for an event that may be code.
 */
static bool adopt(struct boot_prediction *p, const struct pl_event *event)
{
    char digest[2 * PL_SHA512_BYTES + 1];
    const char *what = explain(p, event);
    pl_hex(digest, event->digest);
    const bool adopted = what || is_accepted(p->t, digest);
    if (!what)
        what = is_driver(event) ? "a driver" : "unexplained, so it may be a program";
    tool_note(p->t, "%s in PCR %u: %s, %s", adopted ? "adopted" : "refused", event->index, digest,
              what);
    boot_extend(p, event->index, event->digest.p);
    return adopted;
}

static bool is_from_firmware(const struct pl_event *event, uint32_t mask)
{
    return event->index <= PCR_APPLICATIONS && mask >> event->index & 1;
}

/* The log may be that of another image, so the image is recognised by its position: it is the only
 * program before the stub's first event. A program after that event is its kernel. */
static int find_image(struct boot_prediction *p, uint32_t mask, const char *path)
{
    unsigned programs[2] = {0};
    bool after_stub = false;
    for (const struct pl_event *event = p->event; event < p->event + p->events; event++) {
        after_stub |= event->index == PCR_STUB;
        if (event->index == PCR_OPTIONS || event->index == PCR_EXTENSIONS)
            return boot_refuse(p, path,
                               "the image was given a command line, credentials or extensions "
                               "from outside; boot it without them");
        if (event->type != EV_EFI_BOOT_SERVICES_APPLICATION)
            continue;
        programs[after_stub]++;
        if (!after_stub)
            p->image = event;
    }
    if (programs[0] > 1 || programs[1] > 1 || !after_stub)
        return boot_refuse(p, path,
                           "this boot ran another program than a vault image; make the image the "
                           "firmware's first boot option, without a boot loader");
    if (!p->image || !is_from_firmware(p->image, mask))
        return boot_refuse(p, path,
                           "the firmware did not measure the image into a PCR that it seals to, so "
                           "any other system could open the vault; use a current image, or "
                           "another kind of machine");
    return p->status;
}

static void adopt_events(struct boot_prediction *p, uint32_t mask, const char *path)
{
    struct pl_replay logged;
    size_t refused = 0;
    if (boot_events_list(p, &logged, path) >= 0 || find_image(p, mask, path) >= 0)
        return;
    for (const struct pl_event *event = p->event; event < p->event + p->events; event++) {
        if (!is_from_firmware(event, mask))
            continue;
        if (event->type == EV_EFI_BOOT_SERVICES_APPLICATION)
            boot_extend(p, event->index,
                        event == p->image ? p->images->unified.bytes : p->images->kernel.bytes);
        else
            refused += !adopt(p, event);
    }
    if (refused)
        boot_refuse(p, path,
                    "%zu of its events may be code that ran before the image, which can read the "
                    "vault's keys and forge its enrolment; remove that code from the machine, or "
                    "give --accept-event with each refused digest that you have computed yourself "
                    "from code that you trust",
                    refused);
}

int image_expected_pcrs(const struct tool *t, const char *image, uint16_t bank, uint32_t *out_mask,
                        struct pl_replay *out)
{
    struct boot_images images = {0};
    struct boot_prediction p PL_CLEANUP(boot_prediction_end) = {
        .t = t, .status = -1, .images = &images, .sha384 = bank == PL_TPM_SHA384};
    const char *events = tool_text(t, "events");
    PL_ASSERT(bank == boot_bank(&p));
    if (events && tool_flag(t, "secure-boot"))
        return tool_usage(t, "the log of --events shows how the machine boots; omit --secure-boot");
    if (!events && tool_flag(t, "accept-event"))
        return tool_usage(t, "--accept-event names an event of a log, and needs --events");
    if (boot_check(&p, "this process", pl_crypto_new(&p.crypto)) >= 0 ||
        boot_digest_unified(&p, image) >= 0 || read_selection(&p, out_mask, image) >= 0)
        return p.status;
    if (events)
        adopt_events(&p, *out_mask, events);
    else
        assume_events(&p);
    boot_extend(&p, PCR_FILES, images.cmdline.bytes);
    boot_extend(&p, PCR_FILES, images.initrd.bytes);
    *out = p.pcrs;
    return p.status;
}
