import { pino } from 'pino';
import type { ClusterView } from '../../../src/api/views/views.ts';
import { errorMessage, Fault, Rejection } from '../../../src/base/errors.ts';
import { createNodeKey } from '../../platform/libp2p/identity.ts';
import { formatAddress, isLoopback } from '../../platform/net/address.ts';
import { VERSION } from '../../platform/version.ts';
import {
  createPeerNetwork,
  decodeJoinToken,
  JOIN_TOKEN_PREFIX,
  type JoinToken,
  KEY_MISMATCH,
  type PeerNetwork,
  readKeys,
  readRejoining,
  requestStanding,
  tryJoin,
} from '../../server/maintenance.ts';
import type { NodeConfig } from '../../server/config/config.ts';
import { readStoredFormat } from '../../server/storage/index.ts';
import {
  withAlternatives,
  type Finding,
  okFinding,
  problemFinding,
  type SuggestedRepair,
  repair,
  skippedFinding,
  shellWord,
} from '../report/finding.ts';
import { ANSWER_MS, peerAddressOf, tryConnect } from '../report/reach.ts';
import { secretFilesOf, storedNodeId } from './stored-data.ts';

type Settings = Pick<NodeConfig, 'dataDir' | 'bootstrap' | 'join' | 'p2p' | 'advertise'>;

const INVITE = repair('get a new join token at a member', 'quorate cluster add');

/**
 * Checks whether the node could start or join, following the decisions of `findCluster`. It does not use up the join
 * token, which may be valid for one node only.
 */
export async function checkJoin(config: Settings, now: number): Promise<readonly Finding[]> {
  const { dataDir, bootstrap, join } = config;
  const rejoining = await readRejoining(secretFilesOf(dataDir));
  if (rejoining !== null) {
    const token = decodeJoinToken(rejoining.token);
    return await tryToken(token, { ...config, join: [] }, now, rejoinRepair(dataDir));
  }
  const clusterId = (await readStoredFormat(dataDir))?.clusterId ?? null;
  const text = join.find((item) => item.startsWith(JOIN_TOKEN_PREFIX));
  if (text === undefined) {
    if (clusterId !== null || bootstrap) return [];
    if (join.length > 0) return [problemFinding('join', '--join names no join token', INVITE)];
    const remedy = withAlternatives(
      repair('create a cluster, and give the doctor the same flag', 'quorate up … --bootstrap'),
      repair('join a cluster, and give the doctor the same flag', 'quorate up … --join TOKEN'),
      repair('check only a running cluster', 'quorate doctor cluster'),
    );
    return [problemFinding('join', `${dataDir} has no cluster yet, so a start needs --bootstrap or --join`, remedy)];
  }
  let token: JoinToken;
  try {
    token = decodeJoinToken(text);
  } catch (error) {
    return [problemFinding('join', errorMessage(error), INVITE)];
  }
  if (clusterId === null) return await tryToken(token, config, now, INVITE);
  if (clusterId === token.clusterId) return await tryStoredKey(token, config);
  const remedy = withAlternatives(
    repair('stay in the cluster of the folder, and omit --join', `quorate up … --data ${shellWord(dataDir)}`),
    repair('join with a new folder', 'quorate up … --data FOLDER --join TOKEN'),
  );
  return [problemFinding('join', 'the data folder and the join token belong to different clusters', remedy)];
}

/**
 * Checks that the cluster still has this node as a member. A node that was removed while it was stopped has no record
 * of that in its folder.
 */
export async function checkMembership(dataDir: string, view: ClusterView): Promise<readonly Finding[]> {
  const { clusterId = null, nodeId = null } = (await readStoredFormat(dataDir)) ?? {};
  if (clusterId !== view.clusterId || nodeId === null || view.leader === null) return [];
  if (view.members.some(({ id }) => id === nodeId) || (await readRejoining(secretFilesOf(dataDir))) !== null) return [];
  return [problemFinding('join', `the cluster no longer has the member ${nodeId}`, rejoinRepair(dataDir))];
}

function rejoinRepair(dataDir: string): SuggestedRepair {
  return repair('let it rejoin with a new join token', `quorate rejoin --data ${shellWord(dataDir)} --join TOKEN`);
}

async function tryToken(
  token: JoinToken,
  { dataDir, join, p2p, advertise }: Settings,
  now: number,
  renewal: SuggestedRepair,
): Promise<readonly Finding[]> {
  const expiry = new Date(token.expiresAt).toISOString();
  if (token.expiresAt <= now) return [problemFinding('join', `the join token expired at ${expiry}`, renewal)];
  const addresses = joinAddresses(token, join);
  const members = addresses.map(peerAddressOf);
  const failures = await Promise.all(members.map(tryConnect));
  const reached = members.filter((_, at) => failures[at] === null);
  if (reached.length === 0) {
    const tried = members.map((address, at) => `${formatAddress(address)} (${failures[at]})`).join(', ');
    const how =
      'open that port in the firewall, or name a member that listens on an address which this machine reaches';
    const remedy = repair(how, 'quorate up … --join TOKEN --join HOST:PORT');
    return [problemFinding('join', `no member of the join token is reachable: ${tried}`, remedy)];
  }
  if (isLoopback(p2p.host) && advertise.length === 0 && !reached.some(({ host }) => isLoopback(host))) {
    const detail = `the members cannot reach this node, because it listens only on ${formatAddress(p2p)}`;
    return [problemFinding('join', detail, repair('listen on the network', `quorate up … --p2p ADDRESS:${p2p.port}`))];
  }
  const open = addresses.filter((_, at) => failures[at] === null);
  const request = { id: token.id, secret: token.secret, version: VERSION, node: await storedNodeId(dataDir) };
  try {
    const result = await askMembers(token, (network) => tryJoin(network, open, request));
    if (result === 'answered') return [okFinding('join', `the cluster accepts the token, which expires at ${expiry}`)];
    const detail = `the key of the token is refused at ${reached.map(formatAddress).join(', ')}: the cluster has rotated its key, or another program listens there`;
    return [problemFinding('join', detail, renewal)];
  } catch (error) {
    return [trialFailure(error, renewal)];
  }
}

function trialFailure(error: unknown, renewal: SuggestedRepair): Finding {
  if (error instanceof Fault) {
    const remedy = repair('check the cluster', 'quorate doctor cluster --url URL');
    return problemFinding('join', `no member could check the token: ${error.message}`, remedy);
  }
  if (!(error instanceof Rejection)) throw error;
  if (error.code === 'invalidRequest') {
    return skippedFinding(
      'join',
      'a member accepts the key of the token, but its version cannot check the rest without a join',
    );
  }
  const install = repair('install the version of the members', 'apt-get install ./PACKAGE');
  return problemFinding('join', error.message, error.code === 'wrongVersion' ? install : renewal);
}

/**
 * Checks that the members accept the cluster key in the data folder. A node that has joined ignores the join token,
 * even if only the token has the current key.
 */
async function tryStoredKey(token: JoinToken, { dataDir, join }: Settings): Promise<readonly Finding[]> {
  const { clusterKey: key } = await readKeys(secretFilesOf(dataDir));
  if (Buffer.compare(key, token.key) === 0) return [];
  const tryKey = (clusterKey: Uint8Array) => {
    const ask = (network: Pick<PeerNetwork, 'join'>) => requestStanding(network, joinAddresses(token, join));
    // A failure other than a refusal says nothing about the key.
    return askMembers({ ...token, key: clusterKey }, ask).catch(() => null);
  };
  if ((await tryKey(key)) !== 'keyRefused' || (await tryKey(token.key)) !== 'answered') return [];
  const detail = 'the members refuse the cluster key of the data folder, and a start does not take that of the token';
  return [problemFinding('join', detail, rejoinRepair(dataDir))];
}

function joinAddresses(token: JoinToken, join: Settings['join']): readonly string[] {
  return [...token.addresses, ...join.filter((item) => !item.startsWith(JOIN_TOKEN_PREFIX))];
}

/**
 * Connects to the network of a cluster under a temporary identity, and runs `ask` on it.
 * @returns `keyRefused` if no member answered and a handshake failed
 * @throws any other error of `ask`
 */
async function askMembers(
  { clusterId, key }: Pick<JoinToken, 'clusterId' | 'key'>,
  ask: (network: Pick<PeerNetwork, 'join'>) => Promise<unknown>,
): Promise<'answered' | 'keyRefused'> {
  const network = await createPeerNetwork(
    { logger: pino({ enabled: false }), privateKey: await createNodeKey(), clusterKey: key, clusterId },
    { listen: { host: '127.0.0.1', port: 0 }, advertise: [], limits: { joinTimeoutMs: ANSWER_MS } },
  );
  try {
    await ask(network);
    return 'answered';
  } catch (error) {
    if (error instanceof Fault && error.message.includes(KEY_MISMATCH)) return 'keyRefused';
    throw error;
  } finally {
    await network.close();
  }
}
