import { mkdirSync, realpathSync } from 'node:fs';
import { connect } from 'node:net';
import { resolve } from 'node:path';
import type { Duplex } from 'node:stream';
import type { Logger } from 'pino';
import type { Registry } from 'prom-client';
import { sleep } from '../../../src/async/sleep.ts';
import { backoffMs } from '../../../src/base/backoff.ts';
import { Fault, Rejection, unreachable } from '../../../src/base/errors.ts';
import { levelHas } from '../../../src/base/features.ts';
import type { Incarnation } from '../../../src/base/ids.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { attemptName, runnerLayout, runnerRoot, type AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import {
  type Assignment,
  type AttemptEvent,
  DEFAULT_RUNNER_OPTIONS,
  encodeFrame,
  type ExecRequest,
  isAlive,
  killLeftBehind,
  type PortRequest,
  readRunnerFile,
  leaseRenewalMessage,
  type RunnerEvent,
  type RunnerFile,
  type RunnerOptions,
  type RunnerSupervisor,
  type ToRunner,
} from '../../runner/index.ts';
import { offeredBy, type RunnerLink } from './runner-link.ts';
import { findRunner, killProcess, waitForDeath } from './runner-process.ts';
import { createSupervisorMetrics, type SupervisorMetrics } from './supervisor-metrics.ts';

export interface SupervisorDependencies {
  readonly logger: Logger;
  /** Without a registry, no metrics are exported. */
  readonly registry?: Registry;
}

export interface SupervisorOptions {
  readonly dataDir: string;
  /** A runner process that is alive but does not respond for this long is killed. */
  readonly answerMs?: number;
  readonly runner?: Partial<RunnerOptions>;
}

export function createRunnerSupervisor(
  { logger, registry }: SupervisorDependencies,
  { dataDir, answerMs = 10_000, runner = {} }: SupervisorOptions,
): RunnerSupervisor {
  const options = { path: process.env['PATH'] ?? null, ...runner };
  const metrics = createSupervisorMetrics(registry ?? null);
  return new Supervisor({ logger, metrics }, { root: runnerRoot(resolve(dataDir)), answerMs, runner: options });
}

const RECONNECT_DELAYS = { minMs: 100, maxMs: 30_000 };
/** The pause before a runner process that has received TERM is replaced: this process may be about to stop too. */
const AFTER_TERM_MS = 1_000;

type Connection = Awaited<ReturnType<RunnerSupervisor['connect']>>;

type State =
  /** Not connected yet, or another node process took over the runner. */
  | { readonly kind: 'idle' }
  | { readonly kind: 'connecting'; readonly connection: Promise<Connection> }
  | { readonly kind: 'connected'; readonly connection: Connection }
  | { readonly kind: 'closed' };

interface InternalOptions {
  readonly root: string;
  readonly answerMs: number;
  readonly runner: Partial<RunnerOptions>;
}

class Supervisor implements RunnerSupervisor {
  readonly #logger: Logger;
  readonly #metrics: SupervisorMetrics;
  readonly #options: InternalOptions;
  readonly #listeners: ((event: RunnerEvent) => void)[] = [];
  /** Unconfirmed starts. They are sent again to the same runner process when the connection broke. */
  readonly #starts = new Map<string, Extract<ToRunner, { kind: 'start' }>>();
  readonly #withdrawals = new Map<string, AttemptKey>();
  readonly #stops = new Map<string, Extract<ToRunner, { kind: 'stop' }>>();
  /** Attempts that the runner process was asked to start or holds, and whose end it has not reported. */
  readonly #live = new Set<string>();
  /** Set while a runner process of this program takes the place of an older one. */
  #replacing: Incarnation | null = null;
  #lease: { readonly ms: number | null; readonly at: number } | null = null;
  /** The last connected runner process, until it is reported as gone. */
  #runnerFile: RunnerFile | null = null;
  #link: RunnerLink | null = null;
  #state: State = { kind: 'idle' };

  constructor(
    { logger, metrics }: { readonly logger: Logger; readonly metrics: SupervisorMetrics },
    options: InternalOptions,
  ) {
    this.#logger = logger;
    this.#metrics = metrics;
    this.#options = options;
  }

  connect(): Promise<Connection> {
    switch (this.#state.kind) {
      case 'idle':
        return this.#connect();
      case 'connecting':
        return this.#state.connection;
      case 'connected':
        return Promise.resolve(this.#state.connection);
      case 'closed':
        return Promise.reject(disconnected());
      default:
        return unreachable(this.#state);
    }
  }

  start(assignment: Assignment, after?: AttemptKey): void {
    if (this.#runnerFile === null) {
      if (this.#state.kind !== 'connecting') throw new Fault('runnerUnavailable', 'no runner process is connected');
      const { job, attempt } = assignment;
      this.#logger.warn({ job, attempt }, 'an assignment for a runner process that is gone was dropped');
      return;
    }
    if (after === undefined) this.#metrics.startRequested(assignment);
    const name = attemptName(assignment);
    const message =
      after === undefined ? ({ kind: 'start', assignment } as const) : ({ kind: 'start', assignment, after } as const);
    this.#live.add(name);
    this.#withdrawals.delete(name);
    this.#starts.set(name, message);
    // A runner process that was asked to exit would start the attempt and end it as lost, so the next process gets it.
    if (this.#replacing === null) this.#link?.send(message);
  }

  withdraw({ job, attempt }: AttemptKey): void {
    const key = { job, attempt };
    // An attempt that has ended is not withdrawn, because the runner process would not answer.
    if (!this.mayHaveStarted(key)) return;
    this.#starts.delete(attemptName(key));
    this.#withdrawals.set(attemptName(key), key);
    this.#link?.send({ kind: 'withdraw', key });
  }

  stop({ job, attempt }: AttemptKey, why: 'cancelled' | 'lost', graceMs?: number): void {
    const key = { job, attempt };
    const message = { kind: 'stop', key, why, ...(graceMs !== undefined && { graceMs }) } as const;
    this.#stops.set(attemptName(key), message);
    this.#link?.send(message);
  }

  mayHaveStarted(attempt: AttemptKey): boolean {
    return this.#live.has(attemptName(attempt));
  }

  forget({ job, attempt }: AttemptKey, keepMs?: number): void {
    const key = { job, attempt };
    this.#metrics.forget(key);
    this.#link?.send({ kind: 'forget', key, ...(keepMs !== undefined && { keepMs }) });
  }

  renew(ms: number | null): void {
    this.#lease = { ms, at: performance.now() };
    this.#link?.send(leaseRenewalMessage(ms));
  }

  openExec(request: Omit<ExecRequest, 'kind'> | Omit<PortRequest, 'kind'>): Duplex {
    if (this.#link === null || this.#runnerFile === null)
      throw new Fault('runnerUnavailable', 'the runner process of the machine is restarting');
    if (!levelHas(levelOfRunner(this.#link), 'runnerExec')) {
      const why = 'the job was started by an earlier version of quorate, which cannot start a command in it';
      throw new Rejection('notSupported', why);
    }
    if ('port' in request && !levelHas(levelOfRunner(this.#link), 'runnerPorts')) {
      const why = 'the job was started by an earlier version of quorate, which cannot connect to its ports';
      throw new Rejection('notSupported', why);
    }
    const connection = connect(this.#runnerFile.socket);
    connection.write(encodeFrame({ kind: 'exec', ...request } satisfies ExecRequest | PortRequest));
    return connection;
  }

  get level(): number {
    return this.#link === null ? 0 : levelOfRunner(this.#link);
  }

  onEvent(listener: (event: RunnerEvent) => void): void {
    this.#listeners.push(listener);
  }

  async close(mode: 'keep' | 'killJobs'): Promise<void> {
    const before = this.#state;
    this.#state = { kind: 'closed' };
    // A failure of the connection is reported to those who asked for it.
    if (before.kind === 'connecting') await before.connection.catch(() => {});
    if (mode === 'killJobs') await this.#endProcess();
    await this.#link?.close();
    this.#link = null;
  }

  #connect(): Promise<Connection> {
    // The state is set before the connection begins: a listener that learns meanwhile that the runner is gone calls
    // `connect` and shares this connection.
    const connection = Promise.resolve().then(() => this.#establish());
    const state: State = { kind: 'connecting', connection };
    this.#state = state;
    connection.then(
      (value) => {
        if (this.#state === state) this.#state = { kind: 'connected', connection: value };
      },
      () => {
        if (this.#state === state) this.#state = { kind: 'idle' };
      },
    );
    return connection;
  }

  async #establish(): Promise<Connection> {
    const { root, answerMs, runner } = this.#options;
    mkdirSync(root, { recursive: true, mode: 0o700 });
    const layout = runnerLayout(realpathSync(root));
    const onNone = (): void => {
      if (this.#replacing === null) this.#reportGone();
    };
    const options = { ...runner, incarnation: this.#replacing };
    const { file, link } = await findRunner({ logger: this.#logger, onNone }, { layout, answerMs, runner: options });
    this.#replacing = null;
    if (this.#state.kind === 'closed') {
      await link.close();
      throw disconnected();
    }
    const isSame = this.#runnerFile?.incarnation === file.incarnation;
    if (!isSame) this.#reportGone();
    this.#runnerFile = file;
    this.#link = link;
    for (const key of link.welcome.held) this.#live.add(attemptName(key));
    this.#resendUnconfirmed(link);
    // Events are delivered after the callers that wait for the connection have continued.
    setImmediate(() => {
      // The runner may be another process under the same incarnation, with other abilities.
      if (isSame) this.#emit({ kind: 'offers', ...offeredBy(link.welcome) });
      let pauseMs = 0;
      link.listen({
        event: (event) => this.#onEvent(event),
        withdrawn: (key) => this.#onWithdrawn(key),
        offers: (offered) => this.#emit({ kind: 'offers', ...offered }),
        terminated: () => {
          pauseMs = AFTER_TERM_MS;
          this.#emit({ kind: 'terminated', incarnation: file.incarnation });
        },
        closed: (why) => this.#onClosed(link, why, pauseMs),
      });
      this.#replaceOlder();
    });
    const { incarnation, pid, held } = link.welcome;
    return { incarnation, pid, held, ...offeredBy(link.welcome) };
  }

  /** Repeats messages that may have been lost with the previous connection. */
  #resendUnconfirmed(link: RunnerLink): void {
    if (this.#lease !== null) {
      const { ms, at } = this.#lease;
      link.send(leaseRenewalMessage(ms === null ? null : Math.max(0, ms - (performance.now() - at))));
    }
    for (const [name, message] of this.#starts) {
      // A stopped successor is not sent again, because it would start if its predecessor has ended meanwhile.
      if (message.after === undefined || !this.#stops.has(name)) link.send(message);
    }
    for (const key of this.#withdrawals.values()) link.send({ kind: 'withdraw', key });
    for (const message of this.#stops.values()) link.send(message);
  }

  #onEvent(event: AttemptEvent): void {
    const name = attemptName(event);
    this.#starts.delete(name);
    this.#withdrawals.delete(name);
    if (event.kind === 'ended') {
      this.#stops.delete(name);
      this.#live.delete(name);
    }
    this.#metrics.observe(event);
    this.#emit(event);
    this.#replaceOlder();
  }

  /** Passes on a confirmed withdrawal, unless the attempt was started without a predecessor meanwhile. */
  #onWithdrawn(key: AttemptKey): void {
    const name = attemptName(key);
    if (!this.#withdrawals.delete(name) && this.#starts.get(name)?.after === undefined) return;
    this.#starts.delete(name);
    this.#live.delete(name);
    this.#emit({ kind: 'withdrawn', ...key });
  }

  /**
   * Ends a runner process that an older program has started, once it runs nothing. The next one continues under its
   * incarnation: the cluster does not notice, and attempts that were assigned meanwhile start there.
   */
  #replaceOlder(): void {
    const link = this.#link;
    if (link === null || this.#runnerFile === null || this.#replacing !== null || this.#state.kind === 'closed') return;
    if (this.#live.size > 0 || levelOfRunner(link) >= LATEST_LEVEL) return;
    const { pid, incarnation } = this.#runnerFile;
    this.#logger.info({ pid }, 'replacing the runner process of an older version, which runs no job');
    this.#replacing = incarnation;
    link.send({ kind: 'shutdown' });
    // If the process does not exit, the next connection finds it again, and it continues to run jobs.
    setTimeout(() => this.#link === link && void link.close(), this.#options.answerMs).unref();
  }

  #onClosed(link: RunnerLink, why: 'broken' | 'replaced', pauseMs: number): void {
    if (this.#link !== link || this.#state.kind === 'closed') return;
    this.#link = null;
    this.#state = { kind: 'idle' };
    if (why === 'replaced') this.#logger.error('another node process has taken over the runner of this data folder');
    else void this.#reconnect(pauseMs);
  }

  async #reconnect(pauseMs: number): Promise<void> {
    if (pauseMs > 0) await sleep(pauseMs, { ref: false });
    for (let retries = 0; this.#state.kind !== 'closed'; retries += 1) {
      try {
        await this.connect();
        return;
      } catch (err) {
        this.#logger.error({ err }, 'cannot connect to a runner process; trying again');
        // The jobs of the old process must not wait for a replacement that does not start.
        if (this.#replacing !== null) {
          this.#replacing = null;
          this.#reportGone();
        }
        await sleep(backoffMs(retries, RECONNECT_DELAYS), { ref: false });
      }
    }
  }

  #reportGone(): void {
    if (this.#runnerFile === null) return;
    const { incarnation, pid } = this.#runnerFile;
    this.#runnerFile = null;
    this.#starts.clear();
    this.#withdrawals.clear();
    this.#stops.clear();
    this.#live.clear();
    this.#metrics.lostRunner();
    this.#logger.error({ pid, incarnation }, 'the runner process is gone, and so are its jobs');
    this.#emit({ kind: 'gone', incarnation });
  }

  async #endProcess(): Promise<void> {
    const { root, answerMs, runner } = this.#options;
    const layout = runnerLayout(root);
    const file = this.#runnerFile ?? readRunnerFile(layout.lockFile);
    if (file === null || !isAlive(file)) return;
    if (this.#link !== null) this.#link.send({ kind: 'shutdown' });
    else process.kill(file.pid, 'SIGTERM');
    const { graceMs } = { ...DEFAULT_RUNNER_OPTIONS, ...runner };
    if (await waitForDeath(file, graceMs + answerMs)) return;
    this.#logger.error({ pid: file.pid }, 'the runner process did not exit; killing it and its jobs');
    await killProcess(file);
    killLeftBehind({ logger: this.#logger }, runnerLayout(realpathSync(root)).attempts);
  }

  #emit(event: RunnerEvent): void {
    for (const listener of this.#listeners) listener(event);
  }
}

function levelOfRunner({ welcome }: RunnerLink): number {
  return welcome.level ?? 1;
}

function disconnected(): Fault {
  return new Fault('stopping', 'this node has disconnected from its runner');
}
