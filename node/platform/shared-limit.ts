import { Rejection } from '../../src/base/errors.ts';
import { LIMITS, type LimitName } from '../../src/base/limits.ts';
import { Shares } from '../../src/base/shares.ts';

const COUNTED = {
  httpInflight: 'requests in progress',
  hostedRequests: 'requests of hosted runners in progress',
  workerTransfers: 'transfers of files with workers in progress',
  batchesInFlight: 'batches in progress',
  batchRefs: 'refs of batches in use',
  logFollowers: 'requests that follow logs',
  eventFollowers: 'requests that follow events',
  auditFollowers: 'requests that follow the audit log',
  groupKeepAlives: 'requests that keep leases alive',
  blobUploads: 'unfinished uploads',
  archiveEntries: 'entries of archives in progress',
  mirrorFetches: 'fetches from other registries in progress',
  execProcesses: 'commands running in its jobs',
} as const satisfies Partial<Record<LimitName, string>>;

/** Enforces a limit of this node that all projects share. For the project of a request, see `shareHolder`. */
export class SharedLimit {
  readonly #name: keyof typeof COUNTED;
  readonly #value: number;
  readonly #shares = new Shares();

  constructor(name: keyof typeof COUNTED, value: number = LIMITS[name]) {
    this.#name = name;
    this.#value = value;
  }

  get count(): number {
    return this.#shares.total;
  }

  /**
   * Checks that the project may use one more unit of the limit, such as one more request.
   * @throws Rejection `tooManyRequests`, which names `field`
   */
  check(project: string, field?: string): void {
    if (this.#shares.hasRoom(this.#value, [[project, 1]])) return;
    const limit = { name: this.#name, value: this.#value };
    const full = `this node has ${limit.value} ${COUNTED[limit.name]} (${limit.name})`;
    const details = field === undefined ? { limit } : { limit, field };
    throw new Rejection('tooManyRequests', `${full}; its reserve is for projects that have fewer`, details);
  }

  /**
   * Takes one unit of the limit for the project.
   * @throws the errors of `check`
   */
  acquire(project: string, field?: string): void {
    this.check(project, field);
    this.#shares.add(project, 1);
  }

  release(project: string, amount = 1): void {
    this.#shares.add(project, -amount);
  }

  /**
   * Takes one unit of the limit for the project until the signal aborts.
   * @throws the errors of `check`
   */
  acquireUntil(project: string, signal: AbortSignal): void {
    signal.throwIfAborted();
    this.acquire(project);
    signal.addEventListener('abort', () => this.release(project), { once: true });
  }
}
