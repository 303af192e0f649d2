/* When the daemon begins a generation, and which of its peers' reports it takes. */
#include "daemons/vaultd/generation.c" // NOLINT(bugprone-suspicious-include)
#include "daemons/vaultd/lines.c"      // NOLINT(bugprone-suspicious-include)

#include "daemon_world.h"

static void run_generation(void)
{
    start_daemon();
    vd.root->generation.number = 1;
    vd.root->generation.flags = PL_GENERATION_OWN | PL_GENERATION_ACCEPTED;
    SET(vd.root->roster_basis, roster->basis);
}

static bool begins_generation(void) { return is_due(&vd, roster); }
static void was_unaccepted(void) { vd.root->generation.flags = PL_GENERATION_OWN; }

TEST(a_new_basis_or_an_opened_root_begins_a_generation)
{
    answers_of(run_generation, begins_generation);
    NO(roster->m.serial++);
    YES(ALTER(roster->basis));
    NO(ALTER(roster->basis), without_annex());
    YES(vd.root->generation.number = 0);
    YES(vd.root->generation.flags = PL_GENERATION_ACCEPTED);
    YES(was_unaccepted());
    NO(was_unaccepted(), ALTER(config.root));
    NO(was_unaccepted(), config.authority.is_team = false);
    NO(was_unaccepted(), vd.next = row_memory(sizeof(*vd.next)));
}

static struct lines peers;
static struct pl_api_generation_report report;

/* THIRD's generation stands for that of an old copy of PEER's disk. */
static void reports(enum vault_name disk_of)
{
    static uint8_t signature[PL_GENERATION_SIGNATURE_BYTES];
    const struct pl_own_generation *g = begin_generations(disk_of, 1);
    evidence.pleiad.generation = g->claim;
    CHECK_OK(pl_generation_sign(w.c, signature, g, report_label, PL_ARR(peers.nonce)));
    report = (struct pl_api_generation_report){.certificate = PL_LIT("x"),
                                               .signature = PL_ARR(signature)};
}

static void ask_peer(void)
{
    start_daemon();
    peers =
        (struct lines){.vd = &vd, .c = w.c, .roster = roster, .own = begin_generations(SELF, 1)};
    for (size_t i = PEER; i < VAULTS; i++) {
        SET(peers.peer[i].id, ID_OF(i));
        peers.peer[i].lines = row_buffer();
    }
    reports(PEER);
}

static pl_err read_report(void)
{
    bool news;
    output.n = 0;
    CHECK_OK(pl_api_write_generation_report(&output, &report));
    return take_report(&news, &peers, &peers.peer[PEER],
                       &(struct pl_api_in){.body = pl_wr_span(&output), .scratch = &w.secrets});
}

static void forks(void)
{
    CHECK_OK(read_report());
    reports(THIRD);
    peers.peer[PEER].problem = PL_E_GENERATION_FORK;
}

static void votes(enum vault_name voter)
{
    pl_wr_bytes(&peers.peer[voter].lines, PL_ARR(ID_OF(PEER)));
    pl_wr_bytes(&peers.peer[voter].lines, PL_ARR(evidence.pleiad.generation.key));
}

TEST(a_report_needs_fresh_proof_from_that_vaults_accepted_build)
{
    rows_of(ask_peer, read_report);
    ROW(OK, UNCHANGED);
    ROW(TRANSFER_PROFILE, evidence.name[0] ^= 1);
    ROW(VAULT_OTHER, SET(evidence.pleiad.vault_id, ID_OF(THIRD)));
    ROW(GENERATION_STALE, ALTER(roster->basis));
    ROW(GENERATION_ORIGIN, evidence.pleiad.generation.original = false);
    ROW(SIGNATURE, ALTER(peers.nonce));
    ROW(SIGNATURE, report.lines = PL_LIT("x"));
}

TEST(only_most_of_the_other_listed_vaults_overrule_a_line)
{
    rows_of(ask_peer, read_report);
    ROW(OK, forks(), votes(THIRD), votes(FOURTH));
    ROW(GENERATION_FORK, forks(), votes(THIRD), votes(THIRD));
    ROW(GENERATION_FORK, forks(), votes(THIRD), votes(PEER));
    ROW(GENERATION_FORK, forks(), votes(THIRD), votes(UNLISTED));
    ROW(GENERATION_FORK, forks(), votes(THIRD), votes(FOURTH), roster->m.vaults.n++);
    ROW(GENERATION_FORK, forks(), votes(THIRD), votes(FOURTH), reports(FOURTH));
    ROW(GENERATION_FORK, forks(), votes(THIRD), votes(FOURTH), peers.peer[THIRD].lines.p[0] ^= 1);
    ROW(GENERATION_FORK, forks(), votes(THIRD), votes(FOURTH), peers.peer[PEER].problem = PL_E_OK);
}

static void answer_as_peer(void)
{
    ask_peer();
    CHECK_OK(read_report());
    output.n = 0;
    pl_wr_str(&output, "cosignature\n");
    vd.keys = &keys_of[PEER];
    CHECK_OK(countersign(&worker, &output));
    vd.keys = &keys_of[SELF];
}

static bool counts(void)
{
    struct pl_span answer = pl_wr_span(&output);
    return countersigned(&vd, w.c, &config.witness[PEER].log, &answer);
}

TEST(a_cosignature_counts_only_from_a_verified_generation)
{
    answers_of(answer_as_peer, counts);
    YES(UNCHANGED);
    NO(output.p[0] ^= 1);
    NO(output.n = strlen("cosignature\n"));
    NO(begin_generations(SELF, 2));
}
