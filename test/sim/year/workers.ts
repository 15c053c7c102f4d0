import { hash } from 'node:crypto';
import { SYSTEM } from '../../../src/access/auth.ts';
import { workerIdOf } from '../../../src/access/worker-credential.ts';
import { assert } from '../../../src/base/errors.ts';
import type { NodeId, TokenId } from '../../../src/base/ids.ts';
import { amounts, I1, LOCAL } from '../../src/builders.ts';
import type { Member } from './member.ts';

const TOKEN = 'workers' as TokenId;
/** Scheduling is not the subject, so one worker has room for all jobs. */
const ROOM = amounts({ cpuMilli: 4_096_000, memoryBytes: 2 ** 45 });

/** The newest worker gets all jobs. Earlier ones leave when their jobs have ended. */
export class Workers {
  readonly #member: Member;
  #present: readonly NodeId[] = [];
  #admitted = 0;

  constructor(member: Member) {
    this.#member = member;
  }

  get newest(): NodeId {
    const id = this.#present.at(-1);
    assert(id !== undefined, 'the workers were started');
    return id;
  }

  async start(): Promise<void> {
    const token = { id: TOKEN, name: TOKEN, hash: TOKEN, scopes: [], expiresAt: null, workers: { pool: 'all' } };
    await this.#member.run(LOCAL, [{ kind: 'createToken', ...token }]);
    await this.replace();
  }

  async replace(): Promise<void> {
    const name = `worker-${(this.#admitted += 1)}`;
    const credential = hash('sha256', name);
    const runner = workerIdOf(credential);
    await this.#member.run(SYSTEM, [
      { kind: 'admitWorker', token: TOKEN, hash: credential, name },
      { kind: 'registerWorker', runner, incarnation: I1, total: ROOM, labels: {} },
    ]);
    const { allocations } = this.#member.replica.state;
    const { busy = [], idle = [] } = Object.groupBy(this.#present, (id) =>
      allocations.get(id)?.jobs.size === 0 ? 'idle' : 'busy',
    );
    this.#present = [...busy, runner];
    for (const id of idle) await this.#member.run(SYSTEM, [{ kind: 'leaveRunner', runner: id, incarnation: I1 }]);
  }
}
