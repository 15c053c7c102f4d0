import type { Duplex } from 'node:stream';
import type { Logger } from 'pino';
import { unreachable } from '../../src/base/errors.ts';
import type { Isolation } from '../../src/jobs/isolation.ts';
import { LATEST_LEVEL } from '../../src/state/tables/cluster-level.ts';
import { HeldDevices } from './adb/held-devices.ts';
import { Attempts, type AttemptsOptions } from './attempts/attempts.ts';
import { isAttemptKey, type AttemptKey } from '../platform/attempts/attempt-layout.ts';
import { DeviceQueue } from './attempts/device-queue.ts';
import { Successors, type SuccessorsOptions } from './attempts/successors.ts';
import { DiskLimit } from './attempts/disk-limit.ts';
import { DiskWatch, type DiskWatchDependencies } from './attempts/disk-watch.ts';
import { MemoryWatch } from './attempts/memory-watch.ts';
import { GROUP_FILES } from './cgroups/group-files.ts';
import { findSharedMemory } from './cgroups/process-limits.ts';
import { signalProcess } from './processes/process-group.ts';
import type { RunnerOptions } from './runner-options.ts';
import { isReadOnly, roomNow, roomWithInodes } from '../platform/fs/disk-room.ts';
import type { EndCause } from './attempts/job-process.ts';
import { ExecProcesses } from './exec/exec-processes.ts';
import type { ExecConnection, ExecRequest, PortRequest } from './protocol/exec-messages.ts';
import type { OpenTerminal } from './exec/open-terminal.ts';
import type { Enclosures } from './launch/enclosure.ts';
import type { JobProcessesFactory } from './launch/job-processes.ts';
import type { ProcessLauncher } from './launch/launcher.ts';
import type { RunnerOutbox } from './connection/outbox.ts';
import { ifExpired, type RunnerProcessLease } from './connection/lease.ts';
import type { MakeInputPipe, MakePipe } from './system/make-pipe.ts';
import type { AttemptEvent, ToRunner } from './protocol/messages.ts';
import type { Assignment } from './protocol/ports.ts';
import type { AttemptStore } from './folders/attempt-store.ts';
import type { Remover } from './folders/remover.ts';

/** The grace period after the lease has expired. Jobs must have ended before the leader declares the runner lost. */
const LEASE_GRACE_MS = 2_000;

type WatchOptions = Pick<RunnerOptions, 'disk' | 'diskLimit' | 'memoryBytes' | 'processes'> & {
  readonly folder: string;
};

export interface RunnerDependencies {
  readonly logger: Logger;
  readonly launcher: ProcessLauncher;
  readonly enclosures: Enclosures;
  /** What is missing for each unavailable isolation. */
  readonly missing: ReadonlyMap<Isolation, string>;
  /** Which limits of jobs do not hold and why, or null if all hold. */
  readonly unenforced: string | null;
  /** Resolves once each isolation is in `enclosures` or `missing`. */
  readonly detection: Promise<void>;
  readonly processes: JobProcessesFactory;
  readonly makePipe: MakePipe;
  readonly makeInputPipe: MakeInputPipe;
  /** Opens a pseudo-terminal. It is null where this machine offers none. */
  readonly openTerminal: OpenTerminal | null;
  readonly remover: Remover;
  readonly store: AttemptStore;
  readonly lease: RunnerProcessLease;
  readonly diskUsage: DiskWatchDependencies['usage'];
  readonly send: RunnerOutbox['send'];
}

/** Processes the messages that the node sends to the runner process. */
export class Runner {
  readonly #dependencies: RunnerDependencies;
  readonly #options: AttemptsOptions;
  readonly #attempts: Attempts;
  readonly #devices: DeviceQueue;
  readonly #successors: Successors;
  readonly #exec: ExecProcesses;
  readonly #disk: DiskWatch;
  #onShutdown: (() => void) | null = null;
  #onStart: (() => void) | null = null;
  #stopping = false;
  #isDetecting = true;

  constructor(dependencies: RunnerDependencies, options: AttemptsOptions & SuccessorsOptions & WatchOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
    const emit = (event: AttemptEvent) => this.#report(event);
    const watches = this.#openWatches(options);
    this.#disk = watches.disk;
    this.#exec = new ExecProcesses({ ...dependencies, entranceOf: (key) => this.#attempts.findEntrance(key) }, options);
    const onExit = (key: AttemptKey) => this.#exec.jobEnded(key);
    void dependencies.detection.then(() => {
      this.#isDetecting = false;
      this.#sendWelcome();
    });
    this.#attempts = new Attempts(
      { ...dependencies, ...watches, heldDevices: new HeldDevices(), emit, onExit },
      options,
    );
    this.#devices = new DeviceQueue({
      attempts: this.#attempts,
      discard: (folder) => dependencies.remover.remove(folder),
      onHeldAndroidChange: () => this.#sendWelcome(),
    });
    this.#successors = new Successors(
      {
        hasRun: (key) => this.#attempts.hasRun(key),
        start: (assignment) => this.#attempts.start(assignment),
        withdrawn: (key) => dependencies.send({ kind: 'withdrawn', key }),
      },
      options,
    );
  }

  receive(message: ToRunner): void {
    switch (message.kind) {
      case 'hello':
        this.#dependencies.processes.nodeConnected?.();
        return this.#welcome();
      case 'start':
        return this.#ifValid(message.assignment, () => this.#start(message.assignment, message.after));
      case 'withdraw':
        return this.#withdraw(message.key);
      case 'stop':
        this.#successors.remove(message.key);
        return this.#ifValid(message.key, () =>
          this.#devices.stop(message.key, stopCause(message.why), message.graceMs),
        );
      case 'forget':
        return this.#ifValid(message.key, () => this.#attempts.forget(message.key, message.keepMs));
      case 'renew':
        return this.#dependencies.lease.renew(message.ms, message.until);
      case 'shutdown':
        return this.#onShutdown?.();
      default:
        unreachable(message);
    }
  }

  /**
   * Starts an attempt, usually at once. Some first wait for a predecessor, for the trial of their isolation, or for
   * devices.
   */
  #start(assignment: Assignment, after?: AttemptKey): void {
    const { enclosures, detection, logger } = this.#dependencies;
    const { job, attempt, incarnation = this.#options.incarnation, isolation = 'process' } = assignment;
    if (this.#stopping) return;
    if (incarnation !== this.#options.incarnation) {
      return logger.warn({ job, attempt }, 'ignored an assignment for an earlier runner process');
    }
    const isNew = this.#attempts.stateOf(assignment) === 'unknown';
    if (after !== undefined && isNew) return this.#successors.add(assignment, after);
    this.#successors.remove(assignment);
    // After an update, this process may get its predecessor's jobs before it has tried their isolation, so they wait
    // for the detection. A job that is stopped meanwhile does not start.
    if (this.#isDetecting && !enclosures.has(isolation)) void detection.then(() => this.#start(assignment));
    else if (assignment.devices !== undefined) this.#devices.start(assignment);
    else this.#attempts.start(assignment);
  }

  /** Sends a start or an end to the node. An end also starts the attempts that have waited for it. */
  #report(event: AttemptEvent): void {
    const { send, logger } = this.#dependencies;
    if (event.kind === 'started') {
      this.#onStart?.();
      return send({ kind: 'event', event });
    }
    // Devices are released before the end is sent, so that the node can withdraw an unplugged device before it gives
    // the capacity of this attempt to the next job.
    this.#devices.releaseEnded();
    send({ kind: 'event', event }, this.#successors.reserveAfter(event));
    // The callback runs before the next message, so `withdraw` does not reach an attempt whose predecessor was
    // reported.
    Promise.resolve()
      .then(() => {
        this.#devices.advance();
        this.#successors.advance(event);
      })
      .catch((err: unknown) => logger.error({ err }, 'a waiting attempt could not be started'));
  }

  /** The number of running attempts. */
  get live(): number {
    return this.#attempts.running.length;
  }

  /** Whether no attempt is running, and every end was confirmed. */
  get isIdle(): boolean {
    return this.#attempts.held.length === 0;
  }

  /** Resolves when the node asks this process to exit. */
  shutdownRequested(): Promise<void> {
    return new Promise((resolve) => {
      this.#onShutdown = resolve;
    });
  }

  /** Sets the listener that is called whenever an attempt has started. */
  onStart(listener: () => void): void {
    this.#onStart = listener;
  }

  /** Starts a process in a running attempt for the client of this connection. */
  openExec(request: ExecRequest | PortRequest, client: Duplex): ExecConnection {
    return this.#exec.open(request, client);
  }

  /** Does the periodic work. It is called several times per second, and less often while the runner is idle. */
  tick(): void {
    ifExpired(this.#dependencies.lease, () => {
      const reason = 'its runner had no contact with the cluster until its lease expired';
      this.#endAll({ outcome: 'lost', reason }, LEASE_GRACE_MS);
    });
    this.#attempts.checkOutputs();
    this.#dependencies.processes.check();
    void this.#disk.look();
    this.#dependencies.store.maintain();
  }

  /** Ends all jobs and accepts no new ones. */
  stopAll(cause: EndCause): void {
    this.#stopping = true;
    this.#endAll(cause, this.#options.graceMs);
  }

  /** Notifies the node, which may have received the same signal and would otherwise leave the ends unreported. */
  reportTermination(): void {
    this.#sendWelcome({ terminated: true });
  }

  #endAll(cause: EndCause, graceMs: number): void {
    const { waiting } = this.#successors;
    this.#successors.clear();
    for (const key of waiting) this.#attempts.stop(key, cause);
    this.#devices.stopWaiting(cause);
    this.#attempts.stopAll(cause, graceMs);
  }

  #welcome(): void {
    // Waiting successors are dropped, because a restarted node hands back all attempts that are not listed as held.
    this.#successors.clear();
    this.#devices.dropWaiting();
    this.#sendWelcome();
    this.#attempts.replay();
  }

  #sendWelcome(more: { readonly terminated?: true } = {}): void {
    const { incarnation } = this.#options;
    const { held } = this.#attempts;
    const { heldAndroid } = this.#devices;
    const { enclosures, missing, unenforced } = this.#dependencies;
    const offered = {
      isolations: [...enclosures.keys()],
      missing: Object.fromEntries(missing),
      ...(unenforced !== null && { unenforced }),
      ...(heldAndroid.length > 0 && { heldAndroid }),
    };
    this.#dependencies.send({
      kind: 'welcome',
      incarnation,
      pid: process.pid,
      held,
      level: LATEST_LEVEL,
      ...offered,
      ...more,
    });
  }

  #withdraw(key: AttemptKey): void {
    this.#successors.remove(key);
    if (this.#attempts.stateOf(key) === 'unknown') this.#dependencies.send({ kind: 'withdrawn', key });
  }

  #openWatches({ folder, disk, diskLimit, memoryBytes, processes }: WatchOptions) {
    const { logger, store, diskUsage: usage } = this.#dependencies;
    const users = () => this.#attempts.running.map(({ user }) => user);
    const ofDisk = {
      room: () => roomWithInodes(folder),
      isReadOnly: () => isReadOnly(folder),
      limit: diskLimit && new DiskLimit({ room: roomNow, usage: (...what) => usage(...what, 'bytes') }, diskLimit),
      endedFolders: () => store.unconfirmed.map(({ layout }) => layout.root),
    };
    const killProcess = (pid: number) => signalProcess(pid, 'SIGKILL');
    const watchMemory = () =>
      new MemoryWatch(
        { logger, users, files: GROUP_FILES, container: findSharedMemory(), killProcess },
        { offeredBytes: memoryBytes ?? Infinity },
      );
    return {
      disk: new DiskWatch({ logger, users, usage, ...ofDisk }, disk),
      memory: processes === 'search' && process.platform === 'linux' ? watchMemory() : null,
    };
  }

  /** Validates the key, because it becomes part of a path. */
  #ifValid(key: AttemptKey, then: () => void): void {
    if (isAttemptKey(key)) then();
    else
      this.#dependencies.logger.error(
        { job: key.job, attempt: key.attempt },
        'ignored a message with an invalid attempt key',
      );
  }
}

function stopCause(why: 'cancelled' | 'lost'): EndCause {
  return { outcome: why, reason: why === 'lost' ? 'the cluster had declared its runner lost' : null };
}
