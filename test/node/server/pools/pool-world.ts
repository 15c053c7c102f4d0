import { createHash } from 'node:crypto';
import { pino } from 'pino';
import { onTestFinished, vi } from 'vitest';
import { chooseManagers } from '../../../../node/server/leader/manager-choice.ts';
import { EngineLink } from '../../../../node/server/pools/engine-link.ts';
import { MANAGER_TIMES } from '../../../../node/server/pools/limits.ts';
import { machineRequest } from '../../../../node/server/pools/machine-request.ts';
import { PoolManagers } from '../../../../node/server/pools/pool-managers.ts';
import { workerIdOf } from '../../../../src/access/worker-credential.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { NodeId, TokenId } from '../../../../src/base/ids.ts';
import { takesJobs } from '../../../../src/matching/feasibility.ts';
import type { PoolMachine } from '../../../../src/pools/machine.ts';
import type { Pool } from '../../../../src/pools/pool.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import type { ClusterState } from '../../../../src/state/tables/state.ts';
import { assign, createToken, ended, ending, I1, START, submit, TestReplica } from '../../../src/builders.ts';
import { announceEngines, setPool } from '../../../src/machine-builders.ts';
import { testMember } from '../../../support/test-member.ts';
import { FakeEngine, type Instance } from './fake-engine.ts';

export const A = 'a' as NodeId;
export const B = 'b' as NodeId;
const STEP_MS = 500;

/** Replaces the global clocks and timers. @returns what advances them */
function fakeTime(): (ms: number) => Promise<unknown> {
  vi.useFakeTimers({ now: START });
  onTestFinished(() => void vi.useRealTimers());
  return (ms) => vi.advanceTimersByTimeAsync(ms);
}

/** The real state machine with two members and their managers, fake engines, and workers that run one job each. */
export class PoolWorld {
  readonly replica = TestReplica.founded();
  readonly engines = new Map<string, FakeEngine>();
  /** The machines that were stopped while they had a job. */
  readonly stoppedBusy: string[] = [];
  readonly secrets = new Map<string, string>();
  /** The logger of the members that start from now on. */
  logger = pino({ level: 'silent' });
  bootMs = 2000;
  /** Labels that workers have instead of the declared ones. */
  labels: Record<string, string> = {};
  proposalFault: () => 'lost' | 'dropped' | null = () => null;
  readonly #members = new Map<NodeId, PoolManagers>();
  /** The old state of each member that is cut off from the others. It still reaches the engines. */
  readonly #cut = new Map<NodeId, ClusterState>();
  readonly #jobs = new Map<number, { readonly ms: number; endsAt: number }>();
  readonly #advance: (ms: number) => Promise<unknown>;
  #names = 0;

  constructor(advance = fakeTime()) {
    this.#advance = advance;
    this.system({ kind: 'raiseLevel', level: 3 }, announceEngines(A), announceEngines(B));
    for (const member of [A, B]) this.restart(member);
  }

  get state(): ClusterState {
    return this.replica.state;
  }

  get machines(): PoolMachine[] {
    return [...this.state.machines.values()];
  }

  get waiting(): number {
    return this.#jobs.size;
  }

  pool(name = 'ci'): Pool {
    return this.state.pools.get(name)!;
  }

  engine(pool = 'ci'): FakeEngine {
    const engine = this.engines.get(pool) ?? new FakeEngine();
    engine.onStop = ({ name, worker }) => {
      if (worker === undefined) return;
      if ((this.state.allocations.get(worker)?.jobs.size ?? 0) > 0) this.stoppedBusy.push(name);
      this.leave(worker);
    };
    this.engines.set(pool, engine);
    return engine;
  }

  setPool(some: object = {}, name = 'ci'): FakeEngine {
    this.admin(setPool({ idleTime: '10s', startTimeout: '2m', ...some }, name));
    this.#chooseManagers();
    return this.engine(name);
  }

  /** Submits a job that needs a whole machine. */
  submit(ms = 1000, spec: object = {}): number {
    const n = this.replica.index;
    this.admin(submit(n, { spec: { resources: { cpu: 4 }, ...spec } }));
    this.#jobs.set(n, { ms, endsAt: Infinity });
    return n;
  }

  admin(command: Command): void {
    const [result] = this.#apply('local', [command]);
    if (result?.ok !== true) throw new Error(JSON.stringify(result));
  }

  system(...commands: Command[]) {
    return this.#apply('system', commands);
  }

  leave(runner: NodeId): void {
    this.system({ kind: 'leaveRunner', runner, incarnation: I1 });
  }

  lose(runner: NodeId): void {
    this.system({ kind: 'loseRunner', runner, incarnation: I1 });
  }

  register(runner: NodeId, pool = this.pool()): void {
    const { total, labels } = pool.settings.machine;
    const { jobsPerMachine: maxJobs } = pool.settings;
    const offer = { total, labels: { ...labels, ...this.labels }, ...(maxJobs && { maxJobs }) };
    this.system({ kind: 'registerWorker', runner, incarnation: I1, ...offer });
  }

  joinWithSharedToken(instance: Instance, address: string): void {
    this.admin({ ...createToken('shared', []), workers: { pool: 'ci' } } as Command);
    const hash = hashOf(instance.id).toString('hex');
    this.system({ kind: 'admitWorker', token: 'shared' as TokenId, hash, name: 'worker', addresses: [address] });
    instance.worker = workerIdOf(hash);
    this.register(instance.worker);
  }

  failStart(n: number): void {
    const end = ending({ outcome: 'lost', exitCode: null, reason: 'no space left', causedBy: 'machine' });
    this.system(ended(n, this.replica.job(n).past.length + 1, end));
  }

  cut(member: NodeId): void {
    const copy = new TestReplica();
    for (const [key, record] of this.replica.disk) copy.disk.set(key, record);
    copy.reload();
    this.#cut.set(member, copy.state);
    this.#chooseManagers();
  }

  heal(member: NodeId): void {
    this.#cut.delete(member);
    this.#members.get(member)?.wake();
  }

  restart(self: NodeId): void {
    void this.#members.get(self)?.stop();
    const state = (): ClusterState => this.#cut.get(self) ?? this.state;
    const travel = async (): Promise<void> => {
      await new Promise((resolve) => setTimeout(resolve, 2));
      // A message of a member that is cut off is delivered late, which is the worst case.
      while (this.#cut.has(self)) await new Promise((resolve) => setTimeout(resolve, STEP_MS));
    };
    const propose = async (_: unknown, commands: readonly Command[]) => {
      await travel();
      const fault = this.proposalFault();
      const results = fault === 'dropped' ? [] : this.system(...commands);
      if (fault !== null) throw new Fault('noLeader', 'the outcome is unknown');
      return results;
    };
    const member = testMember({
      self,
      replica: {
        get state() {
          return state();
        },
        propose,
        barrier: travel,
      },
      logger: this.logger,
    });
    const managers = new PoolManagers(member, {
      now: Date.now,
      randomBytes: (length) => hashOf(String(++this.#names)).subarray(0, length),
      openLink: (pool) => this.#link(self, pool),
      requestOf: ({ settings }, name) =>
        machineRequest(settings, { name, token: `qm_${name}_${'0'.repeat(64)}`, urls: ['http://a'] }),
    });
    this.#members.set(self, managers);
    managers.wake();
  }

  async run(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= STEP_MS) {
      await this.#advance(Math.min(left, STEP_MS));
      this.#chooseManagers();
      for (const [pool, { instances }] of this.engines)
        for (const instance of instances) this.runMachine(pool, instance);
      this.runJobs();
    }
  }

  async until(isDone: () => boolean, withinMs = 30_000): Promise<void> {
    const deadline = Date.now() + withinMs;
    while (!isDone()) {
      if (Date.now() > deadline)
        throw new Error(`not done in time: ${JSON.stringify([this.machines, this.pool()?.problem])}`);
      await this.run(STEP_MS);
    }
  }

  #link(self: NodeId, { name: pool, settings }: Pool): EngineLink {
    return new EngineLink(
      {
        engines: { local: { kind: 'local', settings: {} } },
        openDriver: async (_, { secret }) =>
          this.engine(pool).driverOf(self, () => Promise.all([...this.secrets.keys()].map(secret))),
        secret: (name) => ({ kind: 'ready', value: this.secrets.get(name) ?? '' }),
        logger: this.logger,
        folder: '/pools',
      },
      { clusterId: 'cluster', pool, settings, callMs: MANAGER_TIMES.callMs },
    );
  }

  #apply(by: 'system' | 'local', commands: Command[]) {
    this.replica.at = Date.now();
    const results = this.replica[by](...commands);
    for (const [member, managers] of this.#members)
      if (!this.#cut.has(member)) managers.changed(this.replica.last.events);
    return results;
  }

  #chooseManagers(): void {
    const commands = chooseManagers(this.state, (member) => (this.#cut.has(member) ? Infinity : 0));
    if (commands.length > 0) this.system(...commands);
  }

  protected runMachine(pool: string, instance: Instance): void {
    const { id, name, state, worker, startedAt } = instance;
    if (worker !== undefined && !this.state.workerCredentials.has(worker)) instance.state = 'ended';
    if (state !== 'pending' || Date.now() - startedAt < this.bootMs) return;
    const hash = hashOf(pool + id).toString('hex');
    const machine = this.engine(pool).traits.isAnonymous ? this.machines.find((one) => one.id === id)?.name : name;
    if (machine === undefined) return;
    const [admitted] = this.system({ kind: 'admitMachine', machine, hash, name });
    instance.state = admitted?.ok === true ? 'running' : 'ended';
    if (instance.state === 'ended') return;
    instance.worker = workerIdOf(hash);
    this.register(instance.worker, this.pool(pool));
  }

  protected runJobs(): void {
    for (const [n, run] of this.#jobs) {
      const job = this.replica.job(n);
      const attempt = job.past.length + 1;
      if (job.state === 'queued') {
        const free = this.state.allocationList.find(({ record, jobs }) => takesJobs(record) && jobs.size === 0);
        if (free !== undefined) this.system(assign(n, attempt, free.record.id));
        run.endsAt = Date.now() + run.ms;
      } else if (job.state === 'assigned') {
        if (Date.now() >= run.endsAt) this.system(ended(n, attempt));
      } else if ('finalAt' in job) this.#jobs.delete(n);
      else this.system({ kind: 'clock' });
    }
  }
}

function hashOf(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}
