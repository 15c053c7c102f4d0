import { type Mistake, mistake } from '../mistakes.ts';

/** What the simulation of pools must find: `scripts/sim --pools --mutants` shows that it does. */
export const POOL_MISTAKES: readonly Mistake[] = [
  mistake(
    'planned ends without a limit',
    'src/jobs/interruptions.ts',
    'if (limit !== null) return',
    'if (false) return',
  ),
  mistake(
    "a reason without the engine's words",
    'src/jobs/interruptions.ts',
    "explained === undefined ? ''",
    "true ? ''",
  ),
  mistake('suspects that run together', 'src/jobs/interruptions.ts', 'return isSuspect ?', 'return false ?'),
  mistake(
    'a sick runner that is not paused',
    'src/state/commands/ended.ts',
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
  mistake(
    'stopping machines that do not count',
    'src/pools/pool-plan.ts',
    'this.#machines.length + this.#planned <',
    "this.#machines.filter(({ state }) => state !== 'stopping').length + this.#planned <",
  ),
  mistake('late machines that are no problem', 'src/pools/problem.ts', 'if (late === undefined) return', 'return'),
  mistake('late machines that keep jobs from other pools', 'src/pools/pool-plan.ts', 'this.late.add(bin)', 'void 0'),
  {
    name: 'stops that wait for one that hangs',
    mutations: [
      { file: 'node/server/pools/limits.ts', find: 'stops: 8,', replace: 'stops: 1,' },
      { file: 'node/server/pools/limits.ts', find: 'slowCallMs: 5_000', replace: 'slowCallMs: 60_000' },
    ],
  },
  mistake(
    'an edit that drains all machines',
    'src/pools/replacement.ts',
    'if (due.length === 0 ||',
    'return serving; if (',
  ),
  mistake('an edit that cannot be taken back', 'src/state/commands/set-pool.ts', 'blueprint === after', 'false'),
  mistake(
    'nested jobs that need a fresh machine',
    'src/state/placement/lending.ts',
    'HOSTING_LEVEL = 4',
    'HOSTING_LEVEL = 99',
  ),
  mistake(
    'any nested job on a fresh machine',
    'src/state/placement/lending.ts',
    'lendersAmong(state, waiters,',
    'lendersAmong(state, state.nested.lenders,',
  ),
];
