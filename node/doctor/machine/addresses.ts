import { once } from 'node:events';
import { createServer } from 'node:net';
import { errorCode } from '../../../src/base/errors.ts';
import { type Address, formatAddress, parseAddress } from '../../platform/net/address.ts';
import { listenError } from '../../platform/net/listen-error.ts';
import type { NodeConfig } from '../../server/config/config.ts';
import { readNodeFile } from '../../server/storage/index.ts';
import {
  withAlternatives,
  type Finding,
  okFinding,
  problemFinding,
  type SuggestedRepair,
  repair,
  skippedFinding,
  warningFinding,
  shellWord,
} from '../report/finding.ts';
import { localAddressOf, peerAddressOf, tryConnect } from '../report/reach.ts';

const SERVICES = { http: 'HTTP', p2p: 'p2p', grpc: 'gRPC', bulk: 'bulk' } as const;
type Service = keyof typeof SERVICES;
type Addresses = Pick<NodeConfig, Service | 'advertise' | 'dataDir'>;

/** Listens on each address as the node would, and meanwhile connects to those that it would advertise. */
export async function checkFreeAddresses(config: Addresses): Promise<readonly Finding[]> {
  using listeners = new DisposableStack();
  const found: Finding[] = [];
  for (const service of Object.keys(SERVICES) as Service[]) {
    found.push(await tryListen(service, config[service], listeners));
  }
  return [...found, ...(await checkAdvertised(config))];
}

async function tryListen(
  service: Service,
  address: Address,
  listeners: DisposableStack,
  port = address.port,
): Promise<Finding> {
  const server = listeners.adopt(
    createServer((socket) => socket.destroy()),
    (one) => void one.close(),
  );
  const shown = formatAddress(address);
  try {
    await once(server.listen({ host: address.host, port, exclusive: true }), 'listening');
    return okFinding(
      'address',
      `--${service} ${shown} ${port === address.port ? 'is free' : 'is an address of this machine'}`,
    );
  } catch (error) {
    const { message } = listenError(SERVICES[service], shown, error);
    const code = errorCode(error);
    // The node would choose another port for blobs, so an occupied bulk port is only a warning.
    const report = service === 'bulk' && code === 'EADDRINUSE' ? warningFinding : problemFinding;
    return report('address', message, listenRepair(service, address, code));
  }
}

function listenRepair(service: Service, { host, port }: Address, code: string | undefined): SuggestedRepair {
  const restart = (address: string): string => `quorate up … --${service} ${address}`;
  const otherPort = restart(shellWord(formatAddress({ host, port: 0 }).replace(/0$/, 'PORT')));
  if (code === 'EADDRINUSE') {
    return withAlternatives(
      repair('find the program that listens there, and stop it', `ss -ltnp 'sport = :${port}'`),
      repair('use another port', otherPort),
    );
  }
  if (code === 'EACCES') return repair('use a port above 1023', otherPort);
  return repair('use an address of this machine', 'ip -brief address', restart(`ADDRESS:${port}`));
}

/** Connects to the addresses that the running node has recorded, and listens on those that its next start would add. */
export async function checkUsedAddresses(config: Addresses): Promise<readonly Finding[]> {
  const file = await readNodeFile(config.dataDir);
  if (file === null) return [skippedFinding('address', 'the node is still starting')];
  using listeners = new DisposableStack();
  const tries = (['http', 'p2p', 'grpc'] as const).flatMap((service) => {
    const used = parseAddress(file[service] ?? '');
    const wanted = config[service];
    if (used === null) return [];
    const current = checkListener(service, used, config.dataDir);
    // If the port is unchanged, the running node may occupy it at the new host too, so port 0 tests only the host.
    const port = wanted.port === used.port ? 0 : wanted.port;
    if (port === 0 && wanted.host === used.host) return [current];
    return [current, tryListen(service, wanted, listeners, port)];
  });
  return [...(await Promise.all(tries)), ...(await checkAdvertised(config))];
}

async function checkListener(service: Service, address: Address, dataDir: string): Promise<Finding> {
  const subject = `--${service} ${formatAddress(address)}`;
  const failure = await tryConnect(localAddressOf(address));
  if (failure === null) return okFinding('address', `${subject} accepts connections`);
  const remedy = repair('stop the node and start it again', `quorate up --data ${shellWord(dataDir)}`);
  return problemFinding('address', `${subject} of the running node: ${failure}`, remedy);
}

/**
 * Connects to each advertised address. A failure is only a warning, because behind NAT a machine may not reach its own
 * public address.
 */
function checkAdvertised({ advertise }: Addresses): Promise<Finding[]> {
  const remedy = repair('unless other machines do reach it, advertise another', 'quorate up … --advertise HOST:PORT');
  return Promise.all(
    advertise.map(async (text) => {
      const failure = await tryConnect(peerAddressOf(text));
      if (failure === null) return okFinding('address', `--advertise ${text} accepts connections`);
      return warningFinding('address', `--advertise ${text} cannot be reached from here: ${failure}`, remedy);
    }),
  );
}
