import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { decodeProposal, encodeProposal } from '../../../../src/state/codec.ts';
import { bearer, jobId, submit, TestReplica } from '../../builders.ts';

const KEYS = 1000;
/** Adjacent short strings are decoded as slices of one string. */
const spec = { command: Array<string>(40).fill('x'.repeat(100)) };

function liveBytes(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  return process.memoryUsage().heapUsed;
}

const keyOf = (n: number): string => `a key of the usual length ${n}`;
const KINDS = {
  job: (n: number) => submit(n, { spec, idempotency: { key: keyOf(n), bodyHash: String(n).padStart(64, '0') } }),
  batch: (n: number) => ({ ...submit(n, { spec }), batch: { key: keyOf(n), line: 1, base: jobId(n) } }),
};
type Kind = keyof typeof KINDS;

/** Nothing else of the replica remains. */
function keysOfJobs(kind: Kind): unknown[] {
  const replica = TestReplica.withRunner();
  for (let n = 1; n <= KEYS; n += 1) {
    const commands = [KINDS[kind](n)];
    const decoded = decodeProposal(encodeProposal({ principal: bearer('any'), origin: 'node', sequence: n, commands }));
    replica.local(...decoded.commands);
  }
  return [...replica.state.idempotency];
}

function bytesPerKey(kind: Kind): number {
  const keys = keysOfJobs(kind);
  expect(keys.length).toBe(KEYS);
  const withKeys = liveBytes();
  keys.length = 0;
  return (withKeys - liveBytes()) / KEYS;
}

it.each(['job', 'batch'] as const)(
  'the key of a %s does not keep its command in memory',
  { timeout: 120_000 },
  (kind) => {
    // What earlier tests of this process left may be freed during a trial, and then counts too.
    const trials = [bytesPerKey(kind), bytesPerKey(kind), bytesPerKey(kind)];
    expect(Math.max(...trials)).toBeGreaterThan(100);
    expect(Math.min(...trials)).toBeLessThan(1500);
  },
);
