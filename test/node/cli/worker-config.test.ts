import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { WorkerFlagValues } from '../../../node/cli/commands/node/node-commands.ts';
import { workerConfig } from '../../../node/cli/commands/node/worker-config.ts';
import { ProgramOutput } from '../../../node/cli/terminal/program-output.ts';
import { PROGRAM } from '../../../node/program.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

function configOf(options: WorkerFlagValues, env: Readonly<Record<string, string>> = {}) {
  const output = new ProgramOutput(new Writable());
  const stdin = Readable.from([Buffer.from('qt_piped\n')]);
  const context = {
    env,
    stdin,
    stdout: output,
    stderr: output,
    onSignal: () => () => {},
    onExit: () => () => {},
    program: PROGRAM,
  };
  return workerConfig(context, { url: ['127.0.0.1:1'], ...options });
}

describe('the settings of a worker', () => {
  it('come from flags before variables, and not from those of a node', async () => {
    const env = {
      QUORATE_CPU: '2',
      QUORATE_LABEL: 'a=b',
      QUORATE_MAX_JOBS: '1',
      QUORATE_MAX_AGE: '1h',
      QUORATE_HTTP: '?',
    };
    expect(await configOf({ cpu: '3', maxAge: '1m', token: '@-' }, env)).toMatchObject({
      urls: ['http://127.0.0.1:1'],
      runner: { cpu: 3, labels: { a: 'b' } },
      maxJobs: 1,
      maxAgeMs: 60_000,
      poolToken: 'qt_piped',
      keyFiles: [],
      spot: null,
    });
  });

  it('name the file of the token as one that jobs must not read', async () => {
    const { path, remove } = await makeTempFolder('worker-config');
    onTestFinished(remove);
    const file = join(path, 'token');
    writeFileSync(file, 'qt_stored');
    expect(await configOf({ token: `@${file}` })).toMatchObject({ poolToken: 'qt_stored', keyFiles: [file] });
  });

  it.each<[WorkerFlagValues, RegExp]>([
    [{ url: [] }, /needs the address/],
    [{ url: ['ftp://me:secret@member.test'] }, /^invalid node address: (?!.*secret)/],
    [{ token: 'a b' }, /invalid characters/],
    [{ token: '@/nonexistent/token' }, /does not exist/],
    [{ ca: import.meta.filename }, /no certificate/],
    [{ cpu: 'many' }, /--cpu/],
    [{ deadline: '10s' }, /more than 20s/],
    [{ deadline: '2001-01-01T00:00:00Z' }, /more than 20s/],
    [{ deadline: '2099-01-01T00:00:00' }, /must be a duration/],
    [{ deadline: '2001-01-01 00:00 +0100' }, /more than 20s/],
    [{ spot: 'http://127.0.0.1:1' }, /aws, gcp or azure/],
    [{ idleExit: '0s' }, /--idle-exit/],
    [{ maxJobs: '0' }, /--max-jobs/],
  ])('refuse %o', async (options, message) => {
    await expect(configOf(options)).rejects.toThrow(message);
  });
});
