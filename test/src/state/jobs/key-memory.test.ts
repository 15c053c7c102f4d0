import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { decodeProposal, encodeProposal } from '../../../../src/state/codec.ts';
import { bearer, cancel, submit, TestReplica } from '../../builders.ts';

const KEYS = 2000;
/** Adjacent short strings are decoded as slices of one string. */
const spec = { command: Array<string>(40).fill('x'.repeat(100)) };

function liveBytes(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  return process.memoryUsage().heapUsed;
}

/** Nothing else of the replica remains. */
function keysOfEndedJobs(): unknown[] {
  const replica = TestReplica.withRunner();
  for (let n = 1; n <= KEYS; n += 1) {
    const idempotency = { key: `a key of the usual length ${n}`, bodyHash: String(n).padStart(64, '0') };
    const commands = [submit(n, { spec, idempotency }), cancel(n)];
    const decoded = decodeProposal(encodeProposal({ principal: bearer('any'), origin: 'node', sequence: n, commands }));
    replica.local(...decoded.commands);
  }
  return [...replica.state.idempotency];
}

function bytesPerKey(): number {
  const keys = keysOfEndedJobs();
  expect(keys.length).toBe(KEYS);
  const withKeys = liveBytes();
  keys.length = 0;
  return (withKeys - liveBytes()) / KEYS;
}

it('an idempotency key does not keep the command of its job in memory', { timeout: 120_000 }, () => {
  // What earlier tests of this process left may be freed during a trial, and then counts too.
  expect(Math.min(bytesPerKey(), bytesPerKey(), bytesPerKey())).toBeLessThan(1500);
});
