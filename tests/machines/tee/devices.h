/* Doubles of /dev/attestation, configfs-tsm, /dev/tdx_guest, /dev/sev-guest and /dev/nsm, written
 * from Gramine's and Linux's documentation. They replace C library calls at link time (--wrap).
 * Their evidence has the right layout and is not signed. */
#ifndef PL_TESTS_TEE_DEVICES_H
#define PL_TESTS_TEE_DEVICES_H

#include "base/base.h"

enum device_kind { DEVICE_NONE, DEVICE_GRAMINE, DEVICE_TDX, DEVICE_SNP, DEVICE_NITRO };

struct device {
    /* The machine. */
    enum device_kind kind;
    uint8_t chip, measurement; /* each byte of the secret, and of the main measurement */
    uint8_t launch_data[48];   /* MRCONFIGID or HOST_DATA */
    uint8_t rtmr3[48];         /* in sysfs */
    bool debug;
    unsigned vmpl;
    uint8_t tcb[8];     /* SEV-SNP's committed TCB version, which is also that of the launch */
    bool vlek;          /* the host has loaded one */
    bool no_key_sel;    /* firmware from before VLEKs, in which that field is reserved */
    bool migratable;    /* the guest's policy allows a migration agent */
    const char *vendor; /* in DMI; NULL: QEMU */
    const char *disk;   /* the device mapper's UUID of the system's disk; NULL: it runs in memory */
    struct pl_span evidence;     /* returned in place of the double's own, if not empty */
    struct pl_span certificates; /* auxblob */
    bool has_nodes; /* the kernel must allow each use of the real device node and of configfs */

    /* Faults. */
    const char *failing; /* calls on a path that contains this fail ... */
    int error;           /* ... with this errno ... */
    unsigned failures;   /* ... this many times */
    const char *type;    /* replaces attestation_type or provider */
    bool loses_inblob, second_writer;
    uint32_t key_status;     /* of SNP's MSG_KEY_RSP */
    struct pl_span response; /* replaces the NSM's */

    /* What it saw. */
    int entries; /* report directories that exist */
    uint8_t report_data[64];
    uint8_t extended[48];  /* into RTMR3 */
    uint8_t request[4096]; /* the NSM's last */
    size_t request_n;
};

extern struct device device;

#endif
