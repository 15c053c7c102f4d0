import { existsSync } from 'node:fs';
import { asRoot, moveDataRepair, type SuggestedRepair, repair } from './finding.ts';

// This file chooses repairs from the reasons that a runner process gives when an isolation or a limit does not work.

export interface RepairContext {
  /** The command that starts this machine's node or worker. */
  readonly start: 'quorate up' | 'quorate worker';
  /** Returns whether a file exists on this machine. Tests replace it. */
  readonly has?: (path: string) => boolean;
}

/** The packages in Debian and in Fedora that provide what a reason names. */
const PACKAGES: readonly (readonly [reason: RegExp, debian: string, fedora: string])[] = [
  [/install bubblewrap/, 'bubblewrap', 'bubblewrap'],
  [/install passt/, 'passt', 'passt'],
  [/install iproute2/, 'iproute2', 'iproute'],
  [/install crun/, 'crun util-linux', 'crun util-linux'],
  [/install podman/, 'podman', 'podman'],
  [/install uidmap/, 'uidmap', 'shadow-utils'],
  [/command not found: bash/, 'bash', 'bash'],
  [/there is no \S*(?:env|setpriv)/, 'coreutils util-linux', 'coreutils util-linux'],
];
const APPARMOR_RESTRICTION = '/proc/sys/kernel/apparmor_restrict_unprivileged_userns';
const IN_CONTAINER = ['/.dockerenv', '/run/.containerenv'];

/** The repair for a failure that the operator cannot fix: to send a bug report with a diagnostic bundle. */
export const REPORT_BUG_REPAIR = repair('report this with a bundle', 'quorate doctor … --bundle quorate-report.json');

/** Returns the repair for the reason why an isolation does not work, or null if none is known. */
export function isolationRepair(reason: string, context: RepairContext): SuggestedRepair | null {
  if (reason.includes('not isolated as promised')) return REPORT_BUG_REPAIR;
  const { start, has = existsSync } = context;
  const [, debian, fedora] = PACKAGES.find(([pattern]) => pattern.test(reason)) ?? [];
  if (debian !== undefined) {
    const command = has('/usr/bin/dnf') ? `dnf install ${fedora}` : `apt-get install ${debian}`;
    return repair('install what is missing', asRoot(command));
  }
  const usermod = /usermod --add-subuids .*/.exec(reason)?.[0];
  if (usermod !== undefined) return repair('give the user subordinate ids', asRoot(usermod));
  if (/the data folder (?:is|must)/.test(reason)) return moveDataRepair('a folder on a disk', start);
  if (/needs? Linux/.test(reason)) {
    return repair('allow only plain processes here', `${start} … --isolation process`);
  }
  if (/\btun\b/.test(reason)) return tunRepair(has);
  if (reason.includes('External interface not usable')) {
    return repair('give this machine a default route', asRoot('ip route add default via GATEWAY'));
  }
  if (reason.includes('images cannot be stored')) {
    const command = reason.includes('docker') ? asRoot('systemctl start docker') : 'podman --log-level debug info';
    return repair('make the engine that stores images work for this user', command);
  }
  if (/namespace|mount|subordinate ids|Operation not permitted/i.test(reason)) return namespaceRepair(reason, context);
  return null;
}

function tunRepair(has: (path: string) => boolean): SuggestedRepair {
  if (has('/dev/net/tun')) return repair('let this user open the device', asRoot('chmod 666 /dev/net/tun'));
  if (IN_CONTAINER.some(has)) return repair('give the container the device', 'docker run --device /dev/net/tun …');
  return repair('load the driver of the device', asRoot('modprobe tun'));
}

function namespaceRepair(reason: string, { start, has = existsSync }: RepairContext): SuggestedRepair {
  if (/ENOSPC|No space left|max_\S*namespaces/.test(reason)) {
    const limits = 'user.max_user_namespaces=65536 user.max_net_namespaces=65536 user.max_mnt_namespaces=65536';
    return repair('raise the limits of namespaces, and keep them in /etc/sysctl.d', asRoot(`sysctl -w ${limits}`));
  }
  if (reason.includes('its own mount namespace')) {
    return repair('give it a mount namespace too, and its user namespace a range of ids', `unshare --mount ${start} …`);
  }
  if (IN_CONTAINER.some(has)) {
    return repair('only a privileged container can create namespaces', 'docker run --privileged …');
  }
  if (has(APPARMOR_RESTRICTION) && process.getuid?.() !== 0) {
    return repair(
      'run in the AppArmor profile of the packages; docs/operations/isolation-setup.md shows how to add it without them',
      asRoot('apparmor_parser --replace /etc/apparmor.d/quorate'),
      `aa-exec --profile quorate -- ${start} …`,
    );
  }
  return repair('run as root with all capabilities, and jobs as another user', asRoot(`${start} … --job-user nobody`));
}

export function limitsRepair(reason: string, { start, has = existsSync }: RepairContext): SuggestedRepair {
  if (reason.includes('Delegate=yes')) {
    const unit = start === 'quorate up' ? 'quorate' : 'quorate-worker';
    return repair(
      'add the settings that docs/operations/isolation-setup.md lists to its unit',
      asRoot(`systemctl edit ${unit}`),
    );
  }
  if (IN_CONTAINER.some(has) && !reason.includes('EACCES')) {
    return repair('only a privileged container can create control groups', 'docker run --privileged …');
  }
  if (!has('/sys/fs/cgroup/cgroup.controllers')) {
    const how = 'run as root, with the file systems of control groups mounted and writable';
    return repair(how, asRoot(`${start} … --job-user nobody`));
  }
  const scope = `systemd-run ${process.getuid?.() === 0 ? '' : '--user '}--scope --property Delegate=yes`;
  return repair('start it as the service of the packages, or in a scope of its own', `${scope} ${start} …`);
}
