import { AUDIT_LIMITS, hashAuditEntry } from '../../access/audit/chain.ts';
import {
  AUDIT_OBJECTS_MAX,
  type AuditAction,
  type AuditChain,
  type AuditEnd,
  type AuditEntry,
  NO_AUDIT,
} from '../../access/audit/entry.ts';
import { isLaterBatchLine } from '../../base/ids.ts';
import type { Moment } from '../../base/time.ts';
import { isPrivileged } from '../../jobs/isolation.ts';
import type { LiveJob } from '../../jobs/job.ts';
import { holderOfAction, type ReservedEntry } from './audit-reserve.ts';
import { clusterHas } from './cluster-level.ts';
import { secretsOf } from './secrets.ts';
import type { TableChanges } from './table-changes.ts';

const NUMBER_DIGITS = 12;

export function auditKey(chain: AuditChain, number: number): string {
  return `${chain} ${String(number).padStart(NUMBER_DIGITS, '0')}`;
}

export type AuditedPrincipal = Pick<AuditAction, 'principal' | 'token' | 'address'>;
type Done = Pick<AuditAction, 'action' | 'kind' | 'project'>;

type Draft = { -readonly [Field in keyof AuditAction]: AuditAction[Field] } & {
  readonly chain: AuditChain;
  readonly objects: string[];
};

/** Collects what one entry of the log adds to the audit log. */
export class AuditTrail {
  readonly #drafts: Draft[] = [];
  /** The latest draft for each combination of principal, action, kind and project. Further objects are added to it. */
  readonly #open = new Map<string, Draft>();
  /** The draft that was used last. It is usually needed again, because the commands of a proposal follow each other. */
  #newest: { readonly by: AuditedPrincipal; readonly draft: Draft } | null = null;

  note(chain: AuditChain, action: AuditAction): void {
    this.#drafts.push({ ...action, chain, objects: action.objects.slice(0, AUDIT_OBJECTS_MAX) });
  }

  /**
   * Notes an action like `note`, but combines the objects of equal actions in one entry. Thousands of jobs may be
   * submitted in a second, and each entry costs as much as a tenth of a job.
   */
  noteOne(by: AuditedPrincipal, done: Done, object: string): void {
    const { action, kind, project } = done;
    const newest = this.#newest?.by === by ? this.#newest.draft : null;
    if (newest?.action === action && newest.project === project && addTo(newest, object)) return;
    const key = [by.principal, by.token, by.address, action, kind, project].join('\0');
    let draft = this.#open.get(key);
    if (draft === undefined || !addTo(draft, object)) {
      draft = { ...by, ...done, chain: 'activity', objects: [object], through: null, count: 1, refused: null };
      this.#drafts.push(draft);
      this.#open.set(key, draft);
    }
    this.#newest = { by, draft };
  }

  /** Records the use of an attempt's secrets, whose values its machine receives when the attempt is assigned. */
  noteSecrets({ id, plan, spec }: LiveJob): void {
    const names = secretsOf(spec).map(({ name }) => name);
    if (names.length === 0) return;
    const { project } = plan;
    const objects = [...new Set(names)];
    const what = { action: 'useSecrets', kind: 'secret', objects, through: null, count: objects.length, project };
    this.note('secrets', { principal: `job:${id}`, token: null, address: null, ...what, refused: null });
  }

  /** Records who becomes root on which machine, for each attempt. */
  notePrivileged({ id, plan: { project }, spec, submittedBy, current }: LiveJob): void {
    if (!isPrivileged(spec)) return;
    const what = { action: 'runPrivileged', kind: 'job', objects: [id, current.runner], through: null, count: 1 };
    this.note('access', { principal: submittedBy, token: null, address: null, ...what, project, refused: null });
  }

  /** Appends the collected entries to their chains, and removes the entries that have passed the limits. */
  write(changes: TableChanges, now: Moment): void {
    const { state } = changes;
    const { cluster } = state;
    if (this.#drafts.length === 0 || cluster === null || !clusterHas(state, 'auditLog')) return;
    const ends = { ...(cluster.audit ?? NO_AUDIT) };
    for (const { chain, ...action } of this.#drafts) {
      const { number: last, hash: previous }: AuditEnd = ends[chain];
      const number = last + 1;
      const content: Omit<AuditEntry, 'hash'> = {
        ...action,
        chain,
        number,
        at: Math.floor(now.at),
        index: now.index,
        previous,
      };
      const hash = hashAuditEntry(content);
      changes.putAudit(auditKey(chain, number), { ...content, hash });
      ends[chain] = { number, hash };
      const surplus = number - AUDIT_LIMITS[chain];
      const oldest = surplus > 0 ? auditKey(chain, surplus) : null;
      if (oldest !== null && !state.auditReserve.has(oldest)) changes.putAudit(oldest, null);
      if (clusterHas(state, 'sharedLimits'))
        reserve(changes, { chain, number, project: holderOfAction(state.tokens, action) });
    }
    state.cluster = { ...cluster, audit: ends };
  }
}

/** Adds the newest entry of a chain to the reserve. Entries that leave it are removed if the limit has passed them. */
function reserve(changes: TableChanges, newest: ReservedEntry): void {
  const { auditReserve } = changes.state;
  const { chain } = newest;
  changes.put(auditReserve, auditKey(chain, newest.number), newest);
  for (const { number } of auditReserve.surplus(chain)) {
    const key = auditKey(chain, number);
    changes.put(auditReserve, key, null);
    if (number <= newest.number - AUDIT_LIMITS[chain]) changes.putAudit(key, null);
  }
}

/** Adds an object to a draft, and returns false if the draft is full. */
function addTo(draft: Draft, object: string): boolean {
  const { objects, through } = draft;
  const [first = ''] = objects;
  const isSameBatch = draft.kind === 'job' && objects.length === 1 && isLaterBatchLine(first, object);
  if (isSameBatch) draft.through = through === null || object > through ? object : through;
  else if (through === null && objects.length < AUDIT_OBJECTS_MAX) objects.push(object);
  else return false;
  draft.count += 1;
  return true;
}
