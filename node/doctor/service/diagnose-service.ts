import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { messageOf } from '../../worker/files/file-failures.ts';
import type { Diagnosis } from '../diagnose.ts';
import { checkClock } from '../machine/clock.ts';
import { type Finding, ok, orSkipped, problem, repair, warning, word } from '../report/finding.ts';
import { type InstalledService, settingOf, systemctl, type UnitSetting } from './installed-service.ts';
import { forService } from './service-repairs.ts';

type Findings = Pick<Diagnosis, 'machine' | 'cluster'>;
type Variables = Readonly<Record<string, string | undefined>>;

/** These say when the service runs and what happens around it, not what its processes can do. */
const LIFE_CYCLE =
  /^(?:Exec(?:Condition|Start|Reload|Stop)|Restart|Timeout|Watchdog|StartLimit|RemainAfterExit|PIDFile|BusName|Sockets|FailureAction)/;
/** The one command of the unit that the copy needs too. */
const CREATE_SUBGROUP = /\/subgroup create$/;
/** With these, the caller names the cluster to check. For a worker they would replace its settings. */
const CLUSTER_VARIABLES = ['QUORATE_URL', 'QUORATE_TOKEN'];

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
  const input = /^file:(.*)/.exec(settingOf(service, 'StandardInput'))?.[1];
  if (input !== undefined && !existsSync(input)) {
    const create = `(umask 077; quorate token create --worker --pool POOL >${word(input)})`;
    const remedy = repair('create it, with an admin token', create);
    return { machine: [problem('service', `${name} cannot start without ${input}`, remedy)], cluster: [] };
  }
  let found: Findings;
  try {
    found = await runInCopy(service, command === 'up' ? env : {}, signal);
  } catch (error) {
    const remedy = repair('find the cause', `journalctl --lines 20 --unit ${name} --unit 'quorate-doctor-*'`);
    const detail = `the checks cannot run as ${name} does: ${messageOf(error)}`;
    return { machine: [problem('service', detail, remedy)], cluster: [] };
  }
  const machine = [
    stateFinding(service),
    // The unit forbids the system call.
    ...(await orSkipped(['clock'], async () => [await checkClock()])),
    ...found.machine.filter(({ check }) => check !== 'clock').map((one) => forService(one, service)),
  ];
  return { machine, cluster: found.cluster.map((one) => forService(one, service)) };
}

function stateFinding({ name, state }: InstalledService): Finding {
  const how = 'the following checks ran with its user, settings and restrictions';
  if (state === 'running') return ok('service', `${name} runs; ${how}`);
  const remedy = repair('start it when no problem is left', `systemctl enable --now ${name}`);
  return warning('service', `${name} does not run; ${how}`, remedy);
}

async function runInCopy(service: InstalledService, env: Variables, signal: AbortSignal): Promise<Findings> {
  await using cleanUp = new AsyncDisposableStack();
  // Only root can enter it. systemd opens the files before it changes the user.
  const folder = await mkdtemp('/run/quorate-doctor-');
  cleanUp.defer(() => rm(folder, { recursive: true }));
  const variables = CLUSTER_VARIABLES.flatMap((name) => (env[name] ? `${name}=${word(env[name])}\n` : []));
  await writeFile(`${folder}/variables`, variables.join(''));
  const unit = `${basename(folder)}.service`;
  const file = `/run/systemd/system/${unit}`;
  await writeFile(file, doctorUnit(service, folder));
  cleanUp.defer(() => rm(file));
  cleanUp.defer(async () => void (await systemctl(['stop', unit]).catch(() => '')));
  const failure = await systemctl(['start', unit], signal).then(() => 'there is no report', messageOf);
  const read = (name: string): Promise<string> => readFile(`${folder}/${name}`, 'utf8').catch(() => '');
  const report = await read('report');
  if (report === '') throw new Error(((await read('errors')) || failure).trim());
  return JSON.parse(report) as Findings;
}

/** @param folder for its variables and its output @throws Error if the service starts another program than Quorate */
export function doctorUnit(service: InstalledService, folder: string): string {
  const start = settingOf(service, 'ExecStart');
  const doctor = start.replace(new RegExp(`(?<=quorate)\\s+${service.command}(?!\\S)`), ' doctor$& --json');
  if (doctor === start) throw new Error(`its ExecStart is not \`quorate ${service.command}\``);
  const settings: readonly UnitSetting[] = [
    ...service.settings.filter(([name, value]) => !LIFE_CYCLE.test(name) || CREATE_SUBGROUP.test(value)),
    ['Type', 'oneshot'],
    ['ExecStart', doctor],
    // The exit code for a problem.
    ['SuccessExitStatus', '1'],
    ['KillMode', 'mixed'],
    ['RuntimeDirectoryPreserve', 'yes'],
    ['EnvironmentFile', `${folder}/variables`],
    ['StandardOutput', `file:${folder}/report`],
    ['StandardError', `file:${folder}/errors`],
  ];
  // These specifiers would stand for the name of the copy.
  const names: Variables = { '%n': `${service.name}.service`, '%N': service.name, '%p': service.name };
  const lines = settings.map(([name, value]) => `${name}=${value.replaceAll(/%./g, (one) => names[one] ?? one)}\n`);
  return `[Unit]\nCollectMode=inactive-or-failed\n[Service]\n${lines.join('')}`;
}
