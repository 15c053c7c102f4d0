import { expect, it } from 'vitest';
import { awaitMachines } from '../../../../../layers/test-runs/run/workers/await-machines.ts';
import type { RunnerView } from '../../../../../src/api/views/views.ts';

const runner = (db: string, state = 'ready') =>
  ({ state, labels: { db }, total: { cpu: 1, memory: 4e9, custom: {} } }) as unknown as RunnerView;
const NEW = runner('new');
const OLD = runner('old');
const WAITING = expect.stringContaining('waiting');
const LEFT_OUT = expect.stringContaining('no test runs in the pool old');

/** The cluster goes through the states, one for each look, and stays in the last. */
async function layOutOver(
  states: readonly { runners: readonly RunnerView[]; restarting?: RunnerView[] }[],
  { poolBy = ['db'], patienceMs = Infinity } = {},
) {
  let at = -1;
  const notices: string[] = [];
  const { pools } = await awaitMachines(
    {
      listRunners: async () => states[(at = Math.min(at + 1, states.length - 1))]!.runners,
      measure: async () => ({ platforms: [], restarting: states[at]!.restarting ?? [] }),
    },
    {
      poolBy,
      workers: {},
      signal: new AbortController().signal,
      onEvent: (event) => {
        if (event.kind === 'notice') notices.push(event.text);
      },
    },
    { checkMs: 1, patienceMs },
  );
  return { pools, notices };
}

it('waits for the only worker of a pool', async () => {
  const away = { runners: [NEW], restarting: [OLD] };
  const result = await layOutOver([away, away, { runners: [NEW, OLD], restarting: [OLD] }]);
  expect(result).toEqual({ pools: ['new', 'old'], notices: [WAITING] });
});

it('waits for the only worker of a run without pools', async () => {
  const result = await layOutOver([{ runners: [], restarting: [OLD] }, { runners: [OLD] }], { poolBy: [] });
  expect(result).toEqual({ pools: [''], notices: [WAITING] });
});

it('does not wait while another machine can do the work', async () => {
  const state = { runners: [NEW, runner('old', 'lost')], restarting: [OLD] };
  expect(await layOutOver([state], { poolBy: [] })).toEqual({ pools: [''], notices: [] });
});

it('names a pool whose worker does not return', async () => {
  const result = await layOutOver([{ runners: [NEW], restarting: [OLD] }, { runners: [NEW] }]);
  expect(result).toEqual({ pools: ['new'], notices: [WAITING, LEFT_OUT] });
});

it('names a pool for which it may not wait', async () => {
  const result = await layOutOver([{ runners: [NEW], restarting: [OLD] }], { patienceMs: 0 });
  expect(result).toEqual({ pools: ['new'], notices: [LEFT_OUT] });
});

it.each(['lost', 'draining'])('names a pool whose runner is %s', async (state) => {
  const result = await layOutOver([{ runners: [NEW, runner('old', state)] }]);
  expect(result).toEqual({ pools: ['new'], notices: [LEFT_OUT] });
});
