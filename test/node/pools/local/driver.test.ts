import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pino } from 'pino';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { DriverContext, EngineMachine } from '../../../../node/pools/driver.ts';
import type { LocalEngine } from '../../../../node/pools/engines.ts';
import { openDriver } from '../../../../node/pools/local/driver.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const { signal } = new AbortController();
const request = { name: 'small-1', token: 'qm_secret', workerArguments: ['--name', 'small-1'] };

/** Each call of the result is a driver of the same pool, as after a restart of the member. */
async function poolWithWorker(script: string) {
  const folder = await makeTempFolder('local');
  writeFileSync(join(folder.path, 'worker'), script);
  const engine = { program: ['sh', join(folder.path, 'worker')], endWithMember: true };
  const context = { engine, folder: folder.path, logger: pino({ enabled: false }) };
  const open = () => openDriver(context as unknown as DriverContext<object, LocalEngine>);
  onTestFinished(async () => {
    for (const machine of await open().list(signal)) await open().stop(machine, signal);
    await folder.remove();
  });
  const read = (name: string) =>
    waitUntil(name, async () =>
      existsSync(join(folder.path, name)) ? readFileSync(join(folder.path, name), 'utf8') : null,
    );
  return { open, read };
}

describe('the driver local', () => {
  it('starts a machine once, finds it after a restart, and stops it with TERM', async () => {
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'of-the-member');
    onTestFinished(() => void vi.unstubAllEnvs());
    const { open, read } = await poolWithWorker(`cd ../..
      trap 'echo >ended; exit' TERM
      echo "$$" >>starts
      { echo "$*"; env; } >seen; cat >token.part; mv token.part token
      while :; do sleep 0.05; done`);
    expect(await open().list(signal)).toEqual([]);
    expect(await open().start(request, signal)).toEqual({ id: 'small-1' });
    expect(await read('token')).toBe('qm_secret\n');
    expect(await read('seen')).toMatch(/^worker --name small-1 /);
    expect(await read('seen')).not.toMatch(/qm_secret|of-the-member/);

    await open().start(request, signal);
    expect(await open().list(signal)).toEqual([{ id: 'small-1', name: 'small-1', state: 'running' }]);
    await open().stop({ id: 'small-1', name: 'small-1' }, signal);
    await read('ended');
    expect(await read('starts')).toMatch(/^\d+\n$/);
    expect(await open().list(signal)).toEqual([]);
    await open().stop({ id: 'small-1', name: 'small-1' }, signal);
  });

  it('removes the read-only folders that a killed worker has left', async () => {
    const { open, read } = await poolWithWorker('mkdir -p cache/a; chmod 500 cache; echo >../../made');
    await open().start(request, signal);
    await read('made');
    await open().stop({ id: 'small-1', name: 'small-1' }, signal);
    expect(await open().list(signal)).toEqual([]);
  });

  it('does not follow a link that has replaced the log', async () => {
    const { open } = await poolWithWorker('echo private >../../key; ln -sf ../../key worker.log');
    await open().start(request, signal);
    const isEnded = ({ state }: EngineMachine): boolean => state === 'ended';
    const ended = await waitUntil('the end', async () => (await open().list(signal)).find(isEnded) ?? null);
    expect(ended.message).toBeUndefined();
  });

  it.runIf(process.platform === 'linux')('offers no sandboxes that would see the data of the member', async () => {
    const check = async (declared: object) => {
      const context = { engine: {}, folder: '/usr/lib', settings: { machine: { total: {}, declared } } };
      return openDriver(context as DriverContext<object, LocalEngine>).check(request, signal);
    };
    await expect(check({})).rejects.toThrow('sandboxes would see');
    await expect(check({ isolation: ['sandbox'] })).rejects.toThrow('sandboxes would see');
    await expect(check({ isolation: ['process'] })).resolves.toContain('processes on this member');
  });

  it('lists a worker that has ended with its last words', async () => {
    const { open } = await poolWithWorker('echo "no such device" >&2; exit 2');
    await open().start(request, signal);
    const ended = await waitUntil(
      'the end',
      async () => (await open().list(signal)).find(({ state }) => state === 'ended') ?? null,
    );
    expect(ended.message).toBe('no such device');
  });
});
