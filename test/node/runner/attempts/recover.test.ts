import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { attemptLayout, runnerLayout } from '../../../../node/platform/attempts/attempt-layout.ts';
import { writeOutcome } from '../../../../node/runner/folders/outcome-file.ts';
import { identifyProcess } from '../../../../node/runner/processes/process-identity.ts';
import { removeInterrupted } from '../../../../node/runner/attempts/recover.ts';
import type { Incarnation } from '../../../../src/base/ids.ts';
import { randomJob, silent, tempDataDir } from '../support.ts';

const incarnation = 'i' as Incarnation;
const dependencies = { logger: silent, remove: (path: string) => rm(path, { recursive: true, force: true }) };
const end = { outcome: 'succeeded', exitCode: 0, signal: null, reason: null, usage: null } as const;

test('only files of interrupted attempts are removed, and only when their runner process is gone', async () => {
  const runner = runnerLayout(join(tempDataDir(), 'other'));
  const [interrupted, ended] = [1, 2].map((attempt) => {
    const layout = attemptLayout(runner.attempts, { job: randomJob(), attempt });
    mkdirSync(layout.work, { recursive: true });
    writeFileSync(join(layout.work, 'file'), '');
    writeFileSync(layout.stdout, 'output');
    return layout;
  }) as [ReturnType<typeof attemptLayout>, ReturnType<typeof attemptLayout>];
  writeOutcome(ended, { startedAt: 1, endedAt: 2, end, incarnation });
  const own = { ...identifyProcess(process.pid), incarnation, socket: '' };
  writeFileSync(runner.lockFile, JSON.stringify(own));
  await removeInterrupted(dependencies, runner);
  expect(existsSync(interrupted.work)).toBe(true);
  writeFileSync(runner.lockFile, JSON.stringify({ ...own, startTime: 'earlier' }));
  await removeInterrupted(dependencies, runner);
  expect([interrupted.work, interrupted.stdout, ended.work].map((path) => existsSync(path))).toEqual([
    false,
    true,
    true,
  ]);
});
