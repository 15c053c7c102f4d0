import { crc32 } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { hostingParts } from '../../../node/server/hosted/hosting-replica.ts';
import { serveRunners } from './serve-runners.ts';

const KEY = 'first-line-of-key\nsecond-line-of-key\n';
const STAMP = '2026-01-02T03:04:05.000000Z 01O';

async function running() {
  const served = await serveRunners();
  const { replica } = served.core;
  const { sealer } = hostingParts();
  const set = (value: string): void => {
    const secret = { project: 'default', name: 'KEY' };
    replica.pass(1);
    replica.local({ kind: 'setSecret', ...secret, sealed: sealer.seal(secret, value) });
    replica.pass(1);
  };
  set(KEY);
  const n = served.submit({ secrets: ['KEY'] });
  const job = await served.requestJob();
  if (job === null) throw new Error('the runner got no job');
  const end = async (log: string): Promise<number> => {
    const output = { bytesize: log.length, checksum: `crc32:${crc32(log).toString(16).padStart(8, '0')}` };
    return (await served.report(job, { state: 'success', output })).status;
  };
  return { ...served, n, job, set, end };
}

describe('the log of a gitlab-runner', () => {
  it('is masked however it is divided, while offsets and checksums are those of the runner', async () => {
    const { n, job, send, end, log } = await running();
    const encoded = Buffer.from(KEY).toString('base64');
    const sent = `a first-line-of-key b\n${encoded}\n${job.token}\nsecond-line`;
    for (let at = 0; at < sent.length; at += 7) {
      const answer = await send(job, at, sent.slice(at, at + 7));
      expect(answer.status).toBe(202);
      expect(answer.headers['range']).toBe(`0-${Math.min(at + 7, sent.length)}`);
    }
    expect(await end(sent)).toBe(200);
    expect(log(n)).toBe('a *** b\n***g==\n***\nsecond-line\n');
  });

  it('is masked where the runner, or this node, divides a long line', async () => {
    const { n, job, send, end, log } = await running();
    const filler = '.'.repeat(64 * 1024 - 5);
    const sent = `${STAMP} first-line\n${STAMP}+-of-key\n${filler}second-line-of-key\n`;
    await send(job, 0, sent);
    await end(sent);
    expect(log(n)).toBe(`***\n${filler}***\n`);
  });

  it('is masked alike by a node that did not give out the job', async () => {
    const { core, n, job, send, end, log, restart } = await running();
    const first = `${STAMP} first-line-of-key second-\n`;
    const second = `${STAMP}+line-of-key\n`;
    await send(job, 0, first);
    expect(log(n)).toBe('*** ');
    await restart();
    core.hostedLogs.clear();
    expect((await send(job, first.length, second)).headers['range']).toBe('0-0');
    await send(job, 0, first + second);
    expect(await end(first + second)).toBe(200);
    expect(log(n)).toBe('*** ***\n');
  });

  it('is masked with the value that the job got, although the secret has another one now', async () => {
    const { n, job, set, send, log } = await running();
    set('the next value');
    await send(job, 0, KEY);
    expect(log(n)).toBe('***\n***\n');
  });

  it.each(['changed', 'removed'])('is withheld by a node that never saw a secret that was %s', async (how) => {
    const { core, n, job, set, send, end, log, restart } = await running();
    if (how === 'changed') set('the next value');
    else core.replica.local({ kind: 'deleteSecret', project: 'default', name: 'KEY' });
    await restart();
    expect((await send(job, 0, KEY)).status).toBe(202);
    expect(await end(KEY)).toBe(200);
    expect(log(n)).toBe('');
    expect(core.replica.job(n)).toMatchObject({
      state: 'succeeded',
      past: [{ cut: ['stdout', 'stderr'], reason: expect.stringContaining('could not mask') as string }],
    });
  });
});
