import { EXEC_LABEL } from '../../../src/jobs/debug-copy.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { isolationLabel, ISOLATIONS } from '../../../src/jobs/isolation.ts';
import { ANDROID_KIND } from '../../../src/resources/devices.ts';
import { findJobAccount } from '../../runner/index.ts';
import type { RunnerConfig } from '../../worker/index.ts';
import type { NodeSettings } from './settings.ts';

/**
 * Returns the settings that concern jobs, which nodes and workers share.
 * @throws Rejection `invalidRequest`
 */
export function runnerConfigOf(settings: NodeSettings): RunnerConfig {
  const { resources = {}, devices = [], adbServer } = settings;
  const twice = devices.find(({ kind }) => Object.hasOwn(resources, kind));
  if (twice !== undefined) refuseSetting('--resource', `${twice.kind} is declared by both --resource and --device`);
  if (adbServer !== undefined && (ANDROID_KIND in resources || devices.some(({ kind }) => kind === ANDROID_KIND)))
    refuseSetting(
      '--adb-server',
      `--adb-server provides the resource ${ANDROID_KIND}, so --resource and --device need another name`,
    );
  if (settings.labels?.[isolationLabel('privileged')] !== undefined)
    refuseSetting('--label', 'only --privileged sets the label isolation.privileged');
  if (settings.privileged) checkPrivileged(settings);
  return {
    cpu: settings.cpu ?? null,
    gpu: settings.gpu ?? 0,
    memoryBytes: settings.memory ?? null,
    resources,
    devices,
    ...(adbServer && { adbServer }),
    labels: { ...settings.labels, ...(settings.exec === false && { [EXEC_LABEL]: 'no' }) },
    isolations: settings.isolation ?? ISOLATIONS,
    namedIsolations: settings.isolation ?? [],
    ...(settings.privileged && { privileged: true }),
    sandboxPaths: settings.sandboxPath ?? [],
    jobUser: settings.jobUser === undefined ? null : checkJobUser(settings.jobUser),
  };
}

/** @throws Rejection `invalidRequest` */
function checkJobUser(user: string): string {
  if (process.getuid?.() !== 0) {
    refuseSetting('--job-user', 'only a node that runs as root can run jobs as another user');
  }
  findJobAccount(user);
  return user;
}

/** @throws Rejection `invalidRequest` */
function checkPrivileged({ isolation }: NodeSettings): void {
  if (isolation?.includes('image') === false) refuseSetting('--privileged', '--privileged needs --isolation image');
  if (process.getuid?.() !== 0) refuseSetting('--privileged', '--privileged needs a node or worker that runs as root');
}

/** Throws the Rejection `invalidRequest` for the flag `field`. */
export function refuseSetting(field: string, message: string): never {
  throw new Rejection('invalidRequest', message, { field });
}
