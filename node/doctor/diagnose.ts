import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { errorMessage } from '../../src/base/errors.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import { ApiError } from '../../src/client/http/client-error.ts';
import { VERSION } from '../platform/version.ts';
import type { NodeConfig } from '../server/config/config.ts';
import { readNodeFile } from '../server/storage/index.ts';
import { readTraceSettings } from '../server/maintenance.ts';
import type { WorkerConfig } from '../worker/remote/worker-config.ts';
import { checkPoolToken, checkUrl } from './cluster/check-url.ts';
import { clusterFindings, clusterSkipped } from './cluster/cluster-findings.ts';
import { type ClusterAccess, type ClusterFacts, reachCluster } from './cluster/reach-cluster.ts';
import { checkFreeAddresses, checkUsedAddresses } from './machine/addresses.ts';
import { checkCertificates } from './machine/certificates.ts';
import { checkMachine } from './machine/check-machine.ts';
import { processUsing } from './machine/data-folder.ts';
import type { RunningRunner } from './machine/jobs.ts';
import { checkJoin, checkMembership } from './machine/join.ts';
import {
  type Finding,
  okFinding,
  orSkipped,
  problemFinding,
  repair,
  skippedFinding,
  warningFinding,
} from './report/finding.ts';

/** The findings about a machine and its cluster. */
export interface Diagnosis {
  readonly machine: readonly Finding[];
  readonly cluster: readonly Finding[];
  /** What was read from the cluster, which a bundle includes, or null if no node answered. */
  readonly facts: ClusterFacts | null;
  readonly client: QuorateClient | null;
}

/**
 * Checks a cluster.
 * @param access how to reach the cluster, or the reason why there is none to check
 */
export async function diagnoseCluster(access: ClusterAccess | string): Promise<Diagnosis> {
  if (typeof access === 'string') return { machine: [], cluster: clusterSkipped(access), facts: null, client: null };
  const { findings, facts, client } = await reachCluster(access);
  const withMore = (more: readonly Finding[]) => ({ machine: [], cluster: [...findings, ...more], facts, client });
  if (facts === null) return withMore(clusterSkipped('no node answers'));
  if (access.isTokenGuessed && facts.view instanceof ApiError && facts.view.status === 401) {
    return withMore(clusterSkipped('it needs the token of an operator in QUORATE_TOKEN'));
  }
  return withMore(clusterFindings(facts, { version: VERSION, now: Date.now() }));
}

/** Checks this machine for a node with the given configuration, and then reports on its cluster. */
export async function diagnoseNode(
  config: NodeConfig,
  access: ClusterAccess | string,
  signal: AbortSignal,
): Promise<Diagnosis> {
  const { dataDir, httpTls, grpcTls, history } = config;
  const isRunning = processUsing(dataDir) !== null;
  const { facts, client, cluster } = await diagnoseCluster(access);
  const self = isRunning ? ((await readNodeFile(dataDir))?.nodeId ?? null) : null;
  // The state of the running node is used only if its job settings equal the checked ones, because it says nothing
  // about a start with other settings.
  const isSame =
    history.last !== 'replaced' || isDeepStrictEqual(jobSettings(history.next), jobSettings(history.previous));
  const running = self === null || facts === null || !isSame ? null : runnerOf(facts, self);
  const cannotAskNode = isRunning && running === null && config.runner !== null;
  const unasked = isSame
    ? 'the cluster did not say whether the running node offers the same'
    : 'the running node has other settings, so these results hold only for this terminal';
  const machine = await checkMachine(
    {
      start: 'quorate up',
      dataDir,
      runner: config.runner ?? 'this node runs no jobs (--no-runner)',
      keyFiles: [httpTls, grpcTls].flatMap((tls) => tls?.keyFile ?? []),
      electionMs: config.timing.electionMs,
      running,
    },
    signal,
  );
  const here = [
    ...settingFindings(config),
    ...machine,
    ...(cannotAskNode ? [skippedFinding('jobs', unasked)] : []),
    ...(await orSkipped(['certificate'], () => checkCertificates(config, Date.now()))),
    ...(await orSkipped(['address'], () => (isRunning ? checkUsedAddresses(config) : checkFreeAddresses(config)))),
    ...(await orSkipped(['join'], () => checkJoin(config, Date.now()))),
    ...(await orSkipped(['join'], () =>
      facts === null || facts.view instanceof Error ? [] : checkMembership(dataDir, facts.view),
    )),
  ];
  // The node also reports some of these findings. Its copies are dropped, because only the local check knows the
  // repair.
  const repeated = new Set(here.map(({ detail }) => `${self}: ${detail}`));
  return { machine: here, cluster: cluster.filter(({ detail }) => !repeated.has(detail)), facts, client };
}

/** Checks this machine for a worker with the given configuration, and the addresses and token that it would use. */
export async function diagnoseWorker(config: WorkerConfig, signal: AbortSignal): Promise<Diagnosis> {
  const { dataDir, poolToken } = config;
  const options = { ...config, trust: 'quorate worker … --ca FILE' };
  const results = await Promise.all(config.urls.map((url) => checkUrl(url, options)));
  const url = results.find(({ state }) => state !== 'failed')?.url;
  const token = await orSkipped(['token'], async () => {
    if (poolToken === null && !existsSync(join(dataDir, 'worker.json'))) {
      const remedy = repair('create one, with an admin token', 'quorate token create --worker --pool POOL');
      return [problemFinding('token', 'a new worker needs the token of a pool: --token or QUORATE_TOKEN', remedy)];
    }
    if (poolToken === null || poolToken.startsWith('qm_'))
      return [skippedFinding('token', 'only a worker can try its own')];
    return [
      url === undefined ? skippedFinding('token', 'no node answers') : await checkPoolToken(url, poolToken, options),
    ];
  });
  const machine = await checkMachine({ ...config, start: 'quorate worker', electionMs: null, running: null }, signal);
  return {
    machine: [okFinding('settings', 'they are valid'), ...machine],
    cluster: [...results.flatMap(({ findings }) => findings), ...token],
    facts: null,
    client: null,
  };
}

function jobSettings({ runner, isolation }: NodeConfig['history']['next']): object {
  return { runner, isolation };
}

function settingFindings({ history, traces }: NodeConfig): readonly Finding[] {
  const again = repair('start it with all settings that you want', 'quorate up …');
  const found = history.dropped.map((detail) => warningFinding('settings', detail, again));
  try {
    if (traces !== null) readTraceSettings(traces);
  } catch (error) {
    found.push(
      problemFinding(
        'settings',
        errorMessage(error),
        repair('correct it; to run without traces instead', 'export OTEL_SDK_DISABLED=true'),
      ),
    );
  }
  if (found.length > 0) return found;
  return [okFinding('settings', history.last === 'used' ? 'those of the last start are valid' : 'they are valid')];
}

function runnerOf({ view, runners }: ClusterFacts, self: string): RunningRunner | null {
  if (view instanceof Error || runners instanceof Error || view.nodeWarnings === undefined) return null;
  const labels = runners.find(({ id }) => id === self)?.labels;
  // The view lacks the warnings of a member that did not answer, so nothing is known about that member's limits.
  const hasAnswered = view.members.some(({ id, appliedIndex }) => id === self && appliedIndex !== null);
  if (labels === undefined || !hasAnswered) return null;
  const limits = view.nodeWarnings.find(({ member, code }) => member === self && code === 'limitsNotEnforced');
  return { labels, unenforced: limits?.detail ?? null };
}
