/* overwrite_record FOLDER NAME [--pin | --pin-behind | ANCHOR POLICY]: makes standard input the
 * payload of a team's record, as a member's faulty program could, or with a policy an
 * application's. --pin-behind gives it only to the vaults that lack the newest value, as an older
 * one. */
#include "client/records/kinds/application.h"
#include "client/records/register/pins.h"

#include <stdio.h>
#include <string.h>

static pl_err pin_behind(const struct pl_register *reg, const struct pl_cell *cell,
                         const struct pl_value *next)
{
    struct pl_asked x PL_CLEANUP(pl_asked_free) = {.vaults = cell->lacking};
    struct pl_value sent PL_CLEANUP(pl_value_free) = {0};
    struct pl_pin_order pins = {0};
    const struct pl_ballot earlier = {cell->value.ballot.serial, cell->value.ballot.round - 1};
    PL_REQUIRE(cell->lacking, RECORD_FEW);
    PL_TRY(pl_value_make(&sent, next, cell->name, cell->value.sets, earlier));
    pl_pin_order_of(&pins, reg, next->payload);
    return pl_value_send_pinned(&x, reg, &sent, &pins);
}

static pl_err overwrite(struct pl_hsm *hsm, const char *name, struct pl_span payload, bool pin,
                        bool behind)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    struct pl_value next = {.hold_s = PL_HOLD_FOREVER, .payload = payload};
    (void)snprintf(cell.name, sizeof(cell.name), "%s", name);
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_register_read(&reg, &cell));
    memcpy(next.maker, cell.value.removed ? reg.by.maker : cell.value.maker, sizeof(next.maker));
    PL_TRY(pl_entropy(next.id, sizeof(next.id)));
    cell.pinning = pin ? PL_PIN_AT_HOLDERS : PL_PIN_NOWHERE;
    return behind ? pin_behind(&reg, &cell, &next) : pl_register_swap(&reg, &cell, &next);
}

int main(int argc, char **argv)
{
    static uint8_t input[PL_LIMIT_RECORD_BYTES];
    struct pl_hsm *hsm;
    const bool behind = argc == 4 && strcmp(argv[3], "--pin-behind") == 0;
    const bool pin = behind || (argc == 4 && strcmp(argv[3], "--pin") == 0);
    const char *anchor = argc == 5 ? argv[3] : NULL, *policy = anchor ? argv[4] : "";
    struct pl_acting as PL_CLEANUP(pl_acting_end) = {0};
    if ((!anchor && argc != 3 + pin) ||
        pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[1], .anchor = anchor,
                                         .as_owner = !anchor)) != PL_OK ||
        pl_acting_begin(&as, hsm->app, hsm->anchor, (struct pl_bytes){policy, strlen(policy)}) !=
            PL_OK)
        return 2;
    const pl_err e =
        overwrite(hsm, argv[2], pl_span(input, fread(input, 1, sizeof(input), stdin)), pin, behind);
    if (anchor)
        puts(pl_error_name(e));
    pl_hsm_close(hsm);
    return e != PL_OK;
}
