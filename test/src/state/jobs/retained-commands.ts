/**
 * A program that submits jobs with idempotency keys, keeps only what its second argument names, and prints how many
 * of their commands a heap snapshot still contains.
 */
import { json } from 'node:stream/consumers';
import { getHeapSnapshot } from 'node:v8';
import { decodeProposal, encodeProposal } from '../../../../src/state/codec.ts';
import { bearer, jobId, submit, TestReplica } from '../../builders.ts';

const JOBS = 20;
const [kind, kept] = process.argv.slice(2);

function commandOf(n: number, word: string) {
  // Adjacent short strings are decoded as slices of one string, which each slice keeps alive.
  const spec = { command: [word, word] };
  const key = `a key of the usual length ${n}`;
  return kind === 'job'
    ? submit(n, { spec, idempotency: { key, bodyHash: String(n).padStart(64, '0') } })
    : { ...submit(n, { spec }), batch: { key, line: 1, base: jobId(n) } };
}

function submitJobs(): unknown[] {
  const replica = TestReplica.withRunner();
  // The decoder holds the last strings that it has read, so a job that does not count comes last.
  for (let n = 1; n <= JOBS + 1; n += 1) {
    const commands = [commandOf(n, n <= JOBS ? `argument of job ${n};` : 'the last argument')];
    const decoded = decodeProposal(encodeProposal({ principal: bearer('any'), origin: 'node', sequence: n, commands }));
    replica.local(...decoded.commands);
  }
  return kept === 'keys' ? [...replica.state.idempotency] : [replica];
}

const retained = submitJobs();
const { strings } = (await json(getHeapSnapshot())) as { strings: string[] };
const commands = new Set(strings.flatMap((text) => text.match(/argument of job \d+;/g) ?? []));
console.log(JSON.stringify({ retained: retained.length, commands: commands.size }));
