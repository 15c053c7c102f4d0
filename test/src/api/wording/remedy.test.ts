import { describe, expect, it } from 'vitest';
import type { ExplanationView } from '../../../../src/api/views/views.ts';
import { remedyFor } from '../../../../src/api/wording/remedy.ts';

type Queued = Extract<ExplanationView, { state: 'queued' }>;

const QUEUED: Queued = {
  state: 'queued',
  ahead: 0,
  runners: 2,
  able: 2,
  fitting: 0,
  reasons: [],
  turn: { queue: 'ci', weight: 1, queueShare: 0, project: 'shop', projectWeight: 1, projectShare: 0 },
  claim: null,
  lower: { preemptible: 0, spared: { queue: 0, retryNever: 0, preemptions: 0, ending: 0 } },
  preempted: { times: 0, most: 3 },
};
const CPU = {
  kind: 'resource',
  resource: 'cpuMilli',
  wanted: 16_000,
  mostFree: 0,
  mostTotal: 8000,
  runners: 2,
} as const;
const LIMIT = { kind: 'limit', of: 'project', name: 'shop', limit: 'cpuMilli', runners: 2 } as const;
const OVER = { ...LIMIT, wanted: 2000, used: 3000, most: 4000 };

describe('remedyFor', () => {
  it.each<[Partial<Queued>, string, string]>([
    [{ reasons: [CPU, { kind: 'paused', queue: 'ci', runners: 2 }] }, 'resume queue ci', 'queue resume ci'],
    [{ reasons: [OVER] }, 'to 5 CPUs', 'queue set ci --project-max-cpu 5'],
    [{ reasons: [{ ...OVER, queues: 'all' }] }, 'to 5 CPUs', 'project set shop --max-cpu 5'],
    [{ reasons: [{ ...OVER, of: 'queue', name: 'ci' }] }, 'of queue ci', 'queue set ci --max-cpu 5'],
    [{ pools: [{ name: 'spot', outlook: 'paused' }] }, 'resume pool spot', 'pool resume spot'],
    [{ pools: [{ name: 'spot', outlook: 'full' }] }, 'raise the maximum', 'pool show spot'],
    [{ able: 0, reasons: [CPU] }, 'request at most 8 CPUs, or add a machine with 16 CPUs', 'runner list'],
    [{ able: 0, reasons: [{ kind: 'constraint', constraint: 'os == mac', runners: 2 }] }, '"os == mac"', 'runner list'],
    [
      { able: 0, reasons: [{ kind: 'constraint', constraint: 'isolation.sandbox == yes', runners: 2 }] },
      'set up the isolation "sandbox"',
      'runner list',
    ],
    [{ reasons: [{ kind: 'draining', runners: 2 }] }, 'undrain', 'runner list'],
    [{ reasons: [{ ...CPU, wanted: 1000 }] }, 'wait until running jobs end', 'runner list'],
  ])('advises on %j', (fields, text, command) => {
    expect(remedyFor({ ...QUEUED, ...fields })).toMatchObject({
      text: expect.stringContaining(text),
      command: command.split(' '),
    });
  });

  it.each<Partial<Queued>>([{ fitting: 1 }, { able: 0, reasons: [CPU], pools: [{ name: 'spot', outlook: 'open' }] }])(
    'gives no advice for a job that will start: %j',
    (fields) => expect(remedyFor({ ...QUEUED, ...fields })).toBeNull(),
  );
});
