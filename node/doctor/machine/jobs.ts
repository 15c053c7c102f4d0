import { existsSync, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { type Isolation, isolationLabel, OFFERED } from '../../../src/jobs/isolation.ts';
import type { NodeWarningCode } from '../../platform/node-warnings.ts';
import type { OfferedIsolations } from '../../runner/index.ts';
import { checkSettings, defaultIsolationOf, hasRootJobs, type RunnerConfig } from '../../worker/index.ts';
import {
  asRoot,
  withAlternatives,
  type Finding,
  moveDataRepair,
  okFinding,
  problemFinding,
  type SuggestedRepair,
  repair,
  skippedFinding,
  warningFinding,
  shellWord,
} from '../report/finding.ts';
import { isolationRepair, limitsRepair, type RepairContext, REPORT_BUG_REPAIR } from '../report/job-repairs.ts';
import { nearestExisting } from './data-folder.ts';

/**
 * What the cluster reports about the runner that runs on this machine now. It may differ from the doctor's own results,
 * because a service can have other rights than a shell.
 */
export interface RunningRunner {
  readonly labels: Readonly<Record<string, string>>;
  /** Why limits are not enforced, or null if all of them are. */
  readonly unenforced: string | null;
}

export interface JobFacts extends RepairContext {
  readonly runner: RunnerConfig;
  readonly tried: OfferedIsolations;
  readonly running: RunningRunner | null;
  /** The isolations whose trial failed at the start of the node or worker that runs now. */
  readonly failedAtStart: readonly Isolation[];
  /** The result of `showsAllChanges` for the data folder. */
  readonly canKeepInputs: boolean;
}

const JOB = { sandbox: 'a job in a sandbox', image: 'a job in a container' } as const;

export function isolationFinding(isolation: 'sandbox' | 'image', facts: JobFacts): Finding {
  const { runner, tried, running } = facts;
  if (!runner.isolations.includes(isolation)) return skippedFinding(isolation, '--isolation does not allow it');
  if (running?.labels[isolationLabel(isolation)] === OFFERED && !tried.isolations.includes(isolation)) {
    return skippedFinding(
      isolation,
      `the running node offers it, but it fails in this terminal: ${tried.missing[isolation]}`,
    );
  }
  const report = runner.namedIsolations.includes(isolation) ? problemFinding : warningFinding;
  const reason = tried.missing[isolation];
  if (reason !== undefined) {
    const remedy = isolationRepair(reason, facts) ?? disallow(isolation, facts);
    return report(isolation, `${JOB[isolation]} cannot run: ${reason}`, remedy);
  }
  if (!tried.isolations.includes(isolation)) return skippedFinding(isolation, 'its trial did not end in time');
  const worksInRunningNode =
    running === null ? !facts.failedAtStart.includes(isolation) : running.labels[isolationLabel(isolation)] === OFFERED;
  if (worksInRunningNode) return workingFinding(isolation, facts);
  return report(
    isolation,
    `${JOB[isolation]} ran here, but the running node does not offer that; runner/runner.log in its folder says why`,
    repair(
      'if the cause is gone, restart the node with its runner process, which ends its jobs',
      asRoot(`systemctl kill ${facts.start === 'quorate up' ? 'quorate' : 'quorate-worker'}`),
    ),
  );
}

function workingFinding(isolation: 'sandbox' | 'image', { canKeepInputs, start }: JobFacts): Finding {
  if (canKeepInputs) return okFinding(isolation, `${JOB[isolation]} ran`);
  return warningFinding(
    isolation,
    `${JOB[isolation]} ran, but large inputs are written again for each job, because this file system does not show every change of a file`,
    moveDataRepair('a data folder on ext4, XFS, Btrfs or F2FS', start),
  );
}

/** Returns a repair that turns off one isolation. It keeps the others, and never makes the default weaker. */
function disallow(isolation: 'sandbox' | 'image', { runner, start }: JobFacts): SuggestedRepair {
  const others = runner.isolations.filter((other) => other !== isolation);
  if (others.length === 0 || defaultIsolationOf(others) !== defaultIsolationOf(runner.isolations))
    return REPORT_BUG_REPAIR;
  const flags = others.map((other) => `--isolation ${other}`).join(' ');
  return repair(`if you need no ${isolation} jobs here, do not allow them`, `${start} … ${flags}`);
}

export function limitsFinding(facts: JobFacts): Finding {
  const { tried, running } = facts;
  const reason = running === null ? (tried.unenforced ?? null) : running.unenforced;
  if (reason !== null) return warningFinding('limits', reason, limitsRepair(reason, facts));
  return okFinding('limits', 'limits of memory, CPU and processes can be set');
}

/**
 * Checks that the user and the folders of jobs are usable.
 * @param trial the folder that stands in for a data folder that does not exist yet
 */
export async function checkJobSettings(
  runner: RunnerConfig,
  { dataDir, keyFiles, start }: RepairContext & { readonly dataDir: string; readonly keyFiles: readonly string[] },
  trial: string,
): Promise<readonly Finding[]> {
  const found: Finding[] = [];
  const repairOf = (code: NodeWarningCode): SuggestedRepair => {
    if (code === 'jobUserBlocked') {
      const [first, ...rest] = openingCommands(dataDir);
      const elsewhere = moveDataRepair('another data folder, such as one in /var/lib', start);
      if (first === undefined) return elsewhere;
      return withAlternatives(repair('let other users pass through', first, ...rest), elsewhere);
    }
    if (code === 'keyInSandbox') return repair('move the key, and change its setting', asRoot('mv KEY /etc/quorate/'));
    const paths = runner.sandboxPaths.filter((path) => statSync(path, { throwIfNoEntry: false }) === undefined);
    return repair('if the path is correct, create the folder', asRoot(`mkdir -p ${paths.map(shellWord).join(' ')}`));
  };
  const set = (code: NodeWarningCode, detail: string | null): void => {
    const reason = detail ?? (code === 'jobUserBlocked' ? whyParentCloses(dataDir, runner) : null);
    if (reason !== null) found.push(problemFinding('jobs', reason, repairOf(code)));
  };
  await checkSettings({ set }, { ...runner, dataDir: existsSync(dataDir) ? dataDir : trial, keyFiles });
  if (hasRootJobs({ mode: 'up', runner })) {
    const opening = runner.isolations.includes('process') ? openingCommands(dataDir) : [];
    const [first, ...rest] = [...opening, `${start} … --job-user nobody`];
    const passage = opening.length === 0 ? '' : '; let other users pass through, or keep the data in /var/lib';
    const remedy = repair(`choose another user, or root if that is intended${passage}`, first, ...rest);
    found.push(warningFinding('jobs', 'jobs run as root, and can read the keys in the data folder', remedy));
  }
  return found.length > 0 ? found : [okFinding('jobs', 'the user and the folders of jobs are usable')];
}

/**
 * Returns why jobs could not reach a data folder whose parent does not exist yet, or null if they could. A node creates
 * missing parent folders with access for its own user only, which locks out the user of `--job-user`.
 */
function whyParentCloses(dataDir: string, { jobUser }: RunnerConfig): string | null {
  const parent = dirname(dataDir);
  if (existsSync(parent) || jobUser === 'root' || jobUser === '0') return null;
  return `${parent} would be created for root only, so jobs of --job-user could not reach their folders`;
}

/** Returns the commands that let another user reach the data folder. */
function openingCommands(dataDir: string): readonly string[] {
  const parent = dirname(dataDir);
  const existing = realpathSync(nearestExisting(dataDir));
  const above = [...foldersAbove(existing), ...(existsSync(dataDir) ? [] : [existing])];
  const closed = above.filter((folder) => (statSync(folder).mode & 0o001) === 0);
  return [
    ...(closed.length === 0 ? [] : [`chmod o+x ${closed.map(shellWord).join(' ')}`]),
    ...(existsSync(parent) ? [] : [`install -d -m 755 ${shellWord(parent)}`]),
  ];
}

function foldersAbove(path: string): readonly string[] {
  return dirname(path) === path ? [] : [...foldersAbove(dirname(path)), dirname(path)];
}
