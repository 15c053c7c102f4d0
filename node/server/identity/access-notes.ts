import type { Logger } from 'pino';
import { type Principal, SYSTEM } from '../../../src/access/auth.ts';
import { withTimeout } from '../../../src/async/with-timeout.ts';
import type { RejectionCode } from '../../../src/base/errors.ts';
import { type AuditedAccess, ACCESSES_MAX } from '../../../src/state/member.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import type { Member } from '../member/member.ts';
import type { Replica } from '../replica/replica.ts';
import { throwIfRefused } from '../replica/state-access.ts';

/** A request that was answered with 401 or 403, for the audit log. */
export interface RefusedRequest {
  /** The caller, or null if the request had no valid token. */
  readonly principal: Principal | null;
  readonly address: string | null;
  readonly action: string;
  /** The kind of the object. */
  readonly kind: string;
  /** The object, as the request names it. */
  readonly object: string | null;
  /**
   * The project, which is set only if the caller has rights in it, because the entry uses that project's share of the
   * log.
   */
  readonly project?: string;
  readonly code: RejectionCode;
}

/** An action of a client that changes no state. */
export type NotedAction = Pick<AuditedAccess, 'action' | 'kind' | 'objects' | 'project'>;

export interface AccessNotesOptions {
  /** How long refusals are collected before they are proposed. */
  readonly gatherMs: number;
  /** The number of entries in one proposal. The others wait and continue to be counted. */
  readonly entries: number;
  /** The number of different refusals that may wait. Further ones are counted together. */
  readonly waiting: number;
}

/** With these options, a node that is flooded with requests adds at most some 40,000 entries a day. */
const OPTIONS: AccessNotesOptions = { gatherMs: 10_000, entries: 5, waiting: 1000 };
/** How long the end of the node may be delayed. */
const STOP_MS = 500;
/** The number of objects that an entry lists for a repeated refusal. */
const OBJECTS = 10;
const MISSING = 'refused requests are missing from the audit log';
const TEXT_LENGTH = 256;

type Waiting = Omit<AuditedAccess, 'objects' | 'count'> & { readonly objects: Set<string>; count: number };

/** Writes the audit entries that do not result from commands: access that changes no state, and refused requests. */
export class AccessNotes {
  readonly #replica: Pick<Replica, 'state' | 'propose'>;
  readonly #logger: Pick<Logger, 'warn'>;
  readonly #options: AccessNotesOptions;
  readonly #waiting = new Map<string, Waiting>();
  #timer: NodeJS.Timeout | null = null;
  #stopped = false;

  constructor({ replica, logger }: Member, options = OPTIONS) {
    this.#replica = replica;
    this.#logger = logger;
    this.#options = options;
  }

  /**
   * Records an action. Resolves once a quorum has the entry, so that nothing is done without one.
   * @throws as `Proposer.propose`
   */
  async record({ id, token, address }: Principal, noted: NotedAction): Promise<void> {
    await this.#propose([{ ...noted, principal: id, token, address: address ?? null, count: 1, refused: null }]);
  }

  /**
   * Records a refusal. Equal refusals are counted in one entry, so that nobody can fill the log with refused requests.
   */
  refused({ principal, address, action, kind, object, project, code }: RefusedRequest): void {
    if (this.#stopped || !clusterHas(this.#replica.state, 'auditLog')) return;
    const { id = 'nobody', token = null } = principal ?? {};
    const isKnown =
      this.#waiting.size < this.#options.waiting ||
      this.#waiting.has(noteKey(id, address, action, project ?? null, code));
    const who = isKnown ? { principal: id, token, address } : { principal: 'several', token: null, address: null };
    const what = isKnown ? { action, kind, project: project ?? null } : { action: 'several', kind: '', project: null };
    const key = noteKey(who.principal, who.address, what.action, what.project, code);
    const waiting: Waiting = this.#waiting.get(key) ?? {
      ...who,
      ...what,
      refused: code,
      objects: new Set(),
      count: 0,
    };
    this.#waiting.set(key, waiting);
    waiting.count += 1;
    if (object !== null && waiting.objects.size < OBJECTS)
      waiting.objects.add(object.slice(0, TEXT_LENGTH).toWellFormed());
    this.#timer ??= setTimeout(() => void this.flush(), this.#options.gatherMs);
  }

  /** Proposes the refusals that have waited longest. Never rejects. */
  async flush(): Promise<void> {
    if (this.#timer !== null) clearTimeout(this.#timer);
    // A node that stops has no later flush, so it proposes as many entries as a command can have.
    const first = [...this.#waiting].slice(0, this.#stopped ? ACCESSES_MAX : this.#options.entries);
    for (const [key] of first) this.#waiting.delete(key);
    this.#timer =
      this.#waiting.size === 0 || this.#stopped ? null : setTimeout(() => void this.flush(), this.#options.gatherMs);
    if (first.length === 0) return;
    try {
      await this.#propose(first.map(([, waiting]) => ({ ...waiting, objects: [...waiting.objects] })));
    } catch (error) {
      const refusals = first.reduce((sum, [, { count }]) => sum + count, 0);
      this.#logger.warn({ err: error, refusals }, MISSING);
    }
  }

  /** Writes what has waited, if the cluster accepts it soon. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await withTimeout(this.flush(), STOP_MS);
    const left = this.#waiting.values().reduce((sum, { count }) => sum + count, 0);
    if (left > 0) this.#logger.warn({ refusals: left }, MISSING);
  }

  async #propose(accesses: readonly AuditedAccess[]): Promise<void> {
    if (!clusterHas(this.#replica.state, 'auditLog')) return;
    throwIfRefused(await this.#replica.propose(SYSTEM, [{ kind: 'noteAccess', accesses }]));
  }
}

function noteKey(...parts: readonly (string | null)[]): string {
  return JSON.stringify(parts);
}
