// The containers of a job share one network, and find the job API and each other at its loopback interface. A container
// of a Docker daemon, such as the builder of buildx, has a loopback interface of its own. Another address would not
// help it: without configuration, Docker and BuildKit accept a registry without TLS only at a loopback address.
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { quote } from '../../../../src/base/text.ts';
import { DEFAULT_PATH } from '../../launch/job-environment.ts';
import { NESTED_API_PORT, parseApiTarget } from '../network/job-networks.ts';
import type { WantedContainer } from './container-bundle.ts';
import { variablesOf } from './container-config.ts';

/** The folder of the runc wrapper, which comes first in the daemon's `PATH`. */
const PROGRAMS = '/quorate/daemon';
/** The mode of the wrapper. It must not depend on the umask of the node, because a daemon may have any user. */
const PROGRAM_MODE = 0o755;
const RUNC_WRAPPER = shellCode(readFileSync(new URL('./runc-wrapper.sh', import.meta.url), 'utf8'));

/** What the loopback interface of a job leads to. */
export interface Loopback {
  /** The address of the job API. See `JobNetwork`. */
  readonly api: string | null;
  /** The host names of the services. */
  readonly hostNames: readonly string[];
}

/**
 * Lets the containers of this Docker daemon reach the job API and the services at the addresses that the job knows.
 * @param folder the folder of the daemon's container
 * @throws a system error
 */
export function withNestedContainers(daemon: WantedContainer, folder: string, loopback: Loopback): WantedContainer {
  const source = `${folder}/programs`;
  mkdirSync(source);
  writeFileSync(`${source}/runc`, runcWrapper(loopback));
  for (const path of [source, `${source}/runc`]) chmodSync(path, PROGRAM_MODE);
  const path = daemon.env['PATH'] ?? variablesOf(daemon.image.env)['PATH'] ?? DEFAULT_PATH;
  return {
    ...daemon,
    env: { ...daemon.env, PATH: `${PROGRAMS}:${path}` },
    shared: [...daemon.shared, { source, destination: PROGRAMS, access: 'readOnly' }],
  };
}

/** Returns the program that stands in for runc. */
function runcWrapper({ api, hostNames }: Loopback): string {
  const names = hostNames.filter((name) => name !== 'localhost').map((name) => name.replaceAll('.', '\\.'));
  const port = api === null ? '' : String(parseApiTarget(api).port);
  const values = [PROGRAMS, names.join('|'), port, String(NESTED_API_PORT)];
  return ['#!/bin/sh', `set -- ${values.map(quote).join(' ')} "$@"`, RUNC_WRAPPER, ''].join('\n');
}
