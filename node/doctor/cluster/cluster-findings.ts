import type { BackupScheduleView, BackupsView } from '../../../src/api/views/backup-view.ts';
import type { PoolView } from '../../../src/api/views/pool-view.ts';
import type { ClusterView, NodeWarningView, RunnerView } from '../../../src/api/views/views.ts';
import { formatCount, formatDuration } from '../../../src/api/wording/format.ts';
import { ApiError } from '../../../src/client/http/client-error.ts';
import { type CheckName, type Finding, ok, problem, repair, skipped, warning, word } from '../report/finding.ts';
import { forMember, START_OR_REMOVE, treatmentOf } from '../report/warning-repairs.ts';
import { bucketFindings } from './bucket-findings.ts';
import type { ClusterFacts } from './reach-cluster.ts';

const CLUSTER_CHECKS: readonly CheckName[] = ['cluster', 'versions', 'runners', 'pools', 'backup'];

/** The age above which the last backup causes a warning. A weekly schedule stays below it. */
const OLD_BACKUP_MS = 8 * 24 * 60 * 60 * 1000;

/** The version and the time of the program that judges the cluster. */
export interface Viewer {
  /** The version of this program. */
  readonly version: string;
  readonly now: number;
}

export function clusterSkipped(reason: string): readonly Finding[] {
  return CLUSTER_CHECKS.map((check) => skipped(check, reason));
}

export function clusterFindings({ view, runners, pools }: ClusterFacts, viewer: Viewer): readonly Finding[] {
  if (view instanceof Error) return [unreadable(view), ...clusterSkipped('the state of the cluster could not be read')];
  const refused = view.nodeWarnings?.find(({ member, code }) => member === view.node && code === 'keyRefused');
  // A node whose key is refused sees the others as lost, and the repairs for lost members would split the cluster.
  if (refused !== undefined) {
    const others = CLUSTER_CHECKS.slice(1).map((check) => skipped(check, 'the state of this node may be outdated'));
    return [toFinding(withMember(refused)), ...others];
  }
  return [
    ...warningFindings(view),
    versionFinding(view, viewer.version),
    runners instanceof Error ? skipped('runners', runners.message) : runnerFinding(view, runners, pools),
    ...(pools instanceof Error ? [skipped('pools', pools.message)] : poolFindings(pools)),
    ...bucketFindings(view),
    backupFinding(view.backups, viewer.now),
  ];
}

function unreadable(error: Error): Finding {
  if (!(error instanceof ApiError) || ![401, 403].includes(error.status)) {
    const remedy = repair('check that node on its machine', 'quorate doctor --data FOLDER');
    return problem('address', `the node does not report the state of the cluster: ${error.message}`, remedy);
  }
  const how = 'use the token of an operator or administrator, such as that of the first node';
  return problem('token', error.message, repair(how, 'export QUORATE_TOKEN=$(cat FOLDER/admin.token)'));
}

function withMember(one: NodeWarningView): NodeWarningView {
  return { ...one, detail: `${one.member}: ${one.detail}` };
}

function toFinding(one: Parameters<typeof treatmentOf>[0]): Finding {
  return { check: 'cluster', detail: one.detail, ...treatmentOf(one) };
}

function warningFindings(view: ClusterView): readonly Finding[] {
  const { warnings, advice = [], nodeWarnings = [], members, leader, faultTolerance } = view;
  const ofNodes = nodeWarnings.map(withMember);
  const found = [...warnings, ...ofNodes, ...advice].map(toFinding);
  for (const { id } of members.filter(({ role, health }) => role !== 'voter' && health === 'unreachable')) {
    found.push(warning('cluster', `the learner ${id} is unreachable`, forMember(START_OR_REMOVE, id)));
  }
  if (leader === null && !warnings.some(({ code }) => code === 'quorumLost')) {
    const remedy = repair(
      'if that lasts, check the disk and the addresses of each voter',
      'quorate doctor --data FOLDER',
    );
    found.push(problem('cluster', 'the cluster has no leader', remedy));
  }
  if (found.some(({ status }) => status === 'problem')) return found;
  const survives = `survives the loss of ${formatCount(faultTolerance, 'voter')}`;
  return [ok('cluster', `it has ${formatCount(members.length, 'member')} and a leader, and ${survives}`), ...found];
}

function versionFinding({ members, level = 1, upgrade = null }: ClusterView, own: string): Finding {
  const byVersion = Map.groupBy(members, ({ version }) => version);
  const [version] = byVersion.keys();
  const install = (how: string) => repair(how, 'apt-get install ./PACKAGE');
  if (byVersion.size > 1) {
    const list = [...byVersion].map(([one, those]) => `${one} on ${those.map(({ id }) => id).join(', ')}`).join('; ');
    const remedy = install('install the newest on the others, one at a time (docs/operations/upgrading.md)');
    return warning('versions', `the members run different versions: ${list}`, remedy);
  }
  if (upgrade !== null && upgrade.tooOld.length === 0) {
    const detail = `all members run ${version}, but the cluster is still at level ${level} of ${upgrade.level}`;
    return warning('versions', detail, repair('finish the upgrade, which cannot be undone', 'quorate cluster upgrade'));
  }
  if (version === own) return ok('versions', `all members run ${own}, at level ${level}`);
  return warning(
    'versions',
    `the members run ${version}, and this program is ${own}`,
    install('install the same version'),
  );
}

function runnerFinding({ leader }: ClusterView, runners: readonly RunnerView[], pools: ClusterFacts['pools']): Finding {
  if (leader === null) return skipped('runners', 'their state is unknown without a leader');
  const ready = runners.filter(({ state, paused, stopped }) => state === 'ready' && !paused && !stopped);
  if (ready.length > 0) return ok('runners', `${ready.length} of ${runners.length} can get jobs`);
  if (!(pools instanceof Error) && pools.some(({ state }) => state === 'active')) {
    return ok('runners', 'none is ready, but a pool starts machines for jobs');
  }
  const drained = runners.find(({ state }) => state === 'draining');
  const remedy =
    drained === undefined
      ? repair('add a worker; this prints the command for its machine', 'quorate token create --worker --pool POOL')
      : repair('return a drained one to service', `quorate runner undrain ${word(drained.id)}`);
  return problem('runners', 'no runner can get jobs, so all jobs wait', remedy);
}

function poolFindings(pools: readonly PoolView[]): readonly Finding[] {
  if (pools.length === 0) return [skipped('pools', 'the cluster has none')];
  const found = pools.flatMap(({ name, state, manager, problem: failure, mismatch, settings }): Finding[] => {
    const resume = `quorate pool resume ${word(name)}`;
    if (state === 'paused') return [warning('pools', `${name} is paused`, repair('let it start machines', resume))];
    if (manager === null) {
      const remedy = repair('restart a member with that engine', `quorate up … ${engineFlag(settings.driver)}`);
      return [problem('pools', `no live member has the engine of ${name}`, remedy)];
    }
    if (failure !== null) {
      return [
        problem('pools', `${name}: ${failure.message}`, repair('remove the cause, and try again at once', resume)),
      ];
    }
    const remedy = repair('correct its settings', `quorate pool set ${word(name)} FILE`);
    return mismatch === null ? [] : [problem('pools', `${name}: ${mismatch}`, remedy)];
  });
  return found.length > 0 ? found : [ok('pools', `${formatCount(pools.length, 'pool')} without a problem`)];
}

/**
 * Returns the flag that gives a member the engine of a pool. `--engine` suffices only for an engine that is named after
 * its kind and needs no settings, which `command` and `fleeting` do.
 */
function engineFlag({ kind, engine = kind }: PoolView['settings']['driver']): string {
  const needsSettings = kind === 'command' || kind === 'fleeting';
  if (engine === kind && !needsSettings) return `--engine ${kind}`;
  return `--engines '{"${engine}": {"kind": "${kind}"${needsSettings ? ', SETTINGS' : ''}}}'`;
}

export function backupFinding(backups: BackupsView | undefined, now: number): Finding {
  if (backups === undefined) return skipped('backup', 'the cluster records backups only from level 3 on');
  const { lastSuccess, lastFailure, schedule } = backups;
  const ago = (at: string): string => `${formatDuration(now - Date.parse(at))} ago`;
  const setSchedule = repair('let the cluster make complete backups', scheduleCommand(schedule));
  // A failed schedule is reported first, because a later manual backup does not repair it.
  if (typeof schedule?.last?.error === 'string') {
    const { id, at, error } = schedule.last;
    const detail = `the scheduled backup to ${schedule.target} ${id === null ? 'failed' : 'had an error'} ${ago(at)}: ${error}`;
    return problem('backup', detail, {
      ...setSchedule,
      how: 'remove the cause, or correct the target or its credentials',
    });
  }
  if (lastFailure !== null && (lastSuccess === null || lastFailure.at >= lastSuccess.at)) {
    const { at, scope, target, error } = lastFailure;
    const again = `quorate backup ${scope === 'full' ? '--full ' : ''}${word(target)}`;
    const detail = `the backup to ${target} ${at === lastSuccess?.at ? 'had an error' : 'failed'} ${ago(at)}: ${error}`;
    return problem('backup', detail, repair('remove the cause, and make it again', again));
  }
  if (schedule?.state === 'paused') {
    return warning('backup', 'the schedule is paused, because the cluster was restored or recovered', setSchedule);
  }
  if (lastSuccess === null) {
    const first = repair('make the first one now', 'quorate backup --full TARGET');
    return warning('backup', 'no backup of this cluster is recorded', schedule === null ? setSchedule : first);
  }
  const last = `the last backup was made ${ago(lastSuccess.at)}, to ${lastSuccess.target}`;
  if (now - Date.parse(lastSuccess.at) > OLD_BACKUP_MS) return warning('backup', last, setSchedule);
  if (lastSuccess.scope === 'state' && schedule === null) {
    return warning('backup', `${last}, and has no images, caches, logs or outputs`, setSchedule);
  }
  return ok('backup', last);
}

/** Returns the command that sets the schedule. It repeats all existing settings, because the command replaces them. */
function scheduleCommand(schedule: BackupScheduleView | null): string {
  if (schedule === null) return 'quorate backup schedule set TARGET --cron @daily --keep 7 --passphrase-file FILE';
  const { target, cron, timeZone, keep, hasPassphrase, hasCredentials } = schedule;
  return [
    `quorate backup schedule set ${word(target)} --cron ${word(cron)} --time-zone ${word(timeZone)}`,
    ...(keep === null ? [] : [`--keep ${keep}`]),
    ...(hasPassphrase ? ['--passphrase-file FILE'] : []),
    ...(target.startsWith('s3:') && !hasCredentials ? ['--member-credentials'] : []),
  ].join(' ');
}
