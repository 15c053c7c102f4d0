import { type Mistake, mistake } from '../mistakes.ts';

/** What the simulation of pools must find: `scripts/sim --pools --mutants` shows that it does. */
export const POOL_MISTAKES: readonly Mistake[] = [
  mistake(
    'planned ends without a limit',
    'src/jobs/interruptions.ts',
    'if (limit !== null) return',
    'if (false) return',
  ),
  mistake("a reason without the engine's words", 'src/jobs/interruptions.ts', 'explained === undefined ?', 'true ?'),
  mistake('suspects that run together', 'src/jobs/interruptions.ts', 'return isSuspect ?', 'return false ?'),
  mistake(
    'a sick runner that is not paused',
    'src/state/commands/attempts.ts',
    "end.causedBy === 'machine' &&",
    'false &&',
  ),
  {
    name: 'a sick machine that is kept',
    mutations: [
      {
        file: 'node/server/pools/compare-machines.ts',
        find: 'if (defect !== null) return',
        replace: 'if (false) return',
      },
      { file: 'src/pools/pool-plan.ts', find: 'return isIdle &&', replace: 'return false &&' },
    ],
  },
  {
    name: 'stopping machines that do not count',
    mutations: [
      {
        file: 'src/pools/pool-plan.ts',
        find: 'this.#machines.length + this.#planned <',
        replace: "this.#machines.filter(({ state }) => state !== 'stopping').length + this.#planned <",
      },
      { file: 'node/server/pools/pool-manager.ts', find: 'max - records.length', replace: 'max' },
    ],
  },
  mistake('late machines that are no problem', 'src/pools/problem.ts', 'if (late === undefined) return', 'return'),
  mistake(
    'only the cheapest pool',
    'src/pools/decide.ts',
    'shares = suitable.map(',
    'shares = suitable.slice(0, 1).map(',
  ),
  mistake(
    'a failed stop that is not repeated',
    'node/server/pools/limits.ts',
    '{ minMs: 500, maxMs: 15_000 }',
    '{ minMs: 1e9, maxMs: 1e9 }',
  ),
  mistake(
    'a running machine stopped as a copy',
    'node/server/pools/compare-machines.ts',
    "entries.filter(({ state }) => state === 'ended').map(",
    'entries.map(',
  ),
  mistake(
    'an edit that drains all machines',
    'src/pools/replacement.ts',
    'if (due.length === 0 ||',
    'return serving; if (',
  ),
  mistake('an edit that cannot be taken back', 'src/state/commands/pools.ts', 'blueprint === after', 'false'),
  mistake(
    'nested jobs that need a fresh machine',
    'src/state/placement/lending.ts',
    "!clusterHas(state, 'nestedJobsOnFullWorkers')",
    'true',
  ),
  mistake(
    'any nested job on a fresh machine',
    'src/state/placement/lending.ts',
    'lendersAmong(state, waiters,',
    'lendersAmong(state, state.nested.lenders,',
  ),
];
