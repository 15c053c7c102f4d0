import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { shellCode } from '../../../src/base/shell-code.ts';
import type { Enclose, TrialJob, TryEnclosure } from './enclosure.ts';
import { DEFAULT_PATH } from './job-environment.ts';

const NAMESPACES = { net: 'network', pid: 'processes', mnt: 'mounts', ipc: 'shared memory' } as const;
const NAMESPACE_LINKS = Object.keys(NAMESPACES).map((kind) => `/proc/self/ns/${kind}`);
const PROBE = shellCode(readFileSync(new URL('./probe-isolation.sh', import.meta.url), 'utf8'));

export interface Trial {
  readonly isolation: 'sandbox' | 'image';
  readonly enclose: Enclose;
  /** The capabilities that the job may have, as a set of bits. */
  readonly capabilities: bigint;
  /** Creates the images of the trial, with their files in `folder`. */
  readonly images?: (folder: string) => NonNullable<TrialJob['images']>;
}

/**
 * Checks the promises of docs/guides/isolation.md from inside a job, with each kind of network. They depend on other
 * programs, whose behaviour changes between versions.
 * @returns why the job failed or which promises do not hold; null if all do
 * @throws a system error
 */
export async function tryPromises(tryEnclosure: TryEnclosure, trial: Trial): Promise<string | null> {
  const { isolation, enclose, images } = trial;
  using servers = new DisposableStack();
  const api = await listen(servers);
  let datagrams = '';
  const udp = servers.adopt(
    createSocket('udp4', () => (datagrams = 'loopback: yes')),
    (socket) => void socket.close(),
  );
  await once(udp.bind(0, '127.0.0.1'), 'listening');
  const ports = [api, await listen(servers), udp.address().port].map(String);
  for (const network of ['outgoing', 'none'] as const) {
    const result = await tryEnclosure(`${isolation}-${network}`, enclose, (folder) => {
      const file = `${folder}/private`;
      writeFileSync(file, '');
      return {
        isolation,
        spec: { command: ['bash', '-c', PROBE, 'trial', ...ports, file, ...NAMESPACE_LINKS], network },
        env: { PATH: DEFAULT_PATH, QUORATE_URL: `http://127.0.0.1:${api}` },
        ...(images && { images: images(folder) }),
      };
    });
    if (result.kind === 'failed') return result.problem;
    const broken = brokenPromises(result.output + datagrams, trial, network);
    if (broken.length > 0) return `it is not isolated as promised: the job ${broken.join(', ')}`;
  }
  return null;
}

/** Returns a description of each broken promise. A promise holds only if the output of `PROBE` shows that it does. */
export function brokenPromises(
  output: string,
  { isolation, capabilities }: Pick<Trial, 'isolation' | 'capabilities'>,
  network: 'outgoing' | 'none',
): readonly string[] {
  const facts = new Map([...output.matchAll(/^(\w+):[ \t]*(\S+)/gm)].map(([, name, value]) => [name, value]));
  const isOwn = (kind: string): boolean =>
    facts.has(kind) && `${kind}:${facts.get(kind)}` !== readlinkSync(`/proc/thread-self/ns/${kind}`);
  const isAllowed = (set: string): boolean => facts.has(set) && (BigInt(`0x${facts.get(set)}`) & ~capabilities) === 0n;
  // We may inherit seccomp filters from systemd, so the job must have more than we do. Linux counts them since 5.9.
  const inherited = /^Seccomp_filters:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1];
  const hasOwnFilter = inherited === undefined || Number(facts.get('Seccomp_filters')) > Number(inherited);
  const promises: readonly (readonly [holds: boolean, otherwise: string])[] = [
    ...Object.entries(NAMESPACES).map(([kind, what]) => [isOwn(kind), `shares the machine's ${what}`] as const),
    [facts.get('ownProc') === 'yes', 'sees other processes in /proc'],
    // This also shows that the probe can connect at all.
    [facts.get('api') === 'yes', 'cannot reach the job API'],
    [facts.get('loopback') === 'no', "reaches a service on the machine's loopback interface"],
    [network === 'outgoing' || facts.get('route') === 'no', 'has a route with --network none'],
    [facts.get('data') === 'no', 'sees the data folder'],
    [facts.get('writable') === 'no', "can change the machine's programs or its own limits"],
    [['CapInh', 'CapPrm', 'CapAmb'].every(isAllowed), 'has extra capabilities'],
    [isolation === 'image' ? isAllowed('CapBnd') : facts.get('NoNewPrivs') === '1', 'can gain privileges'],
    [isolation === 'image' || Number(facts.get('Uid')) > 0, 'runs as root'],
    [facts.get('Seccomp') === '2' && hasOwnFilter, 'has no filter for system calls'],
    [Number(`0x${facts.get('SigBlk')}`) === 0, 'starts with blocked signals'],
  ];
  return promises.flatMap(([holds, otherwise]) => (holds ? [] : otherwise));
}

/** Opens a port on the loopback interface, and returns its number. */
async function listen(servers: DisposableStack): Promise<number> {
  const server = createServer((socket) => socket.destroy());
  servers.defer(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}
