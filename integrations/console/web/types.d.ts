// The JSON that the console's server sends. libpleiad-sdk(3) and pleiad-drill(1) define most of it.

type Child = Node | string | number | false | null | undefined | Child[];
type Tone = 'good' | 'warn' | 'bad' | 'info' | 'plain';

/** One visit to a page. It ends when the user goes elsewhere. */
interface View {
  root: HTMLElement;
  session: Session | null;
  active: () => boolean;
  reload: () => void;
}
interface Session { role: 'data-owner' | 'approver' | 'administrator'; name: string; owner: boolean; team: boolean; data_owners: boolean }

interface Profile { measurements?: Record<string, string[]>; [member: string]: unknown }
interface Proposal { app?: string; name: string; profile: Profile; claims?: string[]; note?: string }
interface Difference { pointer: string; was: unknown; is: unknown; takes_away: boolean }
interface Plan {
  op?: string;
  document?: Proposal & { summary?: string; items?: string[] };
  current?: Record<string, Profile>;
  changes?: { vaults: string[]; differences: Difference[] }[];
}
interface Change { action: string; profile?: string; passkey?: string; group?: string }

interface Summary extends Plan {
  op: string; name: string; code: string; display: string; challenge: string; signs?: string;
  requester: string; requester_name: string | null; needed: number; missing: number;
  requester_member?: string; approvers?: string; reason?: string; file_name?: string;
  approvals: { form: string; error: string; principal?: string; sub?: string; authenticator: string }[];
  passkeys: { principal: string; credential_id: string; rp_id: string; origins: string[] }[];
  vaults: { vault_id: string }[];
}
interface InboxRecord {
  id: string; state: string; from: string; received: number; expires: number; summary: Summary;
  text?: string; note?: string; own?: boolean; shared?: boolean; key_known?: boolean | string | null;
  check?: { state: string; reason?: string; requester_name?: string | null; current?: Record<string, Profile> };
}
interface WaitingItem extends Challenge, Pick<Summary, 'op' | 'name' | 'missing' | 'approvals'> {}
/** A request in the team's records; see waiting.c. A forgery has no code. */
interface WaitingCard {
  id: string; code: string; requester: string; date: number; op: string; keys: number; parts: string[];
  state: 'waiting' | 'done' | 'refused' | 'declined' | 'withdrawn' | 'closed'; note: string;
  signable: boolean; approvers?: string; text?: string; missing?: number; items?: WaitingItem[];
}
interface Inbox { requests: InboxRecord[]; team?: { cards: WaitingCard[]; error?: string } }

interface Member { name: string; role: string; spki_sha256?: string }
interface Roster {
  name: string; serial: number; quorum: number; replicas: number; date: string; members: Member[]; vault_profiles: Profile[];
  groups: { name: string; members: string[] }[]; policies: { name: string }[]; vaults: { vault_id: string; endpoint: string }[];
  passkeys: { member: string; credential_id: string; rp_id: string }[];
  custodians?: { name: string; fingerprint: string; signature?: string }[]; custodian_quorum?: number;
}
/** Without a member, everything is suspended. */
interface Suspension { member: string | null; by: string | null; date: number }
/** `administrator`: the console acts with the key of one. */
interface Suspensions { suspensions: Suspension[]; administrator: boolean; error?: string }
interface Team { id: string; roster_sha256: string; confirmed: boolean; roster: Roster; own?: Member }

interface Staged { id: string; by?: string; expires: string; staged_earliest: string; document: Proposal }
interface Policy {
  profiles?: Record<string, Profile>;
  vault_profiles?: Record<string, Profile>;
  principals: Record<string, Record<string, { kind: string; profiles?: string[]; credential_id?: string; roles?: string[] }>>;
  mutability?: Record<string, { approvals?: { of: string[]; at_least: number } }>;
  lifecycle?: Record<string, unknown>;
}
/** The names in routes, and what people call each. */
interface KeyList { keys: string[]; labels: Record<string, string>; error?: string }
interface KeyDetail {
  name: string; label: string; public_key?: { pem: string; ssh?: string };
  vaults: { error: string; policy?: Policy; staged?: Staged[] }[];
}

/** A build of an application's list; see private/builds.h. `request` is its promotion in the inbox. */
interface Build {
  application: string; name: string; sha256: string; state: 'staged' | 'listed' | 'retired'; profile?: Profile;
  by?: string; date?: string; note?: string; claims?: string[]; was_retired?: boolean; request?: string;
}
/** `administrator`: the console acts with the key of one. */
interface Builds { builds: Build[]; administrator?: boolean; error?: string }
interface RetirementDraft { member: string; statement: string; challenge: string; credential_id: string; rp_id: string; origins: string[] }

type Verdict = 'ok' | 'suspended' | 'degraded' | 'unavailable' | 'lost' | 'unknown';
interface Holder { vault_id: string; endpoint: string; ready: boolean; state: string; error: string; detail: string }
interface KeyHealth {
  name: string; type: string; custody: string; status: string; warning: string;
  class: string; verdict: Verdict; named: boolean; label?: string; not_backed_up: boolean;
  needed: number; threshold: number; ready: number; margin: number; at_risk: boolean; repairable: boolean; vaults: Holder[];
  whole: boolean; vendors: string;
}
interface Vault {
  vault_id: string; endpoint: string; error: string; reason?: string; trusted?: boolean;
  evidence?: { tee: string; tcb?: string; collateral_next_update?: string };
  status?: { state: string; sim: boolean; witnesses?: number; witnesses_needed?: number; witnesses_lying?: number };
}
interface Advice { status: string; text: string; command: string; as: string }
/** The object of pleiad-status(1). */
interface Inventory {
  team: string; status: string; serving: number; may_fail: number; vaults: { complete: boolean }[]; advice: Advice[];
  keys: Record<Verdict, number>; secrets: Record<Verdict, number>; disks: Record<Verdict, number>; unaccounted: number;
  backup_time: number; backup_unknown: boolean; sealed: number; not_backed_up: number;
  administrators: number; quorum: number; custodians: number;
}
interface Snapshot {
  taken?: number; refreshing: boolean; error?: string; matches: number; page_size: number; summary?: Inventory;
  vaults: Vault[]; keys: KeyHealth[]; counts: { ok: number; at_risk: number; degraded: number; unavailable: number; unknown: number };
  expiries: { vault_list: number; collateral: number; collateral_warning: number; entries: Record<string, number> | false | null };
}

interface AuditEvent {
  time: number; who: string; what: string; vaults: string;
  proved: boolean; doubtful: boolean; refused: boolean; approved: boolean; only_reads: boolean; of_team: boolean;
}
interface AuditProblem { key?: string; vault_id: string; problem: string; text: string; failed: boolean }
interface AuditLog { events: AuditEvent[]; problems: AuditProblem[]; omitted: number }

interface Unfinished { id: string; key: string; label: string; action: string; state: string; asked: string; note: string; command: string | null }
interface Trouble { down: string[]; unfinished: Unfinished[] }

interface Passkey { registered: number; by?: string; invited_by?: string; principal: { credential_id: string; origins: string[] } }

interface Challenge { challenge: string; passkeys: { credential_id: string; rp_id: string; origins: string[] }[] }

/** A template, and a draft or grant, as libpleiad-sdk(3) describes them under grant.show. */
interface Terms {
  app: string; sealed: boolean; template_sha256: string; readers: string[]; changes?: string;
  decision: string; who_else: string; simulated: boolean; replicas: number;
  profiles: Record<string, Profile>; vault_profiles: Record<string, Profile>;
}
interface Grant extends Terms { state: string; create_until: string; challenge: string; owner: Challenge['passkeys'][0] }
interface Question { terms: Terms; only?: string; declined: boolean }
interface OwnedKey {
  grant: Grant | null; offer: Terms | null; questions: Question[]; description: string | null; declined: boolean;
  created: boolean; copies: number; error: string;
}
