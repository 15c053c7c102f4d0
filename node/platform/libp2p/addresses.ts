import { isIPv4, isIPv6 } from 'node:net';
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr';
import type { Address } from '../net/address.ts';
import { Rejection } from '../../../src/base/errors.ts';

const HOST_PORT = /^(?:\[(?<v6>[0-9a-fA-F:.]+)\]|(?<host>[^/:[\]\s]+)):(?<port>\d{1,5})$/;
const DNS_NAME = /^[a-zA-Z0-9_](?:[a-zA-Z0-9_.-]{0,251}[a-zA-Z0-9_])?$/;
const PORT_MAX = 65535;

/** How many addresses a node may name when it joins. */
export const OWN_ADDRESSES_MAX = 16;

/**
 * Parses a multiaddr (`/ip4/10.0.0.1/tcp/7001/p2p/12D3…`) or `HOST:PORT` (`node1:7001`, `[::1]:7001`).
 * @throws Rejection `invalidRequest`
 */
export function parseAsMultiaddr(text: string): Multiaddr {
  if (text.startsWith('/')) return parseMultiaddr(text);
  const { v6, host, port } = HOST_PORT.exec(text)?.groups ?? {};
  const name = v6 ?? host;
  if (name === undefined || port === undefined || (v6 !== undefined && !isIPv6(v6))) throw notAnAddress(text);
  return multiaddrOf({ host: name, port: Number(port) });
}

/** @throws Rejection `invalidRequest` */
export function multiaddrOf({ host, port }: Address): Multiaddr {
  if (!Number.isInteger(port) || port < 0 || port > PORT_MAX) throw notAnAddress(`${host}:${port}`);
  if (isIPv4(host)) return multiaddr(`/ip4/${host}/tcp/${port}`);
  if (isIPv6(host)) return multiaddr(`/ip6/${host}/tcp/${port}`);
  if (DNS_NAME.test(host)) return multiaddr(`/dns/${host}/tcp/${port}`);
  throw notAnAddress(`${host}:${port}`);
}

/** Returns the peer id at the end of a multiaddr, or null if it has none. */
export function peerOf(address: Multiaddr): string | null {
  return address.getComponents().findLast((component) => component.name === 'p2p')?.value ?? null;
}

export function portOf(address: Multiaddr): number {
  return Number(address.getComponents().find(({ name }) => name === 'tcp')?.value);
}

/** Adds the peer id to an address, so that the handshake fails if another peer answers there. */
export function withPeer(address: Multiaddr, peer: string): Multiaddr {
  return peerOf(address) === null ? address.encapsulate(`/p2p/${peer}`) : address;
}

export function isLoopbackMultiaddr(address: Multiaddr): boolean {
  const first = address.getComponents()[0];
  if (first?.value === undefined) return false;
  if (first.name === 'ip4') return first.value.startsWith('127.');
  if (first.name === 'ip6') return first.value === '::1';
  return first.value === 'localhost';
}

/**
 * Drops the loopback addresses, unless there are no others. A node that listens on all interfaces also has such
 * addresses, which are useless to other machines.
 */
export function preferReachable(addresses: readonly Multiaddr[]): Multiaddr[] {
  const reachable = addresses.filter((address) => !isLoopbackMultiaddr(address));
  return reachable.length > 0 ? reachable : [...addresses];
}

function parseMultiaddr(text: string): Multiaddr {
  let parsed: Multiaddr;
  try {
    parsed = multiaddr(text);
  } catch {
    throw notAnAddress(text);
  }
  if (!parsed.getComponents().some((component) => component.name === 'tcp')) throw notAnAddress(text);
  return parsed;
}

function notAnAddress(text: string): Rejection {
  return new Rejection('invalidRequest', `'${text.slice(0, 200)}' is neither a multiaddr with tcp nor HOST:PORT`);
}
