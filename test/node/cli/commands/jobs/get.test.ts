import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { lstat, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import {
  answerJson,
  attemptView,
  type FakeHandler,
  JOB_ID,
  jobView,
} from '../../../../support/command-line/fake-api.ts';
import { cleanEnvironment } from '../../../../support/nodes/node-process.ts';
import { QUORATE } from '../../../../support/nodes/program.ts';
import { useFakeCommandLine } from '../../../../support/command-line/use-fake-command-line.ts';

const cli = useFakeCommandLine();
const FILES = [
  { path: 'app', kind: 'file', size: 3, executable: true },
  { path: 'notes', kind: 'file', size: 5, executable: false, mode: '600' },
];

/** @param bytes sends what is in a file */
function left(bytes: FakeHandler): FakeHandler {
  const outputs = { rootDigest: 'sha256:x', entries: 2, bytes: 8 };
  return (request, response) => {
    if (request.path.endsWith(JOB_ID)) return answerJson(response, jobView({ attempts: [attemptView({ outputs })] }));
    if (!request.path.endsWith('/outputs')) return bytes(request, response);
    const wanted = request.query.get('path');
    const items = FILES.filter(({ path }) => wanted === null || path === wanted);
    return answerJson(response, { ...outputs, items, nextCursor: null });
  };
}

describe('quorate get', () => {
  it('keeps the permissions of files', async () => {
    cli.api.handler = left(({ path }, response) => response.end(path.endsWith('app') ? 'run' : 'notes'));
    const app = join(cli.folder, 'app');
    const all = join(cli.folder, 'all');
    expect(await cli.quorate(['get', JOB_ID, 'app', '-o', app])).toMatchObject({ code: 0, stderr: '' });
    expect((await lstat(app)).mode & 0o100).toBe(0o100);
    expect((await cli.quorate(['get', JOB_ID, '-o', all])).code).toBe(0);
    expect((await lstat(join(all, 'app'))).mode & 0o100).toBe(0o100);
    expect((await lstat(join(all, 'notes'))).mode & 0o777).toBe(0o600);
    const notes = join(cli.folder, 'notes');
    expect(await cli.quorate(['get', JOB_ID, 'notes', '-o', notes])).toMatchObject({ code: 0 });
    expect((await lstat(notes)).mode & 0o777).toBe(0o600);
    expect(await readFile(join(all, 'notes'), 'utf8')).toBe('notes');
  });

  it.each([
    jobView({ state: 'running' }),
    jobView({
      state: 'queued',
      attempts: [attemptView({ state: 'preempted', outputs: { rootDigest: 'sha256:x', entries: 1, bytes: 1 } })],
    }),
  ])('creates no folder for a job that is $state', async (job) => {
    cli.api.handler = ({ path }, response) =>
      answerJson(response, path.endsWith(JOB_ID) ? job : { items: [], nextCursor: null });
    const { code, stderr } = await cli.quorate(['get', JOB_ID, '-o', join(cli.folder, 'all')]);
    expect(code).toBe(4);
    expect(stderr).toEqual(expect.stringContaining('has not ended (wrongState)'));
    expect(await readdir(cli.folder)).toEqual([]);
    expect(await cli.quorate(['get', JOB_ID])).toMatchObject({ code: 0, stderr: expect.stringContaining('not ended') });
  });

  it('stays with one attempt, since the next may start meanwhile', async () => {
    cli.api.handler = left((_request, response) => response.end('run'));
    await cli.quorate(['get', JOB_ID, '-o', join(cli.folder, 'all')]);
    const reads = cli.api.requests.filter(({ path }) => path.includes('/outputs'));
    expect(new Set(reads.map(({ query }) => query.get('attempt')))).toEqual(new Set(['1']));
  });

  it.each([
    ['a file', ['notes']],
    ['all of it', []],
  ])('leaves nothing behind when it is interrupted while it writes %s', async (_what, words) => {
    const begun = Promise.withResolvers<void>();
    cli.api.handler = left((_request, response) => {
      response.write('no');
      begun.resolve();
    });
    const child = spawn(QUORATE, ['get', JOB_ID, ...words, '-o', join(cli.folder, 'here')], {
      env: cleanEnvironment({ QUORATE_URL: cli.api.url }),
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const exit = once(child, 'exit');
    const stderr = text(child.stderr);
    await begun.promise;
    child.kill('SIGINT');
    expect(await exit).toEqual([130, null]);
    expect(await stderr).toContain('(interrupted)');
    expect(await readdir(cli.folder)).toEqual([]);
  });
});
