import { closeSync, existsSync, openSync, readSync, statSync } from 'node:fs';
import { quote } from '../../../../src/base/text.ts';
import { isDockerDaemon } from '../../../../src/content/images/docker-daemon.ts';
import { aliasesOf } from '../../../../src/jobs/isolation.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import type { ContainerImage } from '../../protocol/ports.ts';
import { bundleFolder, type WantedContainer } from './container-bundle.ts';
import { ENTER_GROUP } from './privileged-container.ts';

type ServiceSpec = NonNullable<JobSpec['services']>[number];

/** Linux accepts no longer host name. */
const HOST_NAME_LENGTH = 64;

/** A container that runs beside that of the job. */
export interface Service {
  readonly container: Omit<WantedContainer, 'shared'>;
  readonly hostNames: readonly string[];
  /** `deniedDaemon`: a Docker daemon without privileges. It usually ends at once, which only harms a job that uses it. */
  readonly kind: 'ordinary' | 'privileged' | 'deniedDaemon';
}

/** @param images of the services, in the order of the spec */
export function servicesOf(specs: readonly ServiceSpec[], images: readonly ContainerImage[]): readonly Service[] {
  const taken = new Set(specs.flatMap(aliasesOf).map((alias) => alias.toLowerCase()));
  return specs.flatMap((spec, index) => {
    const image = images[index];
    if (image === undefined) return [];
    const name = `service-${index + 1}`;
    const derived = namesOfImage(spec.image).filter((host) => !taken.has(host.toLowerCase()));
    const hostNames = [...aliasesOf(spec), ...derived];
    const { entrypoint, command = [] } = spec;
    const hostname = (hostNames[0] ?? name).slice(0, HOST_NAME_LENGTH);
    const env = { HOSTNAME: hostname, ...spec.env };
    const container = { name, image, hostname, entrypoint, command, env, user: undefined, cwd: null };
    const kind = spec.privileged ? 'privileged' : isDockerDaemon(spec.image) ? 'deniedDaemon' : 'ordinary';
    return [{ container, hostNames: [...new Set([hostname, ...hostNames])], kind }];
  });
}

/**
 * The host names that are made of the name of an image, as GitLab does it: `postgres:16` is `postgres`, and `team/db:1`
 * is `team-db` and `team__db`.
 */
function namesOfImage(image: string): readonly string[] {
  const parts = image
    .replace(/@.*$/, '')
    .replace(/:[^/]*$/, '')
    .replace(/:[0-9]+\//, '/')
    .split('/');
  return [...new Set([parts.join('-'), parts.join('__')])];
}

/** The contents of /etc/hosts. Each name has its own lines, because musl reads only 511 bytes of a line. */
export function hostsFileOf(names: readonly string[]): string {
  return [...new Set(['localhost', ...names])].map((name) => `127.0.0.1 ${name}\n::1 ${name}\n`).join('');
}

/** How long a job waits for a service that does not open its port, in tenths of a second. */
const TRIES = 300;
/** An image may declare whole ranges of ports. */
const PORTS_MAX = 20;
/** How much of the output of each service is shown. After a job has run, its own error must stay in sight. */
const LOG_LINES = { beforeJob: 50, afterJob: 15 };
const LOG_BYTES = 32 * 1024;
const BASE64_LINE = /^\s*(?:[\w+/=-]{4})+\s*$/;

/** The last output of the services, for the log of their job. @throws a system error */
export function lastOutputOf(services: readonly Service[], folder: string): string {
  const count = existsSync(`${folder}/job.pid`) ? LOG_LINES.afterJob : LOG_LINES.beforeJob;
  const texts = services.map(({ container: { name, hostname } }) => {
    const lines = readLastLines(`${folder}/${name}.log`, count);
    return lines === '' ? '' : `quorate: the service ${hostname} wrote this last output:\n${lines}\n`;
  });
  const causes = services
    .filter(({ kind }) => kind === 'deniedDaemon')
    .map(({ container }) => `quorate: the service ${container.hostname} had no privileges, which Docker needs\n`);
  return [...texts, ...causes].join('');
}

function readLastLines(path: string, count: number): string {
  const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  if (size === 0) return '';
  const [fd, bytes] = [openSync(path, 'r'), Buffer.alloc(Math.min(size, LOG_BYTES))];
  try {
    const text = bytes.toString('utf8', 0, readSync(fd, bytes, { position: size - bytes.length }));
    const lines = text.replace(/\n$/, '').split('\n');
    // The end of a secret is not masked without its start, so the output begins neither in a line nor in wrapped base64.
    let first = Math.max(lines.length - count, size > LOG_BYTES ? 1 : 0);
    while (first > 0 && BASE64_LINE.test(lines[first] ?? '')) first += 1;
    return lines.slice(first).join('\n');
  } finally {
    closeSync(fd);
  }
}

/**
 * Starts the services, waits until each listens on one of the ports that are given for it, and becomes the job. The
 * services have sessions of their own, so that a signal for the job does not end them before it.
 *
 * Arguments: the folder of their logs, `NAME:PORT|PORT…:KIND:HOST` for each service in one text, and the call of the
 * runtime.
 */
const SCRIPT = `
folder=$1 services=$2
shift 2
for service in $services; do
  name=\${service%%:*}
  # In a subshell, because crun waits for all children that it finds when it becomes the job.
  (
    {
      ${ENTER_GROUP}
      exec setsid "$@" run --pid-file "$folder/$name.pid" --bundle "${bundleFolder({ name: '$name' })}" "$name"
    } </dev/null >"$folder/$name.log" 2>&1 &
    echo $! >"$folder/$name.runtime"
  )
done
for service in $services; do
  name=\${service%%:*} ports=\${service#*:} host=\${service##*:} tries=0
  ports=\${ports%%:*}
  read -r runtime <"$folder/$name.runtime"
  while [ -n "$ports" ] && ! grep -Eqs ":($ports) [0-9A-F]*:0000 0A " /proc/net/tcp /proc/net/tcp6; do
    if ! kill -0 "$runtime" 2>/dev/null; then
      case $service in *:deniedDaemon:*) break ;; esac
      echo "the service $host ended before it listened on its port" | tee "$folder/failure" | sed 's/^/quorate: /' >&2
      exit 1
    elif [ $tries -ge ${TRIES} ]; then
      echo "quorate: the service $host does not listen on its port yet" >&2
      break
    fi
    sleep 0.1
    tries=$((tries + 1))
  done
done
exec "$@" `;

/** The command that starts the services and then the job. @param runtime the call of the runtime, without its command */
export function startWithServices(
  services: readonly Service[],
  { folder, runtime }: { readonly folder: string; readonly runtime: readonly string[] },
): readonly string[] {
  const job = ['--log', `${folder}/log`, '--log-format', 'json', 'run', '--pid-file', `${folder}/job.pid`];
  job.push('--bundle', bundleFolder({ name: 'job' }), 'job');
  if (services.length === 0) return [...runtime, ...job];
  const texts = services.map(({ container: { name, image, hostname }, kind }) => {
    // A server may open its other ports before it is ready. A Docker daemon opens only one, which depends on TLS.
    const ports = image.ports.toSorted((a, b) => a - b).slice(0, kind === 'ordinary' ? 1 : PORTS_MAX);
    // As /proc/net/tcp has them.
    const inHex = ports.map((port) => port.toString(16).toUpperCase().padStart(4, '0'));
    return `${name}:${inHex.join('|')}:${kind}:${hostname}`;
  });
  return ['/bin/sh', '-c', SCRIPT + job.map(quote).join(' '), 'sh', folder, texts.join(' '), ...runtime];
}
