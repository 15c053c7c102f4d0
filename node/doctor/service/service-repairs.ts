import { type Finding, type Repair, repair } from '../report/finding.ts';
import { type InstalledService, settingOf } from './installed-service.ts';

/** A command that starts a node or worker, with what precedes it and its flags. */
const START = /^(.*?)quorate (up|worker)( …)?((?: --(?!help).*)?)$/;
/** The commands that write to a data folder. */
const OFFLINE = /^quorate (?:rejoin|recover) /;
/** The commands that only collect information. */
const DIAGNOSTIC = /^(?:quorate doctor|podman) /;
/** Both services are offered the first free range of subordinate ids, so a worker takes the one after it. */
const WORKER_IDS_OFFSET = 65_536;
/** What the runner process tries only when it starts. */
const TRIALS = new Set(['sandbox', 'image', 'limits']);

/**
 * Rewrites a repair for a terminal into one that root can apply to a service. A start or a recovery by root would leave
 * files in the data folder that the service cannot open.
 */
export function forService(finding: Finding, service: InstalledService): Finding {
  if (!('repair' in finding)) return finding;
  const { name, state } = service;
  if (!TRIALS.has(finding.check)) return { ...finding, repair: rewrite(finding.repair, service) };
  const { how, commands } = trialRepair(finding, service);
  if (state !== 'running' || commands.every((command) => DIAGNOSTIC.test(command))) {
    return { ...finding, repair: { how, commands } };
  }
  // Only the first of these ends the runner process.
  const restart = [`systemctl kill ${name}`, `systemctl restart ${name}`] as const;
  const [first, ...rest] = [...commands.filter((command) => !/^systemctl (?:kill|restart) /.test(command)), ...restart];
  return { ...finding, repair: repair(`${how}; the restart queues running jobs again`, first, ...rest) };
}

function trialRepair(finding: Extract<Finding, { repair: Repair }>, service: InstalledService): Repair {
  const { name } = service;
  const { commands } = finding.repair;
  const needsOtherRights = commands.some((command) => START.exec(command)?.[1] || command.includes('--job-user'));
  if (finding.check === 'image' && /^(?:yes|true|on|1)$/.test(settingOf(service, 'NoNewPrivileges'))) {
    const first = commands.some((command) => START.test(command)) ? [] : rewrite(finding.repair, service).commands;
    const dropIn = `install -D -m 644 -t /etc/systemd/system/${name}.service.d /usr/libexec/quorate/images.conf`;
    const how = 'if you need images, allow them, which also lets plain jobs start setuid programs';
    return repair(how, dropIn, ...first, 'systemctl daemon-reload');
  }
  if (!needsOtherRights) return rewrite(finding.repair, service);
  const how = 'remove the setting of the unit that forbids this; docs/operations/isolation-setup.md lists them';
  return repair(how, `systemctl edit ${name}`);
}

function rewrite({ how, commands, alternatives }: Repair, service: InstalledService): Repair {
  const [first = '', ...rest] = commands.flatMap((command) => commandsFor(command.replace(/^sudo (?!-)/, ''), service));
  const others = alternatives?.map((other) => rewrite(other, service));
  return { ...repair(how, first, ...rest), ...(others && { alternatives: others }) };
}

function commandsFor(command: string, service: InstalledService): readonly string[] {
  const { name } = service;
  const user = settingOf(service, 'User') || 'root';
  if (OFFLINE.test(command)) return [`runuser -u ${user} -- ${command}`];
  if (command.startsWith('quorate restore ')) return [command, `chown -R ${user}: FOLDER`];
  if (command.startsWith('usermod --add-subuids') && service.command === 'worker') {
    return [command.replaceAll(/\b\d{6,}\b/g, (id) => String(Number(id) + WORKER_IDS_OFFSET))];
  }
  const [, , started, others, flags = ''] = START.exec(command) ?? [];
  // A worker's doctor also has repairs for members.
  if (started !== service.command) return [command];
  const restart = `systemctl restart ${name}`;
  if (others === undefined) return [restart];
  const file = settingOf(service, 'EnvironmentFile').replace(/^-/, '');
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
