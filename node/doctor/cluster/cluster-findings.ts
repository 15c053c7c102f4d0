import type { BackupScheduleView, BackupsView } from '../../../src/api/views/backup-view.ts';
import type { PoolView } from '../../../src/api/views/pool-view.ts';
import type { ClusterView, NodeWarningView, RunnerView } from '../../../src/api/views/views.ts';
import { formatCount, formatShortDuration } from '../../../src/api/wording/format.ts';
import { ApiError } from '../../../src/client/http/client-error.ts';
import {
  type CheckName,
  type Finding,
  okFinding,
  problemFinding,
  repair,
  skippedFinding,
  warningFinding,
  shellWord,
} from '../report/finding.ts';
import { withMemberId, START_OR_REMOVE_REPAIR, severityAndRepairOf } from '../report/warning-repairs.ts';
import { bucketFindings } from './bucket-findings.ts';
import type { ClusterFacts } from './reach-cluster.ts';

const CLUSTER_CHECKS: readonly CheckName[] = ['cluster', 'versions', 'runners', 'pools', 'backup'];

/** The age above which the last backup causes a warning. A weekly schedule stays below it. */
const OLD_BACKUP_MS = 8 * 24 * 60 * 60 * 1000;

/** The version and the time of the program that judges the cluster. */
export interface ClusterViewer {
  /** The version of this program. */
  readonly version: string;
  readonly now: number;
}

/** Returns a `skipped` finding for each check of the cluster. */
export function clusterSkipped(reason: string): readonly Finding[] {
  return CLUSTER_CHECKS.map((check) => skippedFinding(check, reason));
}

export function clusterFindings({ view, runners, pools }: ClusterFacts, viewer: ClusterViewer): readonly Finding[] {
  if (view instanceof Error) return [unreadable(view), ...clusterSkipped('the state of the cluster could not be read')];
  const refused = view.nodeWarnings?.find(({ member, code }) => member === view.node && code === 'keyRefused');
  // A node whose cluster key is refused sees the other members as lost. The other checks are skipped, because their
  // repairs for lost members would split the cluster.
  if (refused !== undefined) {
    const others = CLUSTER_CHECKS.slice(1).map((check) =>
      skippedFinding(check, 'the state of this node may be outdated'),
    );
    return [toFinding(withMember(refused)), ...others];
  }
  return [
    ...warningFindings(view),
    versionFinding(view, viewer.version),
    runners instanceof Error ? skippedFinding('runners', runners.message) : runnerFinding(view, runners, pools),
    ...(pools instanceof Error ? [skippedFinding('pools', pools.message)] : poolFindings(pools)),
    ...bucketFindings(view),
    backupFinding(view.backups, viewer.now),
  ];
}

function unreadable(error: Error): Finding {
  if (!(error instanceof ApiError) || ![401, 403].includes(error.status)) {
    const remedy = repair('check that node on its machine', 'quorate doctor --data FOLDER');
    return problemFinding('address', `the node does not report the state of the cluster: ${error.message}`, remedy);
  }
  const how = 'use the token of an operator or administrator, such as that of the first node';
  return problemFinding('token', error.message, repair(how, 'export QUORATE_TOKEN=$(cat FOLDER/admin.token)'));
}

function withMember(one: NodeWarningView): NodeWarningView {
  return { ...one, detail: `${one.member}: ${one.detail}` };
}

function toFinding(one: Parameters<typeof severityAndRepairOf>[0]): Finding {
  return { check: 'cluster', detail: one.detail, ...severityAndRepairOf(one) };
}

function warningFindings(view: ClusterView): readonly Finding[] {
  const { warnings, advice = [], nodeWarnings = [], members, leader, faultTolerance } = view;
  const ofNodes = nodeWarnings.map(withMember);
  const found = [...warnings, ...ofNodes, ...advice].map(toFinding);
  for (const { id } of members.filter(({ role, health }) => role !== 'voter' && health === 'unreachable')) {
    found.push(warningFinding('cluster', `the learner ${id} is unreachable`, withMemberId(START_OR_REMOVE_REPAIR, id)));
  }
  if (leader === null && !warnings.some(({ code }) => code === 'quorumLost')) {
    const remedy = repair(
      'if that lasts, check the disk and the addresses of each voter',
      'quorate doctor --data FOLDER',
    );
    found.push(problemFinding('cluster', 'the cluster has no leader', remedy));
  }
  if (found.some(({ status }) => status === 'problem')) return found;
  const survives = `survives the loss of ${formatCount(faultTolerance, 'voter')}`;
  return [
    okFinding('cluster', `it has ${formatCount(members.length, 'member')} and a leader, and ${survives}`),
    ...found,
  ];
}

function versionFinding({ members, level = 1, upgrade = null }: ClusterView, own: string): Finding {
  const byVersion = Map.groupBy(members, ({ version }) => version);
  const [version] = byVersion.keys();
  const install = (how: string) => repair(how, 'apt-get install ./PACKAGE');
  if (byVersion.size > 1) {
    const list = [...byVersion].map(([one, those]) => `${one} on ${those.map(({ id }) => id).join(', ')}`).join('; ');
    const remedy = install('install the newest on the others, one at a time (docs/operations/upgrading.md)');
    return warningFinding('versions', `the members run different versions: ${list}`, remedy);
  }
  if (upgrade !== null && upgrade.tooOld.length === 0) {
    const detail = `all members run ${version}, but the cluster is still at level ${level} of ${upgrade.level}`;
    return warningFinding(
      'versions',
      detail,
      repair('finish the upgrade, which cannot be undone', 'quorate cluster upgrade'),
    );
  }
  if (version === own) return okFinding('versions', `all members run ${own}, at level ${level}`);
  return warningFinding(
    'versions',
    `the members run ${version}, and this program is ${own}`,
    install('install the same version'),
  );
}

function runnerFinding({ leader }: ClusterView, runners: readonly RunnerView[], pools: ClusterFacts['pools']): Finding {
  if (leader === null) return skippedFinding('runners', 'their state is unknown without a leader');
  const ready = runners.filter(({ state, paused, stopped }) => state === 'ready' && !paused && !stopped);
  if (ready.length > 0) return okFinding('runners', `${ready.length} of ${runners.length} can get jobs`);
  if (!(pools instanceof Error) && pools.some(({ state }) => state === 'active')) {
    return okFinding('runners', 'none is ready, but a pool starts machines for jobs');
  }
  const drained = runners.find(({ state }) => state === 'draining');
  const remedy =
    drained === undefined
      ? repair('add a worker; this prints the command for its machine', 'quorate token create --worker --pool POOL')
      : repair('return a drained one to service', `quorate runner undrain ${shellWord(drained.id)}`);
  return problemFinding('runners', 'no runner can get jobs, so all jobs wait', remedy);
}

function poolFindings(pools: readonly PoolView[]): readonly Finding[] {
  if (pools.length === 0) return [skippedFinding('pools', 'the cluster has none')];
  const found = pools.flatMap(({ name, state, manager, problem: failure, mismatch, settings }): Finding[] => {
    const resume = `quorate pool resume ${shellWord(name)}`;
    if (state === 'paused')
      return [warningFinding('pools', `${name} is paused`, repair('let it start machines', resume))];
    if (manager === null) {
      const remedy = repair('restart a member with that engine', `quorate up … ${engineFlag(settings.driver)}`);
      return [problemFinding('pools', `no live member has the engine of ${name}`, remedy)];
    }
    if (failure !== null) {
      return [
        problemFinding(
          'pools',
          `${name}: ${failure.message}`,
          repair('remove the cause, and try again at once', resume),
        ),
      ];
    }
    const remedy = repair('correct its settings', `quorate pool set ${shellWord(name)} FILE`);
    return mismatch === null ? [] : [problemFinding('pools', `${name}: ${mismatch}`, remedy)];
  });
  return found.length > 0 ? found : [okFinding('pools', `${formatCount(pools.length, 'pool')} without a problem`)];
}

/**
 * Returns the flag that gives a member the engine of a pool. `--engine` suffices only for an engine that is named after
 * its kind and needs no settings. The kinds `command` and `fleeting` always need settings.
 */
function engineFlag({ kind, engine = kind }: PoolView['settings']['driver']): string {
  const needsSettings = kind === 'command' || kind === 'fleeting';
  if (engine === kind && !needsSettings) return `--engine ${kind}`;
  return `--engines '{"${engine}": {"kind": "${kind}"${needsSettings ? ', SETTINGS' : ''}}}'`;
}

export function backupFinding(backups: BackupsView | undefined, now: number): Finding {
  if (backups === undefined) return skippedFinding('backup', 'the cluster records backups only from level 3 on');
  const { lastSuccess, lastFailure, schedule } = backups;
  const ago = (at: string): string => `${formatShortDuration(now - Date.parse(at))} ago`;
  const setSchedule = repair('let the cluster make complete backups', scheduleCommand(schedule));
  // A failed schedule is reported first, because a later manual backup does not repair it.
  if (typeof schedule?.last?.error === 'string') {
    const { id, at, error } = schedule.last;
    const detail = `the scheduled backup to ${schedule.target} ${id === null ? 'failed' : 'had an error'} ${ago(at)}: ${error}`;
    return problemFinding('backup', detail, {
      ...setSchedule,
      how: 'remove the cause, or correct the target or its credentials',
    });
  }
  if (lastFailure !== null && (lastSuccess === null || lastFailure.at >= lastSuccess.at)) {
    const { at, scope, target, error } = lastFailure;
    const again = `quorate backup ${scope === 'full' ? '--full ' : ''}${shellWord(target)}`;
    const detail = `the backup to ${target} ${at === lastSuccess?.at ? 'had an error' : 'failed'} ${ago(at)}: ${error}`;
    return problemFinding('backup', detail, repair('remove the cause, and make it again', again));
  }
  if (schedule?.state === 'paused') {
    return warningFinding(
      'backup',
      'the schedule is paused, because the cluster was restored or recovered',
      setSchedule,
    );
  }
  if (lastSuccess === null) {
    const first = repair('make the first one now', 'quorate backup --full TARGET');
    return warningFinding('backup', 'no backup of this cluster is recorded', schedule === null ? setSchedule : first);
  }
  const last = `the last backup was made ${ago(lastSuccess.at)}, to ${lastSuccess.target}`;
  if (now - Date.parse(lastSuccess.at) > OLD_BACKUP_MS) return warningFinding('backup', last, setSchedule);
  if (lastSuccess.scope === 'state' && schedule === null) {
    return warningFinding('backup', `${last}, and has no images, caches, logs or outputs`, setSchedule);
  }
  return okFinding('backup', last);
}

/** Returns the command that sets the schedule. It repeats all existing settings, because the command replaces them. */
function scheduleCommand(schedule: BackupScheduleView | null): string {
  if (schedule === null) return 'quorate backup schedule set TARGET --cron @daily --keep 7 --passphrase-file FILE';
  const { target, cron, timeZone, keep, hasPassphrase, hasCredentials } = schedule;
  return [
    `quorate backup schedule set ${shellWord(target)} --cron ${shellWord(cron)} --time-zone ${shellWord(timeZone)}`,
    ...(keep === null ? [] : [`--keep ${keep}`]),
    ...(hasPassphrase ? ['--passphrase-file FILE'] : []),
    ...(target.startsWith('s3:') && !hasCredentials ? ['--member-credentials'] : []),
  ].join(' ');
}
