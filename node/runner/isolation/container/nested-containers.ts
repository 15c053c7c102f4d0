// The containers of a job share one network, and find the job API and each other at its loopback interface. A container
// of a Docker daemon, such as the builder of buildx, has a loopback interface of its own. Another address would not
// help it: without configuration, Docker and BuildKit accept a registry without TLS only at a loopback address.
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { DEFAULT_PATH } from '../../launch/job-environment.ts';
import { NESTED_API_PORT, parseApiTarget } from '../network/job-networks.ts';
import type { WantedContainer } from './container-bundle.ts';
import { variablesOf } from './container-config.ts';

/** The folder of the runc wrapper, which comes first in the daemon's `PATH`. */
const PROGRAMS = '/quorate/daemon';
/** The mode of the wrapper. It must not depend on the umask of the node, because a daemon may have any user. */
const PROGRAM_MODE = 0o755;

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

/**
 * Returns a script that stands in for runc, and connects each container at `runc start`. Docker has no hooks, but at
 * that moment a container has its network and has not run yet. Its gateway is an address of the job's network. A
 * container starts even if it cannot be connected, since most never use these addresses.
 */
function runcWrapper({ api, hostNames }: Loopback): string {
  const names = hostNames.filter((name) => name !== 'localhost').map((name) => name.replaceAll('.', '\\.'));
  return `#!/bin/sh
PATH=\${PATH%%${PROGRAMS}:*}\${PATH#*${PROGRAMS}:}

inside() { nsenter -t "$pid" -n -- "$@"; }

redirect_port() {
  inside sh -c 'echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet' &&
    inside iptables -w -t nat -A POSTROUTING -s 127.0.0.1 -d "$gateway" -j MASQUERADE &&
    inside iptables -w -t nat -A OUTPUT -d 127.0.0.1 -p tcp --dport "$1" -j DNAT --to-destination "$gateway:$2"
}

# The tab marks the lines of --add-host. The container may have mounted the job's own file, which has none.
redirect_names() {
  file=/proc/$pid/root/etc/hosts line='^(127\\.0\\.0\\.1|::1)(\t(${names.join('|')}))$'
  grep -Eq "$line" "$file" && text=$(sed -E "s/$line/$gateway\\2/" "$file") && printf '%s\\n' "$text" >"$file"
}

connect() {
  for word; do
    shift
    if [ "$word" = start ]; then set -- "$@" state; else set -- "$@" "$word"; fi
  done
  pid=$(runc "$@" | sed -n 's/^ *"pid": *\\([0-9]*\\).*/\\1/p')
  [ ! "/proc/$pid/ns/net" -ef /proc/self/ns/net ] || return
  gateway=$(inside ip -4 route | sed -n 's/^default via \\([0-9.]*\\).*/\\1/p')
  [ -n "$gateway" ] || return
  ${api === null ? '' : `redirect_port ${parseApiTarget(api).port} ${NESTED_API_PORT}`}
  redirect_names
}

case " $* " in *' start '*) (connect "$@") >/dev/null 2>&1 ;; esac
exec runc "$@"
`;
}
