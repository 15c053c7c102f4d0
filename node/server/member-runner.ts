import type { Incarnation } from '../../src/base/ids.ts';
import {
  type Control,
  hasRootJobs,
  imagesFolder,
  openWorker,
  removeTemporaryImages,
  type RunnerHost,
  whyJobsCannotStay,
} from '../worker/index.ts';
import { type JobApi, routePathsOf } from '../worker/layer.ts';
import type { Foundation } from './foundation.ts';
import type { LogArchiver } from './logs/log-archiver.ts';
import type { Duty } from './member/duty.ts';
import { assignmentsOf, cacheNamesIn, imageNamesIn, leaseAtLeader, reportsTo } from './replica-control.ts';
import { NameUses } from './replica/name-uses.ts';
import { revealSecret } from './secrets/sealer.ts';
import type { Services } from './services.ts';

/** How long a machine that goes away waits until the logs of its jobs are archived. */
const ARCHIVE_MS = 3_000;

/** The worker of this member, with its runner process. It does nothing if the configuration has no runner. */
export class MemberRunner {
  readonly #member: Foundation;
  readonly #parts = new AsyncDisposableStack();
  /** The host that receives the changes of the log, which it does already while it starts. */
  #follower: RunnerHost | null = null;
  #started: { readonly host: RunnerHost; readonly archiver: LogArchiver } | null = null;

  constructor(member: Foundation) {
    this.#member = member;
  }

  /** The host of the runner, or null until it has started. */
  get host(): RunnerHost | null {
    return this.#started?.host ?? null;
  }

  duty(services: Services, api: JobApi): Duty {
    return {
      start: () => this.#start(services, api),
      changed: (changes) => this.#follower?.changed(changes),
      restored: () => this.#follower?.restored(),
      stop: () => this.#parts.disposeAsync(),
    };
  }

  /** Returns why the jobs cannot outlive this node, which is stopping, or null if they can. */
  async whyJobsEnd(): Promise<string | null> {
    return this.#started === null ? null : await whyJobsCannotStay(this.#started.host);
  }

  /** Ends the jobs as planned, reports them, and archives their logs. It waits for a limited time. */
  async endJobs(): Promise<void> {
    await this.#started?.host.endJobs();
    if (this.#member.replica.leader !== null) await this.#started?.archiver.flush(ARCHIVE_MS);
  }

  async #start(services: Services, api: JobApi): Promise<void> {
    const { config, logger, registry, warnings } = this.#member;
    await removeTemporaryImages(imagesFolder(config.dataDir)).catch((error: unknown) => {
      const detail = 'temporary files of images could not be removed, and may contain credentials for registries';
      warnings.set('credentialsLeft', `${detail}: ${String(error)}`);
    });
    if (config.runner === null) return;
    if (hasRootJobs(config)) {
      logger.warn(
        'jobs run as root and can read the data of this node; choose another user for them with --job-user, or root if that is intended',
      );
    }
    const { blobs, waits, jobs } = services;
    const archiver = services.logs.ownArchiver;
    this.#parts.adopt(archiver, () => archiver.stop()).start();
    const control = memberControl(this.#member, services, api);
    const keyFiles = [config.httpTls, config.grpcTls].flatMap((tls) => tls?.keyFile ?? []);
    const host = await openWorker(
      {
        control,
        blobs: blobs.store,
        trees: blobs.trees,
        onDisk: (disk) => blobs.freeIdleWith((...request) => disk.freeForStore(...request)),
        waits,
        findJob: (id) => jobs.find(id),
        logger,
        registry,
        warnings,
      },
      { ...config.runner, dataDir: config.dataDir, leaseMs: config.timing.leaseMs, keyFiles },
      this.#parts,
    );
    this.#follower = host;
    await host.start();
    this.#started = { host, archiver };
  }
}

function memberControl(member: Foundation, services: Services, { url, layers }: JobApi): Control {
  const { self, replica, config, logger } = member;
  const { core, leader, jobTokens, mirror, sealer, tracer } = services;
  const { ownEnds: ends, ownArchiver: archiver } = services.logs;
  const renewHere = (own: Incarnation) => leader.leases.renew(self, own, [], config.timing.lostAfterMs);
  return {
    self,
    assignments: assignmentsOf(replica, self),
    reports: reportsTo(replica, self, config.timing, ends),
    lease: leaseAtLeader(member, renewHere, config.timing),
    secrets: {
      reveal: (secret) => revealSecret({ state: replica.state, sealer }, secret),
      apiEnvironment: (attempt) => ({ QUORATE_URL: url, QUORATE_TOKEN: jobTokens.format(attempt) }),
      routePaths: (job) => routePathsOf(layers, job),
      traceparent: (job) => tracer?.traceparentOf(job),
    },
    caches: cacheNamesIn(core.state, logger),
    images: imageNamesIn(replica, new NameUses(core.state, logger)),
    mirror,
    logs: { deliver: (event) => ends.prepare(event), ended: (attempt) => archiver.ended(attempt) },
  };
}
