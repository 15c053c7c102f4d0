import { decideScaling } from '../../../src/pools/decide.ts';
import type { Pool } from '../../../src/pools/pool.ts';
import { buildPoolInput, PoolHistory } from '../../../src/scheduling/index.ts';
import type { ChangeEvent } from '../../../src/state/index.ts';
import type { Member } from '../member/member.ts';
import { MANAGER_LIMITS, MANAGER_TIMES } from './limits.ts';
import { PoolManager, type PoolManagerDependencies } from './pool-manager.ts';

export interface PoolManagersDependencies extends Omit<PoolManagerDependencies, 'replica' | 'logger' | 'wake'> {
  /** Called when this member has stopped managing a pool. */
  readonly onRelease?: () => void;
}

/** Runs a manager for each pool that the leader has given to this member. Without such a pool it has no timer. */
export class PoolManagers {
  readonly #member: Member;
  readonly #dependencies: PoolManagersDependencies;
  readonly #managers = new Map<string, PoolManager>();
  #history = new PoolHistory();
  #next: { readonly timer: NodeJS.Timeout; readonly at: number } | null = null;
  /** The earliest time for the next round, on the monotonic clock. */
  #earliest = 0;
  #isStopped = false;

  constructor(member: Member, dependencies: PoolManagersDependencies) {
    this.#member = member;
    this.#dependencies = dependencies;
  }

  changed(events: readonly ChangeEvent[]): void {
    if (this.#member.replica.state.pools.size === 0 && this.#managers.size === 0) return;
    for (const event of events) {
      const runner = event.kind === 'runner' ? event.runner : null;
      if (runner?.worker !== undefined) this.#managers.get(runner.worker.pool)?.runnerChanged(runner);
    }
    if (this.#managers.size > 0 || events.some(({ kind }) => kind === 'pool')) this.wake();
  }

  /**
   * Schedules a round as soon as possible. It must also be called at the start, and when a snapshot has replaced the
   * state.
   */
  wake(): void {
    if (this.#member.replica.state.pools.size > 0 || this.#managers.size > 0) this.#roundIn(0);
  }

  manages(pool: string): boolean {
    return this.#managers.has(pool);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#next?.timer);
    await Promise.all([...this.#managers.values()].map((manager) => manager.stop()));
  }

  #roundIn(ms: number): void {
    const now = performance.now();
    const at = Math.max(now + ms, this.#earliest);
    if (this.#isStopped || (this.#next !== null && this.#next.at <= at)) return;
    clearTimeout(this.#next?.timer);
    this.#next = { at, timer: setTimeout(() => this.#round(), at - now) };
  }

  #round(): void {
    this.#next = null;
    const began = performance.now();
    const { state } = this.#member.replica;
    this.#followPools();
    if (this.#managers.size === 0) {
      this.#history = new PoolHistory();
      return;
    }
    const decision = decideScaling(buildPoolInput(state, this.#dependencies.now(), this.#history));
    const machines = Map.groupBy(state.machines.values(), ({ pool }) => pool);
    for (const [name, manager] of this.#managers) {
      const pool = state.pools.get(name);
      const part = decision.pools.get(name);
      if (pool !== undefined && part !== undefined) void manager.round(pool, machines.get(name) ?? [], part);
    }
    const ended = performance.now();
    const restMs = Math.min((ended - began) * MANAGER_LIMITS.restPerWork, MANAGER_TIMES.tickMs);
    this.#earliest = ended + Math.max(MANAGER_TIMES.roundGapMs, restMs);
    this.#roundIn(MANAGER_TIMES.tickMs);
  }

  #followPools(): void {
    const { self, replica } = this.#member;
    const { pools } = replica.state;
    for (const [name, manager] of this.#managers) {
      if (pools.get(name)?.manager?.epoch === manager.tenure.epoch) continue;
      this.#managers.delete(name);
      void manager.stop().then(this.#dependencies.onRelease);
    }
    for (const pool of pools.values()) {
      if (pool.manager?.node === self && !this.#managers.has(pool.name)) this.#manage(pool, pool.manager);
    }
  }

  #manage(pool: Pool, tenure: NonNullable<Pool['manager']>): void {
    const { replica } = this.#member;
    const logger = this.#member.logger.child({ pool: pool.name });
    this.#managers.set(
      pool.name,
      new PoolManager({ ...this.#dependencies, replica, logger, wake: () => this.wake() }, pool, tenure),
    );
  }
}
