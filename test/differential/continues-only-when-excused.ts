import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { startHere } from '../support/command-line/command-here.ts';
import { projectFolder } from '../support/workloads/project-folder.ts';
import type { TWO_PARTS } from './java-suites.ts';

/** Tests that a build goes on after its failed tests only if all of them are quarantined. */
export function continuesOnlyWhenExcused({
  files,
  command,
  env,
  folder,
}: (typeof TWO_PARTS)['maven' | 'gradle']): void {
  it.for([
    ['p.ATest#known*', false],
    [folder, true],
    ['p.ATest#known*\n*#other*', true],
  ] as const)('with the quarantine %j, going on is %s', { timeout: 300_000 }, async ([known, goesOn]) => {
    const [project, shared] = await Promise.all([projectFolder(files), projectFolder({ known })]);
    const flags = ['-C', project.path, '--local', '--no-history', '--workers', '1', '--retries', '0'];
    const variables = { ...env, PATH: process.env['PATH']!, SHARED: shared.path };
    const args = ['test', ...flags, '--quarantine', join(shared.path, 'known'), '--', ...command];
    const { code, stdout, stderr } = await startHere(args, variables).ended;
    expect({ code, goesOn: existsSync(join(shared.path, 'later')) }, stdout + stderr).toEqual({
      code: goesOn ? 0 : 1,
      goesOn,
    });
  });
}
