import { Readable } from 'node:stream';
import type { PoolView } from '../../../src/api/views/pool-view.ts';
import type { ClusterView, MemberView, RunnerView } from '../../../src/api/views/views.ts';
import { asError } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { ApiError } from '../../../src/client/http/client-error.ts';
import { formatAddress, hostOf, isLoopback } from '../../platform/net/address.ts';
import {
  withAlternatives,
  type Finding,
  okFinding,
  orSkipped,
  repair,
  skippedFinding,
  warningFinding,
} from '../report/finding.ts';
import { ANSWER_MS, peerAddressOf, tryConnect } from '../report/reach.ts';
import { START_MEMBER_REPAIR } from '../report/warning-repairs.ts';
import { checkUrl, type UrlOptions } from './check-url.ts';

/** The number of members that are checked concurrently. The check of each may take `ANSWER_MS`. */
const MEMBERS_AT_ONCE = 32;

/** The timeout for reading the cluster. It exceeds `ANSWER_MS`, because the node itself waits for silent members. */
const READ_MS = 2 * ANSWER_MS;

/** The addresses and the credentials with which the doctor reaches a cluster. */
export interface ClusterAccess extends UrlOptions {
  readonly urls: readonly string[];
  /**
   * Set if the user has named neither a cluster nor a token. A refused token is then not reported as a problem: most
   * data folders have no admin token, and the admin token of the first node may have been revoked.
   */
  readonly isTokenGuessed?: true;
  /** Returns a client with the user's token for some of these addresses. */
  readonly connect: (urls: readonly string[]) => QuorateClient;
}

export interface ReachedCluster {
  readonly findings: readonly Finding[];
  /** What was read from the cluster, or null if no address answered. */
  readonly facts: ClusterFacts | null;
  readonly client: QuorateClient | null;
}

/** The state of a cluster. A part is an error if it could not be read, for example because the token lacks a scope. */
export interface ClusterFacts {
  readonly view: ClusterView | Error;
  readonly runners: readonly RunnerView[] | Error;
  readonly pools: readonly PoolView[] | Error;
}

/**
 * Tries the given addresses and reads the cluster through them. It then tries the addresses that each member
 * advertises, but sends no token to them.
 */
export async function reachCluster(access: ClusterAccess): Promise<ReachedCluster> {
  const results = await Promise.all(access.urls.map((url) => checkUrl(url, access)));
  const findings = results.flatMap((result) => result.findings);
  const state = results.some((result) => result.state === 'ready') ? 'ready' : 'notReady';
  const usable = results.filter((result) => result.state === state).map(({ url }) => url);
  if (usable.length === 0) return { findings, facts: null, client: null };
  const client = access.connect(usable);
  const facts = await readCluster(client, state);
  const ofMembers = facts.view instanceof Error ? [] : await checkMembers(facts.view, access);
  return { findings: [...findings, ...ofMembers], facts, client };
}

async function checkMembers({ members }: ClusterView, access: ClusterAccess): Promise<readonly Finding[]> {
  const found = await Readable.from(members)
    .map((member: MemberView) => orSkipped(['address'], () => checkMember(member, access)), {
      concurrency: MEMBERS_AT_ONCE,
    })
    .toArray();
  return (found as readonly Finding[][]).flat();
}

async function checkMember(
  { id, http, addresses, health }: MemberView,
  access: ClusterAccess,
): Promise<readonly Finding[]> {
  const isClusterHere = access.urls.some((url) => isLoopback(hostOf(new URL(url))));
  const peers = addresses.map(peerAddressOf).filter(({ host }) => isClusterHere || !isLoopback(host));
  const checkHttp = async (): Promise<readonly Finding[]> => {
    if (http === null || access.urls.includes(http)) return [];
    if (!isClusterHere && isLoopback(hostOf(new URL(http)))) {
      return [skippedFinding('address', `${http} of ${id} can be tried only on its machine`)];
    }
    const { state, findings } = await checkUrl(http, access);
    // A failure is only a warning, because clients may be meant to use a load balancer instead.
    const soften = (one: Finding): Finding => (one.status === 'problem' ? { ...one, status: 'warning' } : one);
    return state === 'failed' ? findings.map(soften) : findings;
  };
  const [ofHttp, failures] = await Promise.all([checkHttp(), Promise.all(peers.map(tryConnect))]);
  const reached = peers.find((_, at) => failures[at] === null);
  if (reached !== undefined)
    return [...ofHttp, okFinding('address', `p2p ${formatAddress(reached)} accepts connections`)];
  if (peers.length === 0)
    return [...ofHttp, skippedFinding('address', `p2p of ${id} can be tried only on its machine`)];
  const tried = peers.map((address, at) => `${formatAddress(address)} (${failures[at]})`).join(', ');
  const detail = `p2p of ${id} cannot be reached from here: ${tried}`;
  const how = 'if it runs, open the port in the firewall, or let it advertise an address that the others reach';
  const advertise = repair(how, 'quorate up … --advertise HOST:PORT');
  // The member is most likely down, so the findings about its HTTP address would mislead and are omitted.
  if (health === 'unreachable')
    return [warningFinding('address', detail, withAlternatives(START_MEMBER_REPAIR, advertise))];
  return [...ofHttp, warningFinding('address', detail, advertise)];
}

/**
 * Reads the members, runners and pools of the cluster.
 * @param state the state of the nodes that the client uses; a node that is not ready may have no leader to ask
 */
async function readCluster(client: QuorateClient, state: 'ready' | 'notReady'): Promise<ClusterFacts> {
  const stale = { consistency: 'stale' } as const;
  const within = (ms: number) => ({ signal: AbortSignal.timeout(ms) });
  const view = client
    .call('GET /v1/cluster', within(state === 'ready' ? READ_MS : ANSWER_MS))
    .catch((error: unknown) => {
      if (error instanceof ApiError && !error.retryable) throw error;
      return client.call('GET /v1/cluster', { query: stale, ...within(READ_MS) });
    });
  const runners = client.call('GET /v1/runners', { query: stale, ...within(READ_MS) }).then(({ items }) => items);
  const pools = client
    .call('GET /v1/pools', { query: { ...stale, limit: LIMITS.listMax }, ...within(READ_MS) })
    .then(({ items }) => items);
  const parts = await Promise.all([view.catch(asError), runners.catch(asError), pools.catch(asError)]);
  return { view: parts[0], runners: parts[1], pools: parts[2] };
}
