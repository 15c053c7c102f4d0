import type { Entry, Index, Term } from '../../raft/types.ts';
import type { JobId } from '../../src/base/ids.ts';
import { type AppliedEntry, apply, type ChangeEvent } from '../../src/state/apply.ts';
import { decodeEntry } from '../../src/state/codec.ts';
import { checkInvariants } from '../../src/state/invariants.ts';
import { ClusterState } from '../../src/state/tables/state.ts';
import type { StateRecord } from '../../src/state/tables/tables.ts';
import { STATE_LAYERS } from '../support/state-layers.ts';
import { fingerprint } from './support/fingerprint.ts';
import { StateImage } from './support/state-image.ts';
import { ensure, Violation } from './support/violation.ts';

interface Committed {
  readonly term: Term;
  /** The term of the first member that considered the entry committed. */
  readonly committedIn: Term;
  readonly print: number;
  /** The hash of the state after the entry was applied. */
  readonly hash: number;
}

/** The number of entries between two checks of everything that the state derives. */
const CHECK_ENTRIES = 16;

/** The committed entries in order, and a separate state machine that has applied them. No member may ever differ. */
export class Reference {
  readonly state = new ClusterState(STATE_LAYERS);
  readonly image = new StateImage();
  /** Every job that ever was, with the keys that they were taken under. */
  readonly #jobs = new Map<string, JobId>();
  /** From index 1 on. */
  readonly #committed: Committed[] = [];
  #observer: (events: readonly ChangeEvent[]) => void = () => undefined;

  /** The observer sees the changes of each entry when it is first known to be committed. */
  observe(observer: (events: readonly ChangeEvent[]) => void): void {
    this.#observer = observer;
  }

  get last(): Index {
    return this.#committed.length;
  }

  termAt(index: Index): Term | null {
    if (index === 0) return 0;
    return this.#committed[index - 1]?.term ?? null;
  }

  committedIn(index: Index): Term {
    return this.#committed[index - 1]?.committedIn ?? 0;
  }

  /** The job of an idempotency key, or of a submission without one under `job:` and its id. */
  jobOf(key: string): JobId | null {
    return this.#jobs.get(key) ?? null;
  }

  /** Takes an entry that somebody in this term took for committed. */
  commit(who: string, term: Term, entry: Entry): 'new' | 'known' {
    const known = this.#committed[entry.index - 1];
    if (known !== undefined) {
      const same = known.term === entry.term && known.print === fingerprint(entry);
      ensure(same, 'state machine safety', () => `${who} committed another entry at ${entry.index}`);
      return 'known';
    }
    ensure(entry.index === this.last + 1, 'committed in order', () => `${who} committed ${entry.index} before others`);
    this.#apply(entry);
    this.#committed.push({
      term: entry.term,
      committedIn: term,
      print: fingerprint(entry),
      hash: this.image.hash,
    });
    return 'new';
  }

  /** Whether a state with this hash is the one behind `index`. */
  check(who: string, index: Index, hash: number): void {
    const expected = index === 0 ? 0 : this.#committed[index - 1]?.hash;
    ensure(expected === hash, 'state machine safety', () => `${who} has a different state at ${index}`);
  }

  #apply(entry: Entry): void {
    let changes: readonly StateRecord[] = [];
    try {
      if (entry.kind === 'data') {
        const applied = apply(this.state, decodeEntry(entry.data), entry.index);
        changes = applied.changes;
        this.#note(applied);
        this.#observer(applied.events);
      }
      if (entry.index % CHECK_ENTRIES === 0) checkInvariants(this.state);
    } catch (error) {
      if (error instanceof Violation) throw error;
      throw new Violation('state invariants', `entry ${entry.index}: ${String(error)}`, { cause: error });
    }
    this.image.write(changes, entry.index);
    this.image.flush();
  }

  #note({ changes, events }: AppliedEntry): void {
    for (const event of events) {
      if (event.kind !== 'job' || event.before !== null) continue;
      const key = `job:${event.job.id}`;
      ensure(!this.#jobs.has(key), 'a proposal has one effect', () => `${event.job.id} was submitted again`);
      this.#jobs.set(key, event.job.id);
    }
    for (const { table, key, value } of changes) {
      if (table !== 'idempotency' || value === null || !('job' in value)) continue;
      this.#jobs.set(key.slice(key.indexOf('\0') + 1), value.job);
    }
  }
}
