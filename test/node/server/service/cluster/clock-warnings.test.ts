import { describe, expect, it } from 'vitest';
import { clockWarnings } from '../../../../../node/server/service/cluster/clock-warnings.ts';
import type { NodeId } from '../../../../../src/base/ids.ts';

const NOW = Date.UTC(2030, 0, 1);

describe('a wrong clock', () => {
  const HOUR = 3_600_000;

  it.each([
    ['of one of three members', { a: 0, b: HOUR, c: 400 }, 0, [['b', 'the clock of b is 1h ahead of']]],
    ['of the member that is asked', { a: -HOUR, b: 0, c: 0 }, 0, [['a', 'the clock of a is 1h behind']]],
    ['in the past', { a: 0, b: 0 }, HOUR, [[null, 'the time of the cluster is 1h ahead of']]],
    ['nowhere', { a: 0, b: 900 }, 900, []],
  ])('%s is reported', (_name, ahead, logged, expected) => {
    const clocks = new Map(Object.entries(ahead).map(([id, ms]) => [id as NodeId, NOW + ms]));
    const warnings = clockWarnings(clocks, NOW + logged);
    expect(warnings.map(({ member, detail }) => [member, detail])).toEqual(
      expected.map(([member, detail]) => [member, expect.stringContaining(detail ?? '')]),
    );
  });
});
