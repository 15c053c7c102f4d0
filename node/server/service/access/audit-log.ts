import { setImmediate as nextTurn } from 'node:timers/promises';
import { AUDIT_LIMITS } from '../../../../src/access/audit/chain.ts';
import {
  AUDIT_CHAINS,
  AUDIT_OBJECTS_MAX,
  type AuditChain,
  type AuditEnds,
  type AuditEntry,
  type AuditPosition,
  compareEntries,
  formatAuditPosition,
  NO_AUDIT,
  ofEachChain,
} from '../../../../src/access/audit/entry.ts';
import { type AuditEntryFilter, matchesAudit } from '../../../../src/access/audit/filter.ts';
import type { Consistency } from '../../../../src/api/fields/fields.ts';
import { toAuditView, type AuditEntryView, type AuditPageView } from '../../../../src/api/views/audit-view.ts';
import { ConditionVariable } from '../../../../src/async/wait.ts';
import { withTimeout } from '../../../../src/async/with-timeout.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import {
  type Check,
  type ChecksOf,
  isCount,
  isString,
  isTime,
  listOf,
  oneOf,
  orNull,
  shape,
} from '../../../../src/base/checks.ts';
import { auditKey } from '../../../../src/state/member.ts';
import type { Replica } from '../../replica/replica.ts';

export interface AuditLogQuery {
  readonly filter: AuditEntryFilter;
  readonly limit: number;
  /** The numbers of the last entries that the caller has received; null for the first page. */
  readonly cursor: AuditPosition | null;
}

export interface AuditItem {
  /** The entry, or null to say that nothing else matches up to `id`. */
  readonly entry: AuditEntryView | null;
  readonly id: string;
}

export interface AuditLogTimes {
  /** Callers of `follow` are woken at most once in this time. */
  readonly gatherMs: number;
  /** The time without entries after which `follow` yields a keep-alive item. */
  readonly aliveMs: number;
}

const TIMES: AuditLogTimes = { gatherMs: 100, aliveMs: 15_000 };
/** The number of entries in the first read of the database. It doubles with each read, up to `LAST_STEP`. */
const FIRST_STEP = 32;
const LAST_STEP = 512;

type Order = 'newestFirst' | 'oldestFirst';

/** A range of entry numbers that excludes `after`. */
interface NumberRange {
  readonly after: number;
  readonly through: number;
}

const isEntry = shape({
  principal: isString,
  token: orNull(isString) as Check<AuditEntry['token']>,
  address: orNull(isString),
  action: isString,
  kind: isString,
  objects: listOf(AUDIT_OBJECTS_MAX, isString),
  through: orNull(isString),
  count: isCount,
  project: orNull(isString),
  refused: orNull(isString),
  chain: oneOf(...AUDIT_CHAINS),
  number: isCount,
  at: isTime,
  index: isCount,
  previous: isString,
  hash: isString,
} satisfies ChecksOf<AuditEntry>);

/** Reads the audit log from the database of this node. */
export class AuditLog {
  readonly #replica: Pick<Replica, 'state' | 'barrier' | 'applier'>;
  readonly #times: AuditLogTimes;
  readonly #changed = new ConditionVariable();
  #known: AuditEnds | undefined;
  #waking: NodeJS.Timeout | null = null;

  constructor(replica: Pick<Replica, 'state' | 'barrier' | 'applier'>, times = TIMES) {
    this.#replica = replica;
    this.#times = times;
  }

  /** Examines a bounded number of entries and returns the cursor for the next ones. */
  async list({ filter, limit, cursor }: AuditLogQuery, consistency: Consistency): Promise<AuditPageView> {
    if (consistency === 'linearizable') await this.#replica.barrier();
    const ends = this.#ends;
    const position = ofEachChain((chain) => Math.min(cursor?.[chain] ?? Infinity, ends[chain].number + 1));
    const items: AuditEntryView[] = [];
    const older = merge('newestFirst', (chain) => this.#before(chain, position[chain], filter));
    let scanned = 0;
    for await (const entry of older) {
      position[entry.chain] = entry.number;
      scanned += 1;
      if (matchesAudit(entry, filter)) items.push(toAuditView(entry));
      if (items.length >= limit || scanned >= LIMITS.listScanMax) {
        return { items, nextCursor: formatAuditPosition(position), ends };
      }
      if (filter.since !== undefined && entry.at < filter.since) break;
    }
    return { items, nextCursor: null, ends };
  }

  /**
   * Yields new entries as this node applies them, in batches, until the signal aborts.
   * @param after the position to continue from, or null to start with the next entry
   * @throws Rejection `gone` if the cluster has not reached that position
   */
  async *follow(
    after: AuditPosition | null,
    filter: AuditEntryFilter,
    signal: AbortSignal,
  ): AsyncGenerator<readonly AuditItem[], void> {
    if (after !== null) await this.#expectReached(after);
    const now = this.#ends;
    const position = { ...(after ?? ofEachChain((chain) => now[chain].number)) };
    yield [{ entry: null, id: formatAuditPosition(position) }];
    let aliveDueAt = performance.now() + this.#times.aliveMs;
    while (!signal.aborted) {
      const changed = this.#changed.next();
      const ends = this.#ends;
      let items: AuditItem[] = [];
      for await (const entry of this.#between(position, ends)) {
        position[entry.chain] = entry.number;
        if (matchesAudit(entry, filter)) items.push({ entry: toAuditView(entry), id: formatAuditPosition(position) });
        if (items.length < FIRST_STEP) continue;
        yield items;
        items = [];
        signal.throwIfAborted();
      }
      // Entries that the filter omits must not postpone the keep-alive, or the client would consider the connection
      // dead.
      const isAliveDue = items.length === 0 && performance.now() >= aliveDueAt;
      if (isAliveDue) items.push({ entry: null, id: formatAuditPosition(position) });
      if (items.length > 0) {
        yield items;
        aliveDueAt = performance.now() + this.#times.aliveMs;
      }
      if (ends !== this.#ends) await nextTurn();
      else await withTimeout(changed, Math.max(0, aliveDueAt - performance.now()), signal);
    }
  }

  async #expectReached(position: AuditPosition): Promise<void> {
    const isAhead = () =>
      Object.values(ofEachChain((chain) => position[chain] > this.#ends[chain].number)).includes(true);
    if (isAhead()) await this.#replica.barrier();
    if (isAhead()) throw new Rejection('gone', 'this position is from another cluster, or from before a restore');
  }

  restored(): void {
    this.changed();
  }

  changed(): void {
    const { audit } = this.#replica.state.cluster ?? {};
    if (audit === this.#known) return;
    this.#known = audit;
    this.#waking ??= setTimeout(() => {
      this.#waking = null;
      this.#changed.notify();
    }, this.#times.gatherMs);
  }

  stop(): void {
    if (this.#waking !== null) clearTimeout(this.#waking);
  }

  get #ends(): AuditEnds {
    return this.#replica.state.cluster?.audit ?? NO_AUDIT;
  }

  /**
   * Yields the entries before `number`, newest first. Only searches include the older entries in `auditReserve`,
   * because their numbers have gaps, which a client that verifies the chains would report.
   */
  async *#before(chain: AuditChain, number: number, filter: AuditEntryFilter): AsyncGenerator<AuditEntry, void> {
    const after = this.#ends[chain].number - AUDIT_LIMITS[chain];
    yield* this.#read(chain, { after, through: number - 1 }, 'newestFirst');
    if (after <= 0 || !isSearch(filter)) return;
    const reserved = this.#replica.state.auditReserve.in(chain).map((entry) => entry.number);
    const numbers = reserved.filter((one) => one <= after && one < number).toReversed();
    for (let at = 0; at < numbers.length; at += LAST_STEP)
      yield* this.#entries(chain, numbers.slice(at, at + LAST_STEP));
  }

  #between(position: AuditPosition, ends: AuditEnds): AsyncGenerator<AuditEntry, void> {
    const known = { ...position };
    return merge('oldestFirst', (chain) => {
      const through = ends[chain].number;
      return this.#read(
        chain,
        { after: Math.max(known[chain], through - AUDIT_LIMITS[chain]), through },
        'oldestFirst',
      );
    });
  }

  async *#read(chain: AuditChain, { after, through }: NumberRange, order: Order): AsyncGenerator<AuditEntry, void> {
    const first = Math.max(after, 0) + 1;
    const count = through - first + 1;
    const numberAt = (at: number): number => (order === 'oldestFirst' ? first + at : through - at);
    for (let done = 0, step = FIRST_STEP; done < count; done += step, step = Math.min(step * 2, LAST_STEP)) {
      const begin = done;
      const numbers = Array.from({ length: Math.min(step, count - done) }, (_, i) => numberAt(begin + i));
      yield* this.#entries(chain, numbers);
    }
  }

  async *#entries(chain: AuditChain, numbers: readonly number[]): AsyncGenerator<AuditEntry, void> {
    const keys = numbers.map((number) => auditKey(chain, number));
    const records = await this.#replica.applier.read((store) => store.auditEntries(keys));
    for (const [i, number] of numbers.entries()) {
      const record = records[i] ?? null;
      if (record !== null) yield toEntry(record, { chain, number });
    }
  }
}

function isSearch({ principal, action, kind, object, project, outcome }: AuditEntryFilter): boolean {
  return [principal, action, kind, object, project, outcome].some((given) => given !== undefined);
}

/** Yields the entries of all chains in the order in which they were written, or in reverse. */
async function* merge(
  order: Order,
  read: (chain: AuditChain) => AsyncGenerator<AuditEntry, void>,
): AsyncGenerator<AuditEntry, void> {
  const sign = order === 'oldestFirst' ? 1 : -1;
  const chains = AUDIT_CHAINS.map(read);
  const heads = await Promise.all(chains.map((entries) => entries.next()));
  for (;;) {
    let first: { readonly at: number; readonly entry: AuditEntry } | null = null;
    for (const [at, { value: entry }] of heads.entries()) {
      if (entry !== undefined && (first === null || sign * compareEntries(entry, first.entry) < 0))
        first = { at, entry };
    }
    if (first === null) return;
    yield first.entry;
    heads[first.at] = (await chains[first.at]?.next()) ?? { done: true, value: undefined };
  }
}

/**
 * Returns the entry of a stored record. A record may have been altered in the database so that it cannot be shown, or
 * so that it names another chain or number. Such an entry gets an empty hash, so that `verify` reports it.
 */
function toEntry(record: unknown, place: Pick<AuditEntry, 'chain' | 'number'>): AuditEntry {
  if (isEntry(record) && record.chain === place.chain && record.number === place.number) return record;
  const what = { action: 'unreadable', kind: '', objects: [], through: null, count: 0, project: null, refused: null };
  const by = { principal: '', token: null, address: null };
  const entry = isEntry(record) ? record : { ...by, ...what, at: 0, index: 0, previous: '' };
  return { ...entry, ...place, hash: '' };
}
