import { describe, expect, it } from 'vitest';
import { ReportBatcher } from '../../../../node/server/workers/report-batcher.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { refuse } from '../../../../src/base/refusal.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { assign, ended, jobId, R1, R2 } from '../../../src/builders.ts';

function setUp() {
  const proposals: (readonly Command[])[] = [];
  const leader = { isKnown: true };
  const batcher = new ReportBatcher({
    async propose(_, commands) {
      if (!leader.isKnown) throw new Fault('noLeader', 'none');
      proposals.push(commands);
      return commands.map((command) => refuse('conflict', 'job' in command ? String(command.job) : ''));
    },
  });
  return { batcher, proposals, leader };
}

const many = (count: number): Command[] => Array.from({ length: count }, () => ended(1, 1));

describe('the reports of several workers', () => {
  it('share a proposal, with the placements of only one, and each gets its own results', async () => {
    const { batcher, proposals } = setUp();
    const results = await Promise.all([
      batcher.propose(R1, [ended(1, 1), ended(2, 1)], () => [assign(9, 1, R1)]),
      batcher.propose(R2, [ended(3, 1)], () => [assign(9, 1, R2)]),
    ]);
    expect(proposals).toEqual([[ended(1, 1), ended(2, 1), ended(3, 1), assign(9, 1, R1)]]);
    expect(results).toMatchObject([[{ message: jobId(1) }, { message: jobId(2) }], [{ message: jobId(3) }]]);
  });

  it('take turns, and those of one worker are limited', async () => {
    const { batcher, proposals } = setUp();
    const flood = Array.from({ length: 9 }, () => batcher.propose(R1, many(256)));
    const results = await Promise.allSettled([...flood, batcher.propose(R2, [ended(2, 1)])]);
    expect(proposals[0]).toContainEqual(ended(2, 1));
    expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: { code: 'overloaded' } }]);
  });

  it('fail with their proposal, and can be repeated', async () => {
    const { batcher, leader } = setUp();
    leader.isKnown = false;
    await expect(batcher.propose(R1, many(2048))).rejects.toMatchObject({ code: 'noLeader' });
    leader.isKnown = true;
    expect(await batcher.propose(R1, many(1))).toHaveLength(1);
  });
});
