/* pleiad luks check-root. The measurements cover the kernel command line, but not the disk that
 * answers to its root=. A system from another disk must inherit neither the measurements nor the
 * open disks. */
#include "tools/boot/root.h"
#include "tools/tee/tee.h"

#include <stdlib.h>
#include <string.h>

static const char unchecked[] = "pleiad.root=unchecked"; /* which changes the measurements itself */

static bool is_exempt(const struct boot_stack *s)
{
    return s->opened.ended || boot_cmdline_has(s->system, unchecked);
}

/* The caller must use the printed node, since another disk can take over a link at any time. */
static int check_resume(const struct tool *t, struct boot_stack *s, const char *device)
{
    char node[PATH_MAX];
    if (!realpath(device, node))
        return tool_fail(t, device, PL_FAIL(FILE_MISSING));
    if (!is_exempt(s) && !boot_stack_device(s, node)) {
        tool_note(t, "not resuming from %s: %s", device, s->why);
        return TOOL_REFUSED;
    }
    puts(node);
    return TOOL_DONE;
}

bool boot_invalidate(const struct tool *t)
{
    const pl_err e = pl_tee_tpm_invalidate();
    if (e == PL_OK)
        tool_note(t, "the vaults will refuse this machine until it boots again");
    else
        (void)tool_tee_fail(t, "TPM", e);
    return e == PL_OK;
}

static bool end_attestation(const struct tool *t)
{
    struct boot_machine *m PL_CLEANUP(boot_machine_free) = NULL;
    if (boot_machine_new(t, &m) >= 0)
        return false;
    if (m->is_customers) {
        tool_note(t, "a customer's machine cannot give up the measurements of its TEE");
        return false;
    }
    if (boot_machine_has_tpm())
        return boot_invalidate(t);
    tool_note(t, "without a TPM, this machine cannot give up its measurements");
    return false;
}

static bool close_disks(const struct tool *t, const struct boot_stack *s)
{
    bool all = true;
    for (size_t i = 0; i < s->opened.n; i++) {
        const bool closed = boot_mapper_remove(s->system, s->opened.name[i]);
        tool_note(t, closed ? "%s: locked again" : "%s: cannot lock it again, since it is in use",
                  s->opened.name[i]);
        all = all && closed;
    }
    return all;
}

/* The system may start only once it has nothing to inherit. */
static int withdraw(const struct tool *t, const struct boot_stack *s)
{
    const bool ended = end_attestation(t);
    const bool closed = close_disks(t, s);
    tool_note(t,
              "remove any disk that imitates this machine's own; if the system is meant to "
              "be on an unprotected disk, add %s to the kernel command line",
              unchecked);
    if (!ended || !closed) {
        tool_note(t, "this system must not start");
        return TOOL_REFUSED;
    }
    const pl_err e = boot_opened_write(s->system, NULL);
    if (e != PL_OK)
        return tool_fail(t, "/run/initramfs", e);
    tool_note(t, "the system starts without keys");
    return TOOL_DONE;
}

int boot_check_root_command(struct tool *t)
{
    char system[PATH_MAX] = "";
    const char *prefix = tool_text(t, "system");
    struct boot_stack s = {.system = system};
    if (t->json)
        return tool_usage(t, "check-root has no JSON form");
    if (prefix && !realpath(prefix, system))
        return tool_fail(t, prefix, PL_FAIL(FILE_MISSING));
    const pl_err e = boot_opened_read(&s.opened, system);
    if (e != PL_OK)
        return tool_fail(t, "/run/initramfs/pleiad-opened", e);
    if (tool_flag(t, "resume"))
        return check_resume(t, &s, t->args[0]);
    if (is_exempt(&s) || boot_stack_mounts(&s, t->args[0]))
        return TOOL_DONE;
    tool_note(t, "%s", s.why);
    return tool_flag(t, "initramfs") ? withdraw(t, &s) : TOOL_REFUSED;
}

const struct tool_opt boot_check_root_opts[] = {
    {.name = "initramfs",
     .arg = TOOL_FLAG,
     .help = "if the check fails, end attestation and lock the disks, and succeed if that worked"},
    {.name = "resume",
     .arg = TOOL_FLAG,
     .help = "the path is a device to resume from; print its node if it passes"},
    {.name = "system",
     .arg = TOOL_DIR,
     .meta = "DIR",
     .help = "use dev, proc, run and sys in this folder (default: /)"},
    BOOT_DIR_OPT,
    {0},
};
