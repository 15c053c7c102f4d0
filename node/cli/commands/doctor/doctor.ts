import { resolve } from 'node:path';
import { Readable } from 'node:stream';
import { formatCount } from '../../../../src/api/wording/format.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { baseUrl } from '../../../../src/client/http/transport.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { writeFileAtomically } from '../../../client/write-whole.ts';
import {
  chooseServices,
  type ClusterAccess,
  diagnoseCluster,
  diagnoseNode,
  diagnoseService,
  diagnoseWorker,
  type Diagnosis,
  type Finding,
  localAddressOf,
  type InstalledService,
  knownSecrets,
  makeBundle,
  processUsing,
  type SuggestedRepair,
  type SecretSources,
  serviceDataDir,
  serviceVariables,
  settingsFailure,
} from '../../../doctor/index.ts';
import { proxyFor } from '../../../platform/http/proxy-for.ts';
import { formatAddress, hostOf, isLoopback, parseAddress } from '../../../platform/net/address.ts';
import type { NodeConfig } from '../../../server/config/config.ts';
import { defaultDataDir } from '../../../server/config/index.ts';
import { readNodeFile, readSecret, readStoredFormat } from '../../../server/storage/index.ts';
import { nodeAddresses, connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { findLogin } from '../../flags/logins.ts';
import type { ConnectionFlagValues } from '../../flags/options.ts';
import { undoneByInterrupt } from '../../terminal/interrupt.ts';
import { plain } from '../../terminal/plain-text.ts';
import { type ActionContext, EXIT, type Result } from '../../terminal/result.ts';
import { loadNodeConfigFromFlags } from '../node/run-node.ts';
import { workerConfig } from '../node/worker-config.ts';
import type { DoctorBundleOptions, DOCTOR } from './doctor-commands.ts';

type Examined = Omit<SecretSources, 'env'> & { readonly diagnosis: Diagnosis };

/** The findings of `quorate doctor`, and their numbers by status. */
export interface DoctorReport {
  readonly problems: number;
  readonly warnings: number;
  readonly skipped: number;
  readonly machine: readonly Finding[];
  readonly cluster: readonly Finding[];
}

const STATUS_WORDS = { ok: 'ok', skipped: 'skipped', warning: 'WARNING', problem: 'PROBLEM' } as const;
const STATUS_WIDTH = 9;
const CHECK_WIDTH = 13;

export const doctor: Action<typeof DOCTOR> = {
  up(context, _, options) {
    const { bundle: _bundle, log: _log, url: _url, token, ...flags } = options;
    return examine(context, options, async (signal) => {
      const services = await chooseServices({ command: 'up', flags: options, env: context.env });
      if (services.length > 0) return await examineServices(context, services, options, signal);
      const defaults = { mode: 'up', defaultDataDir: defaultDataDir(context.env) } as const;
      const config = await loadNodeConfigFromFlags(context, flags, defaults).catch(asInvalid);
      const given = [token ?? '', ...(flags.join ?? [])];
      if (config instanceof Error) {
        const dataDir = resolve(flags.data ?? (context.env['QUORATE_DATA'] || defaults.defaultDataDir));
        const diagnosis = await diagnoseCluster(await accessFromNode(context, options, dataDir));
        const machine = settingsFailure(config, dataDir, 'quorate up');
        return { diagnosis: { ...diagnosis, machine }, dataDir, settings: { devices: flags.device }, given };
      }
      const { dataDir, history } = config;
      const access = (await awaitsFirstStart(context, options, config))
        ? 'the node has not started yet; --url names a cluster'
        : await accessFromNode(context, options, dataDir);
      const diagnosis = await diagnoseNode(config, access, signal);
      return { diagnosis, dataDir, settings: history.next, given: [...given, ...config.join] };
    });
  },
  worker(context, _, options) {
    return examine(context, options, async (signal) => {
      const services = await chooseServices({ command: 'worker', flags: options, env: context.env });
      if (services.length > 0) return await examineServices(context, services, options, signal);
      const config = await workerConfig(context, options).catch(asInvalid);
      if (config instanceof Error) {
        const diagnosis = await diagnoseCluster('it needs valid settings');
        const machine = settingsFailure(config, null, 'quorate worker');
        return { diagnosis: { ...diagnosis, machine }, dataDir: null, settings: {}, given: [options.token ?? ''] };
      }
      const { dataDir, urls, runner, poolToken } = config;
      const diagnosis = await diagnoseWorker(config, signal);
      return { diagnosis, dataDir, settings: { urls, ...runner }, given: [poolToken ?? ''] };
    });
  },
  cluster(context, _, options) {
    return examine(context, options, async () => {
      const diagnosis = await diagnoseCluster(accessFromFlags(context, options));
      return { diagnosis, dataDir: null, settings: {}, given: [options.token ?? ''] };
    });
  },
};

async function examine(
  context: ActionContext,
  { bundle, log: logs = [] }: DoctorBundleOptions,
  run: (signal: AbortSignal) => Promise<Examined>,
): Promise<Result> {
  if (bundle === undefined && logs.length > 0) throw new UsageError('--log needs --bundle', 'add --bundle FILE');
  const examined = await undoneByInterrupt(context, 'the checks were interrupted', async (signal) => {
    const result = await run(signal);
    signal.throwIfAborted();
    return result;
  });
  const report = toReport(examined.diagnosis);
  const exitCode = report.problems > 0 ? EXIT.failed : EXIT.done;
  await context.print({ value: report, text: reportText(report) });
  if (bundle === undefined) return { exitCode };
  const text = await makeBundle({ ...examined, report, logs, env: context.env });
  await writeFileAtomically(bundle, Readable.from([Buffer.from(text)]), { mode: 0o600 });
  return { note: `Wrote ${bundle}. It has host names, addresses and paths, so read it before you share it.`, exitCode };
}

/** Diagnoses the installed services. A bundle gets the findings of all, and the files and settings of the first. */
async function examineServices(
  context: ActionContext,
  services: readonly InstalledService[],
  { bundle }: DoctorBundleOptions,
  signal: AbortSignal,
): Promise<Examined> {
  const found = await Array.fromAsync(services, (service) => diagnoseService(service, context.env, signal));
  const findings = { machine: found.flatMap((one) => one.machine), cluster: found.flatMap((one) => one.cluster) };
  const [dataDir = null] = services.map(serviceDataDir);
  const secretsOf = (service: InstalledService) =>
    knownSecrets({ env: serviceVariables(service), dataDir: serviceDataDir(service), settings: {}, given: [] });
  const given = bundle === undefined ? [] : (await Promise.all(services.map(secretsOf))).flat();
  if (bundle === undefined || dataDir === null) {
    return { diagnosis: { ...findings, facts: null, client: null }, dataDir, settings: {}, given };
  }
  const { facts, client } = await diagnoseCluster(await accessFromNode(context, {}, dataDir));
  const config = await loadNodeConfigFromFlags(
    context,
    { data: dataDir },
    { mode: 'up', defaultDataDir: dataDir },
  ).catch(asInvalid);
  const settings = config instanceof Error ? {} : config.history.next;
  return { diagnosis: { ...findings, facts, client }, dataDir, settings, given };
}

/**
 * Returns the error if it means that the settings are invalid, and throws it otherwise. Invalid settings become a
 * finding, so that a bundle can still be made.
 */
function asInvalid(error: unknown): Error {
  if (error instanceof UsageError || error instanceof Fault) return error;
  throw error;
}

/**
 * Returns the access to the cluster that the flags or the environment name.
 * @throws UsageError if an address or the token is malformed
 */
function accessFromFlags(context: ActionContext, options: ConnectionFlagValues): ClusterAccess {
  // This client is created only to validate the addresses and the token.
  connect(context, { ...options, json: true });
  return {
    urls: nodeAddresses(context, options).map(baseUrl),
    env: context.env,
    trust: 'export NODE_EXTRA_CA_CERTS=FILE',
    connect: (url) => connect(context, { ...options, url }),
  };
}

/**
 * Returns how to reach the cluster that the user names, or else the node that runs in the data folder. The admin token
 * from the data folder is sent only to that local node.
 * @returns the access, or the reason why the cluster cannot be checked
 */
async function accessFromNode(
  context: ActionContext,
  options: ConnectionFlagValues,
  dataDir: string,
): Promise<ClusterAccess | string> {
  const { env } = context;
  const named = options.url !== undefined || env['QUORATE_URL'] ? accessFromFlags(context, options) : null;
  // A node whose file is unreadable has no known address, and is treated as not running.
  const file = processUsing(dataDir) === null ? null : await readNodeFile(dataDir).catch(() => null);
  const address = file && parseAddress(file.http);
  if (address === null) return named ?? 'no node runs in the data folder; --url names a cluster';
  const own = `http://${formatAddress(localAddressOf(address))}`;
  if (named?.urls.some((url) => new URL(url).origin !== own)) return named;
  if (isProxied(own, env)) return named ?? `a proxy would see the token; add ${address.host} to no_proxy, or use --url`;
  // `json` suppresses the client's warning about plain HTTP, because these requests do not leave the machine.
  const local: ConnectionFlagValues = { ...options, url: [own], json: true };
  if (options.token !== undefined || env['QUORATE_TOKEN']) return accessFromFlags(context, local);
  // If the admin token is unreadable, the checks run without a token.
  const token = findLogin(env, [own]) ?? (await readSecret(dataDir, 'admin.token').catch(() => null))?.trim();
  return { ...accessFromFlags(context, token === undefined ? local : { ...local, token }), isTokenGuessed: true };
}

/** Returns whether the cluster of QUORATE_URL cannot answer yet, because this node will create or serve it. */
async function awaitsFirstStart(
  context: ActionContext,
  options: ConnectionFlagValues,
  config: NodeConfig,
): Promise<boolean> {
  if (options.url !== undefined || !context.env['QUORATE_URL']) return false;
  // An unreadable data folder counts as having no cluster here, because the checks of the machine report the error.
  const format = await readStoredFormat(config.dataDir).catch(() => null);
  if ((format?.clusterId ?? null) !== null) return false;
  const isOwn = (url: URL): boolean =>
    url.origin === config.httpUrl ||
    (Number(url.port) === config.http.port && (isLoopback(hostOf(url)) || hostOf(url) === config.http.host));
  return config.bootstrap || accessFromFlags(context, options).urls.some((url) => isOwn(new URL(url)));
}

function isProxied(url: string, env: ActionContext['env']): boolean {
  try {
    return proxyFor(new URL(url), env) !== null;
  } catch {
    // If the proxy settings are invalid, it is safest to assume that a proxy would see the token.
    return true;
  }
}

function toReport({ machine, cluster }: Pick<DoctorReport, 'machine' | 'cluster'>): DoctorReport {
  const count = (status: Finding['status']) => [...machine, ...cluster].filter((one) => one.status === status).length;
  return { problems: count('problem'), warnings: count('warning'), skipped: count('skipped'), machine, cluster };
}

function reportText({ problems, warnings, skipped, machine, cluster }: DoctorReport): string {
  const section = (title: string, findings: readonly Finding[]) =>
    findings.length === 0 ? [] : [[title, ...joinSkipped(findings).flatMap(findingLines)].join('\n')];
  const counts = `${formatCount(problems, 'problem')}, ${formatCount(warnings, 'warning')}`;
  const summary = `${counts}, ${formatCount(skipped, 'check')} skipped`;
  return [...section('This machine', machine), ...section('The cluster', cluster), summary].join('\n\n');
}

/** Merges the checks that were skipped for the same reason into one finding. */
function joinSkipped(findings: readonly Finding[]): readonly Finding[] {
  const groups = Map.groupBy(findings, (one) => (one.status === 'skipped' ? one.detail : one));
  return [...groups.values()].flatMap(([first, ...others]) => {
    if (first === undefined || others.length === 0) return first ?? [];
    return { ...first, detail: `(also ${others.map(({ check }) => check).join(', ')}) ${first.detail}` };
  });
}

function findingLines(finding: Finding): readonly string[] {
  const head = `  ${STATUS_WORDS[finding.status].padEnd(STATUS_WIDTH)}${finding.check.padEnd(CHECK_WIDTH)}`;
  const line = `${head}${plain(finding.detail)}`;
  if (!('repair' in finding)) return [line];
  const indent = ' '.repeat(head.length);
  return [line, ...repairLines(finding.repair).map((text) => `${indent}${plain(text)}`)];
}

function repairLines({ how, commands, alternatives = [] }: SuggestedRepair): readonly string[] {
  const others = alternatives.flatMap((other) => repairLines({ ...other, how: `OR ${other.how}` }));
  return [`${how}:`, ...commands.map((command) => `  $ ${command}`), ...others];
}
