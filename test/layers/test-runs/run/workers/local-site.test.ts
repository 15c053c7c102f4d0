import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ReturnedFiles } from '../../../../../layers/test-runs/run/files/returned-files.ts';
import type { Framework } from '../../../../../layers/test-runs/run/frameworks/common/framework.ts';
import { findProjectFiles } from '../../../../../layers/test-runs/run/project/project-files.ts';
import { RunSecrets } from '../../../../../layers/test-runs/run/project/run-secrets.ts';
import { ControlShell } from '../../../../../layers/test-runs/run/workers/control-shell.ts';
import { openLocalSite } from '../../../../../layers/test-runs/run/workers/local-site.ts';
import type { Workspace } from '../../../../../layers/test-runs/run/workers/workspace.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';
import { expectCleanRetries } from '../../../../support/workloads/worker-files.ts';

const { signal } = new AbortController();

async function projectOf(files: Readonly<Record<string, string>>) {
  const { path: root } = await projectFolder(files);
  const { path: scratch } = await projectFolder({});
  const notices: string[] = [];
  const open = async (): Promise<readonly [Workspace, Workspace]> => {
    const cleanup = new AsyncDisposableStack();
    onTestFinished(() => cleanup.disposeAsync());
    const env = { PATH: process.env['PATH'], XDG_CACHE_HOME: scratch };
    const common = {
      root,
      site: 'local' as const,
      folder: root,
      framework: { name: 'generic' } as Framework,
      workers: { count: 2 },
      command: ['sh'],
      env,
      signal,
    };
    const request = {
      ...common,
      files: await findProjectFiles(common),
      suite: '',
      project: undefined,
      poolBy: [],
      job: null,
      dependsOnHistory: false,
      secrets: new RunSecrets({}, null),
      cleanup,
    };
    const { slots } = await openLocalSite(
      {
        ...request,
        onEvent: (event) => {
          if (event.kind === 'notice') notices.push(event.text);
        },
      },
      join(scratch, 'stamp'),
    );
    return [await slots[0]!.open(signal, () => undefined), await slots[1]!.open(signal, () => undefined)];
  };
  const returned = () => new ReturnedFiles({ root, results: scratch, secrets: ['KEY'] });
  const at = (path: string): string => join(root, path);
  return { at, scratch, notices, open, returned, read: (path: string) => readFileSync(at(path), 'utf8') };
}

async function run(workspace: Workspace, script: string, stop = signal) {
  return await workspace.run({ script }, (await projectFolder({})).path, { signal: stop });
}

const mask = (text: string): string => text.replaceAll('hunter2', '***');

describe('a worker without a cluster', () => {
  it('starts each retry from the files of the user, and leaves them as they are', () => expectCleanRetries({}));

  it('restores what --setup has left', () =>
    expectCleanRetries({}, '--setup', 'test "$(cat data/b)" = b && mv data/b c && printf b >data/b'));

  it('does not return the partly copied results of a step that has ended meanwhile', async () => {
    const { at, scratch, open } = await projectOf({ a: '' });
    const [workspace] = await open();
    const write = `cd $QUORATE_TEST_OUT; echo 1 | tee log code ${at('written')}`;
    const ended = run(workspace, `${write}; until [ -e ${at('end')} ]; do sleep 0.01; done`);
    await expect.poll(() => existsSync(at('written'))).toBe(true);
    vi.spyOn(ControlShell.prototype, 'run').mockImplementationOnce(async function (this: ControlShell, script) {
      vi.restoreAllMocks();
      writeFileSync(at('end'), '');
      await ended;
      return this.run(script);
    });
    expect(await workspace.mirror(join(scratch, 'mirror'))).toBeNull();
  });

  it('shares dependencies with other workers, but not with the user or with later runs', async () => {
    const { at, open, read } = await projectOf({ 'node_modules/p/index': 'p', 'packages/q/index': 'q' });
    symlinkSync(at('packages/q'), at('node_modules/q'));
    const [one, two] = await open();
    const inode = 'ls -i node_modules/p/index';
    expect((await run(one, inode)).output).toBe((await run(two, inode)).output);
    await run(one, 'chmod u+w node_modules/p/index; for name in p q; do printf x >node_modules/$name/index; done');
    expect(read('node_modules/p/index')).toBe('p');
    expect(read('packages/q/index')).toBe('q');
    expect((await run((await open())[0], 'cat node_modules/*/index')).output).toBe('pq');
    writeFileSync(at('node_modules/p/index'), 'n');
    expect((await run((await open())[0], 'cat node_modules/*/index')).output).toBe('nq');
  });

  it('copies linked dependencies once, even if they contain a link to themselves', async () => {
    const { path: installed } = await projectFolder({ 'node_modules/p/index': 'p', 'node_modules/.cache/a/b': '' });
    const { at, open } = await projectOf({ a: '' });
    for (const link of [at('node_modules'), join(installed, 'node_modules/.cache/a/node_modules')])
      symlinkSync(join(installed, 'node_modules'), link);
    const { output } = await run(
      (await open())[0],
      'cat node_modules/p/index; readlink node_modules/.cache/a/node_modules',
    );
    expect(output).toBe('p../..\n');
  });

  it('gets ignored files and a repository of its own, but not what is too large', async () => {
    const { at, open, notices } = await projectOf({
      '.gitignore': '.env\ntarget\n',
      '.env': 'A=1\n',
      'target/big': '',
    });
    const git = (...args: readonly string[]) =>
      execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@b', ...args], { cwd: at('.'), encoding: 'utf8' });
    git('init', '-q');
    git('commit', '-qm', 'first', '--allow-empty');
    truncateSync(at('target/big'), LIMITS.testIgnoredBytes + 1);
    const { output } = await run((await open())[0], 'cat .env; git log --format=%s; git tag new; ls');
    expect(output).toBe('A=1\nfirst\n');
    expect(git('tag')).toBe('');
    expect(notices).toEqual(['workers do not get target (add --include PATH)']);
  });

  it('is replaced if it cannot be reset', async () => {
    const [one] = await (await projectOf({ 'node_modules/p/index': 'p' })).open();
    await run(one, 'rm -rf node_modules');
    await expect(one.reset(signal)).rejects.toMatchObject({ name: 'WorkerLost', next: 'replace' });
  });

  it('gives up the units that its step has not claimed, and returns the files of a stopped step', async () => {
    const { open, scratch } = await projectOf({ a: '' });
    const [one] = await open();
    const stop = new AbortController();
    const script = `mkdir "$QUORATE_TEST_IN/claim-1"; echo so far >"$QUORATE_TEST_OUT/r"; : >${scratch}/started; sleep 600`;
    const running = run(one, script, stop.signal);
    await expect.poll(() => existsSync(join(scratch, 'started'))).toBe(true);
    expect(await one.claim(0, 4)).toBe(3);
    stop.abort();
    const { exitCode, folder } = await running;
    expect(exitCode).toBeNull();
    expect(readFileSync(join(folder, 'r'), 'utf8')).toBe('so far\n');
    expect(await one.claim(5, 6)).toBe(0);
  });
});

describe('the files that batches write', () => {
  it('update the working copy only where that loses nothing', async () => {
    const old = Object.fromEntries(
      ['same', 'both', 'edited', 'removed', 'obsolete', 'secret', 'moved/a'].map((name) => [name, 'old']),
    );
    const { at, open, read, returned, scratch } = await projectOf(old);
    const workers = await open();
    const files = returned();
    writeFileSync(at('edited'), 'mine');
    execFileSync('sh', ['-c', `rm removed; mv moved ${scratch}; ln -s ${scratch}/moved moved`], { cwd: at('.') });
    const script = `mkdir new; for name in same edited removed new/a moved/a; do printf new >$name; done
printf $QUORATE_TEST_WORKER >both; printf hunter2 >secret; rm obsolete`;
    for (const worker of workers) await files.collect(await run(worker, script), new Map(), mask, 'workingCopy');
    expect((await files.finish()).toSorted()).toEqual([
      'not deleted, although the command alone may delete them: obsolete',
      'not updated, because a link or another kind of file is in their path: moved/a',
      'not updated, because batches wrote different contents: both',
      'not updated, because they contain a secret: secret',
      'not updated, because your files differ from those that the tests started with: edited, removed',
      'updated new/a, same',
    ]);
    expect(['same', 'new/a', 'both', 'edited', 'obsolete', 'secret', 'moved/a'].map(read).join()).toBe(
      'new,new,old,mine,old,old,old',
    );
  });

  it('become masked attachments, without caches, links and what exceeds the limit', async () => {
    const { at, open, returned, scratch } = await projectOf({ expected: 'e' });
    const [one] = await open();
    const files = returned();
    const ran = await run(
      one,
      `echo hunter2 >log; printf '\\377' >shot; ln -s expected link; mkdir .pytest_cache; : >.pytest_cache/v
: >"$QUORATE_TEST_OUT/trace"; dd if=/dev/null of=huge bs=1 seek=${LIMITS.testReturnedBytes + 1}`,
    );
    const attachments = ['shot', 'expected', 'link', '../steps/1/out/trace', '../listing'].map((path) => ({
      name: 'n',
      path,
    }));
    const cases = [{ suite: '', name: 'a', status: 'failed', ms: 0, attachments } as const];
    const collected = await files.collect(ran, new Map([['a', { ms: 0, cases }]]), mask, 'report');
    expect(collected.results.get('a')?.cases[0]?.attachments?.map(({ path }) => path)).toEqual(
      ['shot', 'expected', 'trace'].map((name) => `attachments/1/${name}`),
    );
    expect(collected.attachments).toEqual([{ name: 'log', path: 'attachments/1/log' }]);
    expect(readFileSync(join(scratch, 'attachments/1/log'), 'utf8')).toBe('***\n');
    expect(existsSync(at('log'))).toBe(false);
    expect(await files.finish()).toEqual([
      expect.stringMatching(/testReturnedBytes\): huge$/),
      expect.stringMatching(/not regular files in the project: ..\/listing, link$/),
      expect.stringMatching(/not masked.*: shot$/),
    ]);
  });
});
