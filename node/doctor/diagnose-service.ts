import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { errorMessage } from '../../src/base/errors.ts';
import type { Diagnosis } from './diagnose.ts';
import { type InstalledService, unitSetting, systemctl, type UnitSetting } from './installed-service.ts';
import { checkClock } from './machine/clock.ts';
import {
  type Finding,
  okFinding,
  orSkipped,
  problemFinding,
  repair,
  type SuggestedRepair,
  warningFinding,
  shellWord,
} from './report/finding.ts';

type Findings = Pick<Diagnosis, 'machine' | 'cluster'>;
type Variables = Readonly<Record<string, string | undefined>>;

/**
 * Matches the unit settings for starting, stopping and restarting the service. The temporary copy of the unit omits
 * them, because they do not affect what its processes are allowed to do.
 */
const LIFE_CYCLE =
  /^(?:Exec(?:Condition|Start|Reload|Stop)|Restart|Timeout|Watchdog|StartLimit|RemainAfterExit|PIDFile|BusName|Sockets|FailureAction)/;
/** Matches the only life-cycle command that the temporary copy of the unit keeps. */
const CREATE_SUBGROUP = /\/subgroup create$/;
/**
 * The variables with which the caller names the cluster to check. A worker does not get them, because they would
 * replace its own settings.
 */
const CLUSTER_VARIABLES = ['QUORATE_URL', 'QUORATE_TOKEN'];

/** Matches a command that starts a node or worker. It captures a prefix such as `sudo`, the verb, `…` and the flags. */
const START = /^(.*?)quorate (up|worker)( …)?((?: --(?!help).*)?)$/;
/** The commands that write to a data folder. */
const OFFLINE = /^quorate (?:rejoin|recover) /;
/** The commands that only collect information. */
const DIAGNOSTIC = /^(?:quorate doctor|podman) /;
/**
 * The offset for the subordinate user ids that are suggested for a worker. The checks of the node and of the worker
 * both suggest the first free range, so the worker's range is moved behind the node's.
 */
const WORKER_IDS_OFFSET = 65_536;
/** The checks for features that the runner process tries only when it starts. */
const TRIALS = new Set(['sandbox', 'image', 'limits']);

/**
 * Runs the doctor in a temporary copy of the service's unit, so that it has the same user, settings, restrictions and
 * kind of control group. The service itself is not touched.
 */
export async function diagnoseService(
  service: InstalledService,
  env: Variables,
  signal: AbortSignal,
): Promise<Findings> {
  const { name, command } = service;
  const input = /^file:(.*)/.exec(unitSetting(service, 'StandardInput'))?.[1];
  if (input !== undefined && !existsSync(input)) {
    const create = `(umask 077; quorate token create --worker --pool POOL >${shellWord(input)})`;
    const remedy = repair('create it, with an admin token', create);
    return { machine: [problemFinding('service', `${name} cannot start without ${input}`, remedy)], cluster: [] };
  }
  let found: Findings;
  try {
    found = await runInCopy(service, command === 'up' ? env : {}, signal);
  } catch (error) {
    const remedy = repair('find the cause', `journalctl --lines 20 --unit ${name} --unit 'quorate-doctor-*'`);
    const detail = `the checks cannot run as ${name} does: ${errorMessage(error)}`;
    return { machine: [problemFinding('service', detail, remedy)], cluster: [] };
  }
  const machine = [
    stateFinding(service),
    // The clock is checked in this process, because the unit forbids the system call.
    ...(await orSkipped(['clock'], async () => [await checkClock()])),
    ...found.machine.filter(({ check }) => check !== 'clock').map((one) => forService(one, service)),
  ];
  return { machine, cluster: found.cluster.map((one) => forService(one, service)) };
}

function stateFinding({ name, state }: InstalledService): Finding {
  const how = 'the following checks ran with its user, settings and restrictions';
  if (state === 'running') return okFinding('service', `${name} runs; ${how}`);
  const remedy = repair('start it when no problem is left', `systemctl enable --now ${name}`);
  return warningFinding('service', `${name} does not run; ${how}`, remedy);
}

async function runInCopy(service: InstalledService, env: Variables, signal: AbortSignal): Promise<Findings> {
  await using cleanUp = new AsyncDisposableStack();
  // Only root can enter this folder. That suffices, because systemd opens the files before it changes the user.
  const folder = await mkdtemp('/run/quorate-doctor-');
  cleanUp.defer(() => rm(folder, { recursive: true }));
  const variables = CLUSTER_VARIABLES.flatMap((name) => (env[name] ? `${name}=${shellWord(env[name])}\n` : []));
  await writeFile(`${folder}/variables`, variables.join(''));
  const unit = `${basename(folder)}.service`;
  const file = `/run/systemd/system/${unit}`;
  await writeFile(file, doctorUnit(service, folder));
  cleanUp.defer(() => rm(file));
  cleanUp.defer(async () => {
    // A failure to stop the copy must not hide the report, or the error that explains its absence.
    await systemctl(['stop', unit]).catch(() => '');
  });
  const failure = await systemctl(['start', unit], signal).then(() => 'there is no report', errorMessage);
  // A copy that failed to start may not have created its files, which then count as empty.
  const read = (name: string): Promise<string> => readFile(`${folder}/${name}`, 'utf8').catch(() => '');
  const report = await read('report');
  if (report === '') throw new Error(((await read('errors')) || failure).trim());
  return JSON.parse(report) as Findings;
}

/**
 * Returns the text of a unit that runs the doctor with the settings of the service.
 * @param folder the folder for the unit's variables and output
 * @throws Error if the service starts a program other than Quorate
 */
export function doctorUnit(service: InstalledService, folder: string): string {
  const start = unitSetting(service, 'ExecStart');
  const doctor = start.replace(new RegExp(`(?<=quorate)\\s+${service.command}(?!\\S)`), ' doctor$& --json');
  if (doctor === start) throw new Error(`its ExecStart is not \`quorate ${service.command}\``);
  const settings: readonly UnitSetting[] = [
    ...service.settings.filter(([name, value]) => !LIFE_CYCLE.test(name) || CREATE_SUBGROUP.test(value)),
    ['Type', 'oneshot'],
    ['ExecStart', doctor],
    // The doctor exits with 1 if it finds a problem, which is not a failure of the unit.
    ['SuccessExitStatus', '1'],
    ['KillMode', 'mixed'],
    ['RuntimeDirectoryPreserve', 'yes'],
    ['EnvironmentFile', `${folder}/variables`],
    ['StandardOutput', `file:${folder}/report`],
    ['StandardError', `file:${folder}/errors`],
  ];
  // These specifiers are expanded here, because systemd would replace them with the name of the copy.
  const names: Variables = { '%n': `${service.name}.service`, '%N': service.name, '%p': service.name };
  const lines = settings.map(([name, value]) => `${name}=${value.replaceAll(/%./g, (one) => names[one] ?? one)}\n`);
  return `[Unit]\nCollectMode=inactive-or-failed\n[Service]\n${lines.join('')}`;
}

/**
 * Rewrites a repair that is meant for a terminal into one that root can apply to a service. A start or a recovery by
 * root would leave files in the data folder that the service cannot open.
 */
export function forService(finding: Finding, service: InstalledService): Finding {
  if (!('repair' in finding)) return finding;
  const { name, state } = service;
  if (!TRIALS.has(finding.check)) return { ...finding, repair: rewrite(finding.repair, service) };
  const { how, commands } = trialRepair(finding, service);
  if (state !== 'running' || commands.every((command) => DIAGNOSTIC.test(command))) {
    return { ...finding, repair: { how, commands } };
  }
  // A restart alone would leave the runner process running, so the service is killed first.
  const restart = [`systemctl kill ${name}`, `systemctl restart ${name}`] as const;
  const [first, ...rest] = [...commands.filter((command) => !/^systemctl (?:kill|restart) /.test(command)), ...restart];
  return { ...finding, repair: repair(`${how}; the restart queues running jobs again`, first, ...rest) };
}

function trialRepair(
  finding: Extract<Finding, { repair: SuggestedRepair }>,
  service: InstalledService,
): SuggestedRepair {
  const { name } = service;
  const { commands } = finding.repair;
  const needsOtherRights = commands.some((command) => START.exec(command)?.[1] || command.includes('--job-user'));
  if (finding.check === 'image' && /^(?:yes|true|on|1)$/.test(unitSetting(service, 'NoNewPrivileges'))) {
    const first = commands.some((command) => START.test(command)) ? [] : rewrite(finding.repair, service).commands;
    const dropIn = `install -D -m 644 -t /etc/systemd/system/${name}.service.d /usr/libexec/quorate/images.conf`;
    const how = 'if you need images, allow them, which also lets plain jobs start setuid programs';
    return repair(how, dropIn, ...first, 'systemctl daemon-reload');
  }
  if (!needsOtherRights) return rewrite(finding.repair, service);
  const how = 'remove the setting of the unit that forbids this; docs/operations/isolation-setup.md lists them';
  return repair(how, `systemctl edit ${name}`);
}

function rewrite({ how, commands, alternatives }: SuggestedRepair, service: InstalledService): SuggestedRepair {
  const [first = '', ...rest] = commands.flatMap((command) => commandsFor(command.replace(/^sudo (?!-)/, ''), service));
  const others = alternatives?.map((other) => rewrite(other, service));
  return { ...repair(how, first, ...rest), ...(others && { alternatives: others }) };
}

function commandsFor(command: string, service: InstalledService): readonly string[] {
  const { name } = service;
  const user = unitSetting(service, 'User') || 'root';
  if (OFFLINE.test(command)) return [`runuser -u ${user} -- ${command}`];
  if (command.startsWith('quorate restore ')) return [command, `chown -R ${user}: FOLDER`];
  if (command.startsWith('usermod --add-subuids') && service.command === 'worker') {
    return [command.replaceAll(/\b\d{6,}\b/g, (id) => String(Number(id) + WORKER_IDS_OFFSET))];
  }
  const [, , started, others, flags = ''] = START.exec(command) ?? [];
  // The doctor of a worker also suggests repairs for members, and those stay unchanged.
  if (started !== service.command) return [command];
  const restart = `systemctl restart ${name}`;
  if (others === undefined) return [restart];
  const file = unitSetting(service, 'EnvironmentFile').replace(/^-/, '');
  if (file === '' || flags.includes('--data')) {
    const folder = flags.includes('--data') ? ', and ReadWritePaths=FOLDER' : '';
    return [`systemctl edit --full ${name}  # in ExecStart:${flags}${folder}`, restart];
  }
  return [`\${EDITOR:-vi} ${file}${flags && `  # set ${variablesFor(flags)}`}`, restart];
}

function variablesFor(flags: string): string {
  const byName = Map.groupBy(flags.matchAll(/--(\S+)(?: (?!--)(\S+))?/g), ([, name = '']) => name);
  const variables = [...byName].map(([name, found]) => {
    const values = found.map(([, , value = 'true']) => value);
    if (name === 'allow-host') values.unshift('PRESENT_HOSTS');
    return `QUORATE_${name.replaceAll('-', '_').toUpperCase()}=${values.join(',')}`;
  });
  return variables.join(' and ');
}
