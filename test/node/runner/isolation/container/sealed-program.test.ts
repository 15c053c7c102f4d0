import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sealProgram } from '../../../../../node/runner/isolation/container/sealed-program.ts';
import { tempFolder } from '../../../server/storage/temp-folder.ts';

test.runIf(process.platform === 'linux')(
  'a sealed program cannot be changed, and is replaced by an upgrade',
  async () => {
    const path = join(await tempFolder(), 'program');
    copyFileSync('/bin/echo', path);
    const program = await sealProgram(path);
    const run = () => execFileSync(program().replace('self', String(process.pid)), ['-n', 'x'], { encoding: 'utf8' });
    expect(run()).toBe('x');
    expect(() => writeFileSync(program(), 'y')).toThrow('EPERM');
    writeFileSync(`${path}.new`, '#!/bin/sh\necho new\n');
    chmodSync(`${path}.new`, 0o755);
    renameSync(`${path}.new`, path);
    expect(run()).toBe('new\n');
    rmSync(path);
    expect(run()).toBe('new\n');
  },
);
