import { join } from 'node:path';
import type { Logger } from 'pino';
import type { Registry } from 'prom-client';
import { runnerLayout, runnerRoot } from '../platform/attempts/attempt-layout.ts';
import { every } from '../platform/every.ts';
import { type DiskRoom, roomNow, roomWithInodes } from '../platform/fs/disk-room.ts';
import { settleFreeSpace } from '../platform/fs/settle-free-space.ts';
import type { NodeWarnings } from '../platform/node-warnings.ts';
import { THIS_BOOT } from '../platform/this-boot.ts';
import { RunnerHost, type RunnerHostOptions } from './attempts/runner-host.ts';
import type { Control } from './control/control.ts';
import { CacheFolders, TRIM_EVERY_MS } from './files/caches/cache-folders.ts';
import { JobCaches, type JobCachesDependencies } from './files/job-caches.ts';
import { installCommandLine, JobCommandLine } from './files/job-command-line.ts';
import { JobFiles, type JobFilesDependencies } from './files/job-files.ts';
import { ClusterImages, type ClusterImagesDependencies } from './images/cluster-images.ts';
import { EngineCheck } from './images/engine-check.ts';
import { imagesFolder } from './images/image-engine.ts';
import { HelperImage } from './images/helper-image.ts';
import { JobImages } from './images/images.ts';
import { openImageEngine, tryImageEngine } from './images/open-image-engine.ts';
import { removeFolder } from './images/own-user-namespace.ts';
import { AdbWatch } from './machine/adb-watch.ts';
import { sharedGpus } from './machine/allocated-gpus.ts';
import { checkSettings } from './machine/check-settings.ts';
import { KeptDevices } from './machine/kept-devices.ts';
import { DISK_WATCH_MS, endedAttempts, MachineDisk, makingRoom, usableBytes } from './machine/machine-disk.ts';
import { MachineOffer } from './machine/machine-offer.ts';
import {
  correctedLabels,
  machineLabels,
  machineResources,
  type RunnerConfig,
  type WorkerDisk,
} from './machine/machine.ts';
import { SystemWatch } from './machine/system-watch.ts';
import { whyJobsEnd } from './machine/why-jobs-end.ts';
import { createRunnerSupervisor } from './supervisor/supervisor.ts';

/** The time between two checks of whether images must be removed. */
const IMAGE_WATCH_MS = 10_000;

export interface WorkerDependencies extends Pick<JobFilesDependencies, 'trees' | 'findJob' | 'waits'> {
  readonly control: Control;
  readonly blobs: JobCachesDependencies['blobs'] & ClusterImagesDependencies['blobs'];
  /** Called with the owner of the disk, which a member's blob store asks for room too. */
  readonly onDisk?: (disk: Pick<MachineDisk, 'freeForStore'>) => void;
  readonly logger: Logger;
  readonly registry: Registry;
  readonly warnings: Pick<NodeWarnings, 'set'>;
}

export interface OpenWorkerOptions
  extends RunnerConfig, Pick<RunnerHostOptions, 'awaitsProbes' | 'declaredIsolations'> {
  readonly dataDir: string;
  readonly leaseMs: number;
  /** Files outside of the data folder that no job may read. */
  readonly keyFiles: readonly string[];
  /** How a worker divides its disk. Absent on a member, which offers all free space. */
  readonly disk?: WorkerDisk;
}

/** Connects the parts that run jobs on this machine. The caller passes changes to the host, and then starts it. */
export async function openWorker(
  { control, blobs, trees: plainTrees, findJob, waits, onDisk, logger, registry, warnings }: WorkerDependencies,
  options: OpenWorkerOptions,
  shutdown: AsyncDisposableStack,
): Promise<RunnerHost> {
  const { dataDir } = options;
  const { level } = control.assignments;
  const engineCheck = shutdown.adopt(new EngineCheck(() => tryImageEngine(imagesFolder(dataDir))), (check) =>
    check.stop(),
  );
  // The check is started early, so that it runs while the runner process starts.
  if (process.platform === 'linux' && options.isolations.includes('image')) engineCheck.start();
  await checkSettings(warnings, options);
  const room = roomWithin(options.disk?.runner.diskLimit?.bytes ?? Infinity);
  const folders = await CacheFolders.open({ room, removeFolder, logger, boot: THIS_BOOT }, join(dataDir, 'caches'));
  shutdown.adopt(every(TRIM_EVERY_MS, () => void folders.trim(Date.now())).unref(), (timer) => timer.stop());
  const ended = endedAttempts(runnerLayout(runnerRoot(dataDir)).removed, () => roomNow(dataDir));
  // Input files are the quickest to get again, and images the slowest.
  const machineDisk: MachineDisk = new MachineDisk({
    room: () => roomNow(dataDir),
    inodes: () => roomWithInodes(dataDir).inodes,
    settle: () => settleFreeSpace(dataDir),
    idle: () => [ended, plainTrees, folders, images],
    logger,
  });
  const trees = makingRoom(plainTrees, machineDisk);
  const caches = new JobCaches(
    { trees, blobs, names: control.caches, folders, removeFolder, logger },
    {
      hasPlainUser: options.jobUser !== null && options.isolations.includes('process'),
      role: options.disk === undefined ? 'member' : 'worker',
    },
  );
  const idleBytes = (): number => folders.bytes;
  const files = await JobFiles.open({ trees, findJob, caches, idleBytes, waits, level, removeFolder, logger }, dataDir);
  const images = new JobImages(
    {
      openEngine: openImageEngine,
      engineCheck,
      registry: new ClusterImages({ names: control.images, mirror: control.mirror, blobs, trees }),
      secret: control.secrets.reveal,
      waits,
      room: roomNow,
      freeAll: () => machineDisk.freeAll(),
      logger,
    },
    options,
  );
  shutdown.adopt(
    setInterval(() => void images.evictIfNeeded(), IMAGE_WATCH_MS),
    clearInterval,
  );
  onDisk?.(machineDisk);
  shutdown.adopt(every(DISK_WATCH_MS, () => void machineDisk.watch()).unref(), (timer) => timer.stop());
  const { disk } = options;
  const total = machineResources(options, disk?.jobsBytes ?? (await usableBytes(dataDir)));
  const runner = { ...disk?.runner, memoryBytes: total.memoryBytes || null };
  const supervisor = createRunnerSupervisor({ logger, registry }, { dataDir, runner });
  const commandLine = new JobCommandLine({ install: installCommandLine, warnings }, options);
  const helperImage = new HelperImage({ disk: machineDisk, removeFolder, logger }, options);
  const adb = options.adbServer && new AdbWatch(warnings, { server: options.adbServer, declared: options.devices });
  shutdown.defer(() => adb?.stop());
  await adb?.start();
  const kept = adb && new KeptDevices(warnings, runnerLayout(runnerRoot(dataDir)));
  shutdown.defer(() => kept?.stop());
  await kept?.follow(adb?.devices ?? [], []);
  const system = options.isolations.includes('sandbox') ? await SystemWatch.open(options) : undefined;
  shutdown.defer(() => system?.stop());
  const offer = new MachineOffer({ engine: engineCheck, adb, kept, system, warnings, logger }, options);
  for (const [label, own] of Object.entries(correctedLabels(options.labels)))
    logger.warn(`--label ${label}=${options.labels[label]} is ignored, because this machine has ${label}=${own}`);
  const host = new RunnerHost(
    { ...control, supervisor, files, images, disk: machineDisk, commandLine, helperImage, offer, logger },
    { ...sharedGpus(process.env), ...options, total, labels: machineLabels(options, control.self) },
  );
  return shutdown.adopt(host, () => host.stop('keep'));
}

/** Measures a disk as if it were no larger than a quota that its file system does not show. */
function roomWithin(limitBytes: number): (path: string) => DiskRoom {
  return (path) => {
    const { free, total } = roomNow(path);
    return { free: Math.min(free, limitBytes), total: Math.min(total, limitBytes) };
  };
}

/** Returns why the jobs of a stopping member or worker cannot outlive its process, or null if they can. */
export async function whyJobsCannotStay(host: RunnerHost): Promise<string | null> {
  const [why, isTerminated] = await Promise.all([whyJobsEnd(), host.isRunnerTerminated()]);
  return why ?? (isTerminated ? 'the runner process has received TERM too' : null);
}
