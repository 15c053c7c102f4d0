import { spawn } from 'node:child_process';
import { chmodSync, chownSync, closeSync, existsSync, mkdirSync, mkdtempSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { runnerLayout, runnerRoot } from '../../../../node/platform/attempts/attempt-layout.ts';
import { isAlive } from '../../../../node/runner/processes/process-identity.ts';
import { readRunnerFile } from '../../../../node/runner/folders/runner-file.ts';
import type { RunnerOptions } from '../../../../node/runner/runner-options.ts';
import { asUserWithoutRoot, USER } from '../../../support/user-without-root.ts';
import { until } from '../support.ts';

const ROOT = join(import.meta.dirname, '../../../..');
const PROGRAM = join(ROOT, 'node/runner/main.ts');
/** Node.js starts in half the time with its compiled code, which each user has to store itself. */
const CACHE = join(ROOT, 'node_modules/.cache/quorate-of-user');

/** Starts a runner process without root, which `connectNode` then finds. */
export async function startRunnerOfUser(dataDir: string, options: Partial<RunnerOptions> = {}): Promise<void> {
  const layout = runnerLayout(runnerRoot(dataDir));
  for (const path of [layout.root, CACHE]) mkdirSync(path, { recursive: true });
  for (const path of [dataDir, layout.root, CACHE]) chownSync(path, USER.uid, USER.uid);
  const place = mkdtempSync(join(dataDir, 'user-'));
  chmodSync(place, 0o755);
  const log = openSync(layout.logFile, 'a');
  const command = [process.execPath, '--disable-warning=ExperimentalWarning', PROGRAM, '--dir', layout.root];
  const [program, ...args] = [...asUserWithoutRoot(place), ...command, '--options', JSON.stringify(options)];
  const env = { PATH: process.env['PATH'], NODE_COMPILE_CACHE: CACHE };
  spawn(program, args, { env, detached: true, stdio: ['ignore', log, log] }).unref();
  closeSync(log);
  await until(() => {
    const file = readRunnerFile(layout.lockFile);
    return file !== null && isAlive(file) && existsSync(file.socket);
  });
}
