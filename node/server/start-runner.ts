import type { JobId } from '../../src/base/ids.ts';
import { levelOf } from '../../src/state/tables/cluster-level.ts';
import { roomNow } from '../platform/fs/disk-room.ts';
import { hasRootJobs, machineLabels, machineResources } from '../worker/machine/machine.ts';
import { ClusterImages } from '../worker/images/cluster-images.ts';
import { JobImages } from '../worker/images/images.ts';
import { imagesFolder } from '../worker/images/images-folder.ts';
import { installCommandLine } from '../worker/files/install-command-line.ts';
import { JobCaches } from '../worker/files/job-caches.ts';
import { JobCommandLine } from '../worker/files/job-command-line.ts';
import { JobFiles } from '../worker/files/job-files.ts';
import { revealSecret } from './secrets/reveal-secrets.ts';
import { RunnerHost } from '../worker/attempts/runner-host.ts';
import type { Replica } from './replica/replica.ts';
import { openImageEngine, removeTemporaryImages } from '../worker/images/open-image-engine.ts';
import { createRunnerSupervisor } from '../worker/supervisor/supervisor.ts';
import type { Foundation } from './foundation.ts';
import { archiveLogs } from './open-archivers.ts';
import type { Services } from './services.ts';

/** How often it is checked whether images must be removed. */
const IMAGE_WATCH_MS = 10_000;

/**
 * Starts this machine's runner process and the services for inputs, outputs and logs. Returns null if the configuration
 * has no runner.
 */
export async function startRunner(
  foundation: Foundation,
  replica: Replica,
  services: Services,
  http: string,
  shutdown: AsyncDisposableStack,
): Promise<RunnerHost | null> {
  const { config, logger, registry, network, reactions } = foundation;
  await removeTemporaryImages(imagesFolder(config.dataDir)).catch((err: unknown) => {
    logger.warn({ err }, 'temporary files of images could not be removed; they may contain credentials');
  });
  if (config.runner === null) return null;
  if (hasRootJobs(config)) {
    logger.warn(
      'jobs run as root and can read the data of this node; choose another user for them with --job-user, or root if that is intended',
    );
  }
  const findJob = (id: JobId) => services.jobs.find(id);
  const level = () => levelOf(replica.state);
  const { blobs, core, waits } = services;
  const caches = new JobCaches({ trees: blobs, blobs, core, logger });
  const files = await JobFiles.open({ trees: blobs, findJob, caches, waits, level, logger }, config.dataDir);
  const images = new JobImages(
    {
      openEngine: openImageEngine,
      registry: new ClusterImages({ state: () => replica.state, blobs: services.blobs, mirror: services.mirror }),
      secret: (secret) => revealSecret({ state: replica.state, sealer: services.sealer }, secret),
      waits: services.waits,
      room: roomNow,
      logger,
    },
    config,
  );
  const imageWatch = setInterval(() => void images.look(), IMAGE_WATCH_MS);
  shutdown.defer(() => clearInterval(imageWatch));
  const archiver = archiveLogs(foundation, replica, services, shutdown);
  const host = new RunnerHost(
    {
      self: network.self,
      replica,
      supervisor: createRunnerSupervisor({ logger, registry }, { dataDir: config.dataDir }),
      network,
      sealer: services.sealer,
      files,
      images,
      commandLine: new JobCommandLine({ install: installCommandLine, logger }, config),
      logs: { ended: (attempt) => reactions.attemptEnded(attempt) },
      logger,
      renewHere: (runner, incarnation) => services.duties.leases.renew(runner, incarnation),
    },
    {
      total: await machineResources(config.runner, config.dataDir),
      labels: machineLabels(config.runner),
      devices: config.runner.devices,
      isolations: config.runner.isolations,
      jobUser: config.runner.jobUser,
      leaseMs: config.timing.leaseMs,
      jobEnv: (job) => ({ QUORATE_URL: http, QUORATE_TOKEN: services.jobTokens.format(job) }),
    },
  );
  shutdown.defer(() => host.stop('keep'));
  reactions.connectRunner({ host, archiver });
  await host.start();
  return host;
}
