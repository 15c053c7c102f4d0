import { existsSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import type { NodeWarnings } from '../../platform/node-warnings.ts';
import { runTool } from '../../platform/run-tool.ts';
import { becomeUser, findJobAccount, howShown, shownFolders } from '../../runner/index.ts';
import type { RunnerConfig } from './machine.ts';

const TRIAL_MS = 10_000;

export interface CheckedSettings extends Pick<RunnerConfig, 'isolations' | 'jobUser' | 'sandboxPaths'> {
  readonly dataDir: string;
  /** Files outside of the data folder that no job may read. */
  readonly keyFiles: readonly string[];
}

/**
 * Warns about settings for jobs that do not work as intended on this machine.
 * @throws a system error
 */
export async function checkSettings(
  warnings: Pick<NodeWarnings, 'set'>,
  settings: CheckedSettings,
  uid = process.getuid?.(),
): Promise<void> {
  const { isolations, jobUser, sandboxPaths: added, dataDir, keyFiles } = settings;
  if (isolations.includes('sandbox')) {
    const missing = added.filter((path) => !existsSync(path)).join(', ');
    if (missing !== '')
      warnings.set('sandboxPathMissing', `--sandbox-path names what the node cannot find: ${missing}`);
    const folders = uid === 0 ? [] : shownFolders({ user: 'node', dataDir, added });
    const shown = [...new Set(keyFiles)].filter((file) => howShown(folders, file) === 'itself').join(', ');
    const detail = `jobs in sandboxes can read ${shown}: keep keys in the data folder or in /etc`;
    if (shown !== '') warnings.set('keyInSandbox', detail);
  }
  if (jobUser !== null && isolations.includes('process')) {
    warnings.set('jobUserBlocked', await tryJobUser(jobUser, dataDir));
  }
}

/**
 * Returns a warning if the job user cannot reach the data folder, and otherwise null. The runner process opens the data
 * folder itself to that user, but not the folders above it.
 */
async function tryJobUser(user: string, dataDir: string): Promise<string | null> {
  const above = dirname(realpathSync(dataDir));
  const command = [...becomeUser(findJobAccount(user), 'asItsPrograms'), '/bin/sh', '-c', 'cd "$0"', above];
  const { error, stderr } = await runTool(command, { env: {}, timeoutMs: TRIAL_MS });
  if (error === null) return null;
  const reason = stderr.trim() || error.message;
  return `jobs of --job-user ${user} cannot reach their folders (${reason}): every folder above the data folder needs chmod o+x`;
}
