import { execSync } from 'node:child_process';
import { chown, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { JobCache } from '../../../../../src/jobs/caches.ts';
import type { AttemptEnd } from '../../../../../src/jobs/job.ts';
import { jobId } from '../../../../src/builders.ts';
import { FakeBlobs } from '../../../server/http/fake-blobs.ts';
import { jobWith, never, openCaches } from '../open-caches.ts';

const FILL = `mkdir -p deps/lib; cd deps; echo one >lib/a; echo two >lib/b; ln -s lib/a link; seq 50000 >large
  chmod 4770 lib/b; chmod 710 lib; touch -d @5 lib/a lib/b large; touch -d @6 lib`;
/** Everything that a job can see of the cache, except for the times of folders and links. */
const SHOW = `cd deps; find . ! -type f -printf '%p %m %l\\n' -o -printf '%p %m %n %Ts ' -exec head -n 1 {} ';' | sort`;

interface Run {
  readonly cache?: Partial<JobCache>;
  readonly spec?: object;
  readonly outcome?: AttemptEnd['outcome'];
}

async function openMachine(common: Partial<JobCache> = {}, { hasPlainUser = false } = {}) {
  const machine = await openCaches('member', hasPlainUser);
  const calls = { fetches: vi.spyOn(machine.trees, 'materialise'), stores: vi.spyOn(machine.trees, 'keep') };
  let { caches } = machine;
  let jobs = 0;
  const begin = async ({ cache, spec, outcome = 'succeeded' }: Run = {}) => {
    const job = { ...jobWith([{ key: 'k', path: 'deps', ...common, ...cache }], 'web', spec), id: jobId((jobs += 1)) };
    const work = await machine.makeWork(job.id);
    await caches.restore(job, work, never);
    return async (script: string) => {
      const output = execSync(script, { cwd: work, encoding: 'utf8' });
      // The version of a cache is the time at which it was stored.
      machine.core.replica.at += 1;
      expect(await caches.store(job, work, outcome)).toBeNull();
      return output;
    };
  };
  return {
    ...machine,
    begin,
    run: async (script: string, how?: Run) => (await begin(how))(script),
    counts: () => ({ fetches: calls.fetches.mock.calls.length, stores: calls.stores.mock.calls.length }),
    restart: async () => void ({ caches } = await machine.start()),
  };
}

describe.each([{}, { keepTimes: true }])('a cache with %j', (common) => {
  it('is neither fetched nor stored while it is unchanged, also after a restart', async () => {
    const { run, counts, restart } = await openMachine(common);
    await run(FILL);
    await run(SHOW);
    await run(': >deps/lib/temporary; rm deps/lib/temporary', { outcome: 'failed' });
    await restart();
    await run(SHOW, { cache: { mode: 'read' } });
    await run('ln deps/lib/a linked; chmod u+w deps/large; mv deps/link .; mv link deps');
    await run(SHOW);
    expect(counts()).toEqual({ fetches: 0, stores: 1 });
  });

  it('looks the same on the machine that has stored it as on another', async () => {
    const { run, counts, forgetFolders } = await openMachine(common);
    const showAll = `${SHOW}; find . -type l -mmin -9 -print -o -printf '%p %y %U:%G %T@\\n' | sort`;
    await run(`${FILL}; ln lib/a twin; touch -h -d @7.0003 link lib/a; touch -d @8.0007 lib`);
    const here = await run(showAll);
    expect(here.includes('\n./link\n'), 'the link is new').toBe('keepTimes' in common);
    await forgetFolders();
    expect(await run(showAll)).toBe(here);
    expect(await run(showAll)).toBe(here);
    expect(counts()).toEqual({ fetches: 1, stores: 1 });
  });

  const CHANGES = [
    'echo new >deps/lib/c',
    'rm deps/lib/a',
    'chmod +x deps/lib/a',
    'touch -r deps/lib/a time; echo eno >deps/lib/a; touch -r time deps/lib/a',
    'ln -sf lib/b deps/link',
  ];

  it.each(CHANGES)('does not pass on `%s` from a job that may not store it', async (change) => {
    const { run } = await openMachine(common);
    await run(FILL);
    const stored = await run(SHOW);
    for (const how of [{ outcome: 'failed' }, { outcome: 'cancelled' }, { cache: { mode: 'read' } }] as const) {
      await run(change, how);
      expect(await run(SHOW)).toBe(stored);
    }
  });

  it.each(CHANGES)('is stored after `%s`', async (change) => {
    const { run, forgetFolders } = await openMachine(common);
    await run(FILL);
    const before = await run(SHOW);
    await run(change);
    await forgetFolders();
    expect(await run(SHOW)).not.toBe(before);
  });
});

describe('the folder of a cache', () => {
  it('keeps the times and permission bits of files and folders only if asked to', async () => {
    const show = `stat -c '%Y %a' deps/lib/b deps/lib; ls -A deps | wc -l`;
    const { run, forgetFolders } = await openMachine({ keepTimes: true });
    await run(FILL);
    await run(': >deps/lib/temporary; rm deps/lib/temporary', { outcome: 'failed' });
    expect(await run(show)).toBe('5 770\n6 710\n3\n');
    await forgetFolders();
    expect(await run(show)).toBe('5 770\n6 710\n3\n');
    expect(await run(`stat -c '%Y' deps/lib/b; cat deps/.quorate-attributes`, { cache: { keepTimes: false } })).toMatch(
      /^915148800\n.*^5 770 .\/lib\/b$/ms,
    );
  });

  it('keeps the order of two files of one second on another machine', async () => {
    const { run, forgetFolders } = await openMachine({ keepTimes: true });
    await run('mkdir deps; touch -d @5.25 deps/result; touch -d @5.5 deps/source');
    await forgetFolders();
    expect(await run('stat -c %.2Y deps/result deps/source')).toBe('5.25\n5.50\n');
  });

  it('is not used if a process has changed it after its job', async () => {
    const { run, kept } = await openMachine();
    await run(FILL);
    const [name = ''] = await readdir(kept);
    await writeFile(join(kept, name, 'lib/a'), 'eno\n');
    expect(await run('cat deps/lib/a')).toBe('one\n');
  });

  it('replaces what another job has stored meanwhile, even if it is unchanged', async () => {
    const { begin, run } = await openMachine();
    await run(FILL);
    const slow = await begin();
    await run('echo new >deps/lib/a');
    await slow(':');
    expect(await run('cat deps/lib/a')).toBe('one\n');
  });

  it('does not displace a later version when a reader returns it', async () => {
    const { begin, run, counts } = await openMachine();
    await run(FILL);
    const reader = await begin({ cache: { mode: 'read' } });
    await run('echo new >deps/lib/a');
    await reader(':');
    expect(await run('cat deps/lib/a')).toBe('new\n');
    expect(counts().fetches).toBe(1);
  });

  it('is stored under the key of a job that has got it as a fallback', async () => {
    const { run, names } = await openMachine();
    await run(FILL);
    await run(':', { cache: { key: 'other', fallback: ['k'] } });
    expect(names().map(({ name }) => name)).toEqual(['k', 'other']);
  });

  it.each(['$PWD', '/quorate/work/deps'])('does not keep an absolute link into %s', async (folder) => {
    const { run } = await openMachine();
    await run(`${FILL}; ln -s "${folder}/lib/a" absolute`);
    expect(await run('readlink deps/absolute')).toBe('lib/a\n');
  });

  it('is left to a job whose outputs are in it', async () => {
    const { run, kept } = await openMachine();
    await run(`${FILL}; ln -s deps/lib ../out`, { spec: { outputs: ['out/*'] } });
    expect(await readdir(kept)).toEqual([]);
    await run(': >report.xml', { spec: { outputs: ['**/*.xml'] } });
    expect(await readdir(kept)).toHaveLength(1);
  });

  it('is left to a job whose outputs are behind a link in it', async () => {
    const { run, kept } = await openMachine();
    await run(`${FILL}; : >../report; ln -s .. up`, { spec: { outputs: ['deps/up/report'] } });
    expect(await readdir(kept)).toEqual([]);
  });

  it('is not missed when a restarted node ends the attempt again', async () => {
    const { caches, start, makeWork, names, kept } = await openMachine();
    const job = jobWith(['deps/lib', 'deps', 'absent'].map((path) => ({ key: path, path })));
    const work = await makeWork('work');
    execSync(FILL, { cwd: work });
    const warning = await caches.store(job, work, 'succeeded');
    const stored = names();
    expect(warning).toMatch(/^the cache absent was not stored[^;]*$/);
    expect(await readdir(kept)).toHaveLength(1);
    expect(await (await start()).caches.store(job, work, 'succeeded')).toBe(warning);
    expect(names()).toEqual(stored);
  });

  it.each([':', 'date +%N >deps/new'])('replaces lost blobs within a day of jobs that run `%s`', async (script) => {
    const { run, fake, counts } = await openMachine();
    vi.useFakeTimers({ toFake: ['Date'] });
    onTestFinished(() => void vi.useRealTimers());
    await run(FILL);
    const lost = new FakeBlobs().add(Buffer.from('one\n'));
    fake.stored.delete(lost);
    const isStored = [];
    for (const hours of [20, 5]) {
      vi.setSystemTime(Date.now() + hours * 60 * 60_000);
      await run(script);
      isStored.push(fake.stored.has(lost));
    }
    expect(isStored).toEqual([false, true]);
    expect(counts().fetches).toBe(0);
  });

  it.each([
    [{ isolation: 'sandbox' }, true],
    [{ image: 'alpine' }, false],
  ])('of a job with %j stays beside plain processes of another user: %s', async (spec, stays) => {
    const { run, kept, names } = await openMachine({}, { hasPlainUser: true });
    await run(FILL, { spec });
    expect(names()).toHaveLength(1);
    expect((await readdir(kept)).length > 0).toBe(stays);
  });

  it.runIf(process.getuid?.() === 0)('is stored but not kept if processes of another user can reach it', async () => {
    const { begin, run, kept, folder } = await openMachine({ keepTimes: true }, { hasPlainUser: true });
    const end = await begin();
    await chown(join(folder, jobId(1)), 65534, 65534);
    await end(FILL);
    expect(await readdir(kept)).toEqual([]);
    expect(await run('stat -c %Y deps/lib/a', { outcome: 'lost' })).toBe('5\n');
  });
});
