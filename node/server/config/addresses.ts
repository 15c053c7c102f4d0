import { createServer } from 'node:net';
import { type Address, interfaceAddresses, parseAddress } from '../../platform/net/address.ts';
import { readNodeFile } from '../storage/node-files.ts';
import { withRepair } from '../storage/repair-advice.ts';
import type { NodeConfig } from './config.ts';
import type { NodeSettings } from './settings.ts';

type ServiceName = 'http' | 'p2p' | 'grpc';

/** The addresses that the node had when it was last started on a data folder. */
type LastStart = { readonly [Name in ServiceName]: Address | null };

const DEFAULT_ADDRESSES: Readonly<Record<ServiceName, Address>> = {
  http: { host: '127.0.0.1', port: 8750 },
  p2p: { host: '127.0.0.1', port: 8751 },
  grpc: { host: '127.0.0.1', port: 8752 },
};

const BULK_PORT = 8753;

export async function resolveAddresses(
  settings: NodeSettings,
  dataDir: string,
): Promise<Pick<NodeConfig, ServiceName>> {
  const last = await readLastStart(dataDir);
  const resolve = async (name: ServiceName) => {
    const wanted = settings[name] && withIpv4Fallback(settings[name]);
    return await resolveAddress(wanted, last[name] && withIpv4Fallback(last[name]), DEFAULT_ADDRESSES[name]);
  };
  return { http: await resolve('http'), p2p: await resolve('p2p'), grpc: await resolve('grpc') };
}

/** @throws Fault `corrupt`, `diskFailed` */
async function readLastStart(dataDir: string): Promise<LastStart> {
  try {
    const file = await readNodeFile(dataDir);
    if (file === null) return { http: null, p2p: null, grpc: null };
    return { http: parseAddress(file.http), p2p: parseAddress(file.p2p), grpc: parseAddress(file.grpc ?? '') };
  } catch (error) {
    throw withRepair(error, 'removeFile');
  }
}

/**
 * Returns the address of a service. Without a configured one, the address of the last start is used and must be
 * available. With port 0, the port of the last start is used if it is free, so that others find the node again;
 * otherwise any port.
 */
async function resolveAddress(wanted: Address | undefined, last: Address | null, otherwise: Address): Promise<Address> {
  if (wanted === undefined) return last ?? otherwise;
  if (wanted.port !== 0 || last === null || last.host !== wanted.host) return wanted;
  return (await isFree(last)) ? last : wanted;
}

function isFree(address: Address): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const server = createServer();
  server.once('error', () => resolve(false));
  server.listen({ host: address.host, port: address.port, exclusive: true }, () => server.close(() => resolve(true)));
  return promise;
}

/**
 * Replaces the host `::` with `0.0.0.0` where IPv6 is disabled. `::` means all addresses there too, but the system may
 * refuse to bind it.
 */
export function withIpv4Fallback(address: Address): Address {
  if (address.host !== '::') return address;
  const found = interfaceAddresses();
  const lacksIpv6 = found.length > 0 && !found.some(({ family, scopeid }) => family === 'IPv6' && scopeid === 0);
  return lacksIpv6 ? { ...address, host: '0.0.0.0' } : address;
}

/**
 * Returns the default address of the bulk network, which has the host of the p2p address. Members learn the port from
 * this node, so it may change at each start.
 */
export function defaultBulkAddress(p2p: Address): Address {
  return { host: p2p.host, port: p2p.port === DEFAULT_ADDRESSES.p2p.port ? BULK_PORT : 0 };
}
