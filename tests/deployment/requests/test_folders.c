/* A folder takes no invitation or restore file of another team or instance. */
#include "client/admin/admin.h"
#include "client/team/state.h"
#include "deployment/backup/rows.h"
#include "platform/input/input.h"

#include <sys/stat.h>

#define ED25519_SPKI "302a300506032b6570032100d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"

static pl_err found(struct pl_team_state **out, const char *folder)
{
    (void)mkdir(folder, 0700);
    PL_TRY(pl_team_create(
        folder, &(struct pl_team_spec){
                    .name = "team", .member = "ann", .key = pl_bytes_of(test_hex(ED25519_SPKI))}));
    return pl_team_state_read(out, folder, NULL);
}

/* Joins the team of the folder "ours" with an invitation that has one file. */
static pl_err join(const char *folder, const struct pl_team_state *state, const char *file)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEAM_STATE_BYTES);
    struct pl_wr anchor PL_CLEANUP(pl_wr_free) = {0};
    const struct pl_api_invitation_file one = {.path = file, .content = PL_LIT("text")};
    PL_TRY(pl_team_anchor_text(&anchor, "ours"));
    PL_TRY(pl_api_write_invitation(
        &text, &(struct pl_api_invitation){.anchor = pl_trimmed(pl_wr_span(&anchor)),
                                           .chain = pl_wr_span(&state->list->text),
                                           .files = {&one, 1}}));
    return pl_team_join(folder, pl_bytes_of(pl_wr_span(&text)));
}

TEST(a_folder_keeps_its_team)
{
    struct pl_team_state *ours PL_CLEANUP(pl_team_state_free) = NULL;
    struct pl_team_state *theirs PL_CLEANUP(pl_team_state_free) = NULL;
    struct pl_team_state *refused PL_CLEANUP(pl_team_state_free) = NULL;
    NEED(CHECK_OK(found(&ours, "ours")) && CHECK_OK(found(&theirs, "theirs")));
    PL_ASSERT(ours && theirs);
    CHECK_ERR(found(&refused, "ours"), TEAM_FOLDER);
    CHECK_ERR(pl_team_state_read(&refused, "theirs", ours->info.team), ROSTER_TEAM);
    theirs->has_instance = false;
    CHECK_ERR(pl_team_state_learn("ours", theirs), TEAM_FOLDER);
    CHECK_ERR(pl_team_state_abandon("ours", theirs), TEAM_FOLDER);
    CHECK(mkdir("sole", 0700) == 0);
    CHECK_OK(pl_file_write("sole/owner.pem", PL_LIT("key"), 0600, PL_FILE_NEW));
    CHECK_ERR(pl_team_state_learn("sole", ours), TEAM_FOLDER);

    CHECK_ERR(join("sole", ours, "/roots/sgx/a.pem"), TEAM_FOLDER);
    CHECK_ERR(join("theirs", ours, "/roots/sgx/a.pem"), TEAM_FOLDER);
    CHECK_ERR(join("ours", theirs, "/roots/sgx/a.pem"), ROSTER_TEAM);
    CHECK_ERR(join("ours", ours, "/identity.pem"), TEAM_INVITATION);
    CHECK_ERR(join("ours", ours, "/roots/../identity.pem"), TEAM_INVITATION);
    CHECK(!pl_file_there("ours/roots") && !pl_file_there("theirs/roots"));
    CHECK_OK(join("ours", ours, "/roots/sgx/a.pem"));
}

TEST(a_folder_learns_the_instance_id_once)
{
    struct pl_team_state *state PL_CLEANUP(pl_team_state_free) = NULL;
    NEED(CHECK_OK(found(&state, "first")) && CHECK(mkdir("second", 0700) == 0));
    PL_ASSERT(state);
    state->has_instance = false;
    CHECK_OK(pl_team_state_learn("second", state));
    CHECK_ERR(pl_team_require_instance("second"), TEAM_FOLDER);
    state->has_instance = true;
    CHECK_OK(pl_team_state_learn("second", state));
    CHECK_OK(pl_team_require_instance("second"));
    state->instance[31] ^= 1;
    CHECK_OK(pl_team_set_instance("second", state->instance));
    CHECK_ERR(pl_team_state_learn("second", state), TEAM_FOLDER);
}

int main(int argc, char **argv) { return scratch_main(argc, argv); }
