import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { attemptLayout, runnerLayout } from '../../../../node/platform/attempts/attempt-layout.ts';
import { disownCopiedRunner } from '../../../../node/runner/attempts/copied-runner-folder.ts';
import { identifyProcess } from '../../../../node/runner/processes/process-identity.ts';
import { jobId } from '../../../src/builders.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';

const ATTEMPT = { job: jobId(1), attempt: 1 };

/** The folder of a live runner process with one attempt, and a free path next to it. */
async function setUp() {
  const parent = await tempFolder();
  const original = runnerLayout(join(parent, 'original'));
  const attempt = attemptLayout(original.attempts, ATTEMPT);
  mkdirSync(attempt.root, { recursive: true });
  const runner = spawn('sleep', ['600'], { cwd: original.root });
  onTestFinished(() => void runner.kill());
  await once(runner, 'spawn');
  writeFileSync(original.lockFile, JSON.stringify({ ...identifyProcess(runner.pid ?? 0), socket: 'socket' }));
  writeFileSync(attempt.meta, '');
  writeFileSync(join(original.root, 'groups'), '');
  return { original, other: runnerLayout(join(parent, 'other')) };
}

describe.runIf(process.platform === 'linux')('the folder of a live runner process', () => {
  it('names no process of the original in a copy', async () => {
    const { original, other } = await setUp();
    cpSync(original.root, other.root, { recursive: true });
    expect(disownCopiedRunner(other)).toBe(true);
    const names = [other.lockFile, join(other.root, 'groups'), attemptLayout(other.attempts, ATTEMPT).meta];
    expect(names.filter((path) => existsSync(path))).toEqual([]);
  });

  it('is no copy where it is, or after a rename', async () => {
    const { original, other } = await setUp();
    expect(disownCopiedRunner(original)).toBe(false);
    renameSync(original.root, other.root);
    expect(disownCopiedRunner(other)).toBe(false);
  });
});
