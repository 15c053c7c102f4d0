import type { Logger } from 'pino';
import { levelHas } from '../../../src/base/features.ts';
import { demandFromSpec } from '../../../src/jobs/demand.ts';
import { type Isolation, ISOLATIONS } from '../../../src/jobs/isolation.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import {
  ANDROID_KIND,
  type Device,
  DEVICE_SET_UP,
  deviceRequests,
  hardwareOf,
  isAndroid,
  keptLabelName,
} from '../../../src/resources/devices.ts';
import { fits, type Resources, toMilli, ZERO } from '../../../src/resources/resources.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import type { NodeWarnings } from '../../platform/node-warnings.ts';
import { hasRemoteServer, isRemoteDevice, type OfferedIsolations } from '../../runner/index.ts';
import type { EngineCheck } from '../images/engine-check.ts';
import type { AdbWatch } from './adb-watch.ts';
import { defaultIsolationOf, isolationsHere, type MachineObstacle, type RunnerAbilities } from './isolation-here.ts';
import type { KeptDevices } from './kept-devices.ts';
import type { RunnerConfig } from './machine.ts';
import type { SystemWatch } from './system-watch.ts';

const OUTDATED =
  'jobs that an earlier version has started still run: until they have ended, all jobs are started, isolated and limited as in that version';
const DECLARED_ON_NETWORK = `any job may reach the Android devices of --device that are on the network; see ${DEVICE_SET_UP}`;
/** The maximum number of kept devices (see `KeptDevices`) that get a label, because a worker's labels are limited. */
const MOST_KEPT_LABELS = 16;

export interface MachineOfferDependencies {
  readonly engine: Pick<EngineCheck, 'state' | 'start' | 'stop' | 'onResult'>;
  readonly adb?: Pick<AdbWatch, 'devices' | 'onChange'> | undefined;
  readonly kept?: Pick<KeptDevices, 'follow' | 'projectOf' | 'onChange'> | undefined;
  readonly system?: Pick<SystemWatch, 'identity' | 'onChange'> | undefined;
  readonly warnings: Pick<NodeWarnings, 'set'>;
  readonly logger: Pick<Logger, 'info'>;
}

export type MachineOfferOptions = Pick<RunnerConfig, 'isolations' | 'namedIsolations' | 'privileged'> &
  Partial<Pick<RunnerConfig, 'devices'>>;

export interface CurrentOffer extends RunnerAbilities {
  /** Identifies the system files that sandboxes see. Absent if the machine has no sandboxes. */
  readonly system?: string;
  /** The devices of the adb server, and the custom resource for them. */
  readonly android?: {
    readonly devices: readonly Device[];
    readonly custom: Resources['custom'];
    readonly isExposed: boolean;
    /** The labels for the devices that only one project can use. */
    readonly keptLabels: Readonly<Record<string, string>>;
  };
}

export interface DeclaredResources extends Pick<RunnerConfig, 'adbServer'> {
  readonly total: Resources;
  readonly devices: readonly Device[];
}

/**
 * Combines the configuration with the trials of the runner process and of the node. A machine offers what is allowed
 * and has worked, and warns if that is less than its operator asked for.
 */
export class MachineOffer {
  readonly #dependencies: MachineOfferDependencies;
  readonly #options: MachineOfferOptions;
  #last: { readonly offered: OfferedIsolations; readonly level: number } | null = null;
  #loggedReason: string | null = null;

  constructor(dependencies: MachineOfferDependencies, options: MachineOfferOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /** Sets the function that is called when the abilities may have changed without a report of the runner process. */
  onChange(listener: (abilities: CurrentOffer) => void): void {
    const report = (): void => {
      if (this.#last !== null) listener(this.review(this.#last.offered, this.#last.level));
    };
    this.#dependencies.engine.onResult(report);
    this.#dependencies.adb?.onChange(report);
    this.#dependencies.kept?.onChange(report);
    this.#dependencies.system?.onChange(report);
  }

  /**
   * Returns what the machine offers now, and updates the warnings about what it lacks.
   * @param level the level of the runner process
   */
  review(offered: OfferedIsolations, level: number): CurrentOffer {
    const { warnings, adb, system } = this.#dependencies;
    const { isolations: allowed, namedIsolations, devices = [] } = this.#options;
    this.#last = { offered, level };
    const { isolations, missing } = this.#withEngine(offered);
    for (const isolation of ISOLATIONS) {
      const reason = namedIsolations.includes(isolation) ? missing[isolation] : undefined;
      warnings.set('isolationMissing', reason === undefined ? null : describeMissing(isolation, reason), isolation);
    }
    warnings.set('limitsNotEnforced', offered.unenforced ?? null);
    warnings.set('runnerOutdated', level < LATEST_LEVEL ? OUTDATED : null);
    const isolatesJobs = isolations.some((isolation) => isolation !== 'process' && allowed.includes(isolation));
    const exposure = isolatesJobs ? adb?.devices[0]?.exposure : undefined;
    const withheld = `isolated jobs get no devices of --adb-server, because ${exposure}; see ${DEVICE_SET_UP}`;
    warnings.set('devicesExposed', exposure === undefined ? null : withheld);
    const isOnNetwork = devices.filter(isAndroid).some(({ env }) => hasRemoteServer(env) || isRemoteDevice(env));
    warnings.set('devicesExposed', isolatesJobs && isOnNetwork ? DECLARED_ON_NETWORK : null, 'declared');
    return {
      level,
      isolations: isolationsHere(allowed, isolations),
      missing,
      ...(system && isolations.includes('sandbox') && { system: system.identity }),
      ...this.#offerAndroid(offered, exposure),
      ...this.#offerPrivileged(missing.image ?? offered.unenforced, level),
    };
  }

  /**
   * Offers privileged services if they are allowed and can run.
   * @param problem why images or control groups do not work here
   */
  #offerPrivileged(problem: string | undefined, level: number): Pick<RunnerAbilities, 'privileged'> {
    if (!this.#options.privileged) return {};
    const warning = problem === undefined ? null : `--privileged is not offered: ${problem}`;
    this.#dependencies.warnings.set('isolationMissing', warning, 'privileged');
    return warning === null && levelHas(level, 'spec.services.privileged') ? { privileged: true } : {};
  }

  /**
   * Offers the devices of the adb server. An unplugged device still counts while a job holds it, or the cluster would
   * consider one of the remaining devices occupied by that job.
   */
  #offerAndroid({ heldAndroid = [] }: OfferedIsolations, exposure: string | undefined): Pick<CurrentOffer, 'android'> {
    const { adb, kept } = this.#dependencies;
    if (adb === undefined) return {};
    const isExposed = exposure !== undefined;
    const devices = isExposed && defaultIsolationOf(this.#options.isolations) !== 'process' ? [] : adb.devices;
    const { size } = new Set([...devices.map(hardwareOf), ...heldAndroid]);
    const custom = size === 0 ? {} : { [ANDROID_KIND]: toMilli(size) };
    void kept?.follow(devices, heldAndroid);
    return { android: { devices, isExposed, custom, keptLabels: this.#keptLabels(devices) } };
  }

  #keptLabels(devices: readonly Device[]): Readonly<Record<string, string>> {
    const entries = devices.flatMap((device, index) => {
      const project = this.#dependencies.kept?.projectOf(device) ?? null;
      return project === null ? [] : [[keptLabelName(ANDROID_KIND, index), project] as const];
    });
    return Object.fromEntries(entries.slice(0, MOST_KEPT_LABELS));
  }

  /**
   * Withholds the isolation `image` until the engine has worked. Images need both the runner process, which starts
   * containers, and the node, which stores their layers.
   */
  #withEngine(offered: OfferedIsolations): OfferedIsolations {
    const { engine, logger } = this.#dependencies;
    if (!this.#options.isolations.includes('image') || offered.missing.image !== undefined) {
      engine.stop();
      return offered;
    }
    engine.start();
    const { state } = engine;
    if (state.kind === 'working') return offered;
    const isolations = offered.isolations.filter((isolation) => isolation !== 'image');
    if (state.kind === 'untried') return { ...offered, isolations };
    if (state.reason !== this.#loggedReason) logger.info({ reason: state.reason }, 'images cannot be stored here');
    this.#loggedReason = state.reason;
    return { isolations, missing: { ...offered.missing, image: `images cannot be stored: ${state.reason}` } };
  }
}

function describeMissing(isolation: Isolation, reason: string): string {
  return `--isolation ${isolation} is not offered: ${reason}`;
}

/**
 * Returns why a job cannot get its GPUs or custom resources after a restart of the node, or null if it can.
 * @param level the level of the runner process
 */
export function resourceObstacle(
  { resources }: JobSpec,
  { total, devices, adbServer }: DeclaredResources,
  level: number,
): MachineObstacle | null {
  if ((resources?.gpu ?? 0) > total.gpu)
    return { kind: 'missing', reason: 'this machine no longer has the GPUs that the job requests' };
  if (resources?.custom === undefined) return null;
  const { custom } = demandFromSpec(resources);
  // An unplugged device is no fault of the machine, so the runner process returns such a job to the queue.
  const usesAdbServer = adbServer !== undefined && Object.hasOwn(custom, ANDROID_KIND);
  if (!fits({ ...ZERO, custom: usesAdbServer ? { ...custom, [ANDROID_KIND]: 0 } : custom }, total))
    return { kind: 'missing', reason: 'this machine no longer has the custom resources that the job requests' };
  const requests = deviceRequests(custom, devices);
  if (requests.length === 0 && !usesAdbServer) return null;
  const needed =
    usesAdbServer || requests.some(({ among }) => among.some(isAndroid)) ? 'runnerAdbRelay' : 'runnerDevices';
  // While the connection is broken, the level is 0. Jobs are begun again when it is back.
  if (levelHas(level, needed)) return null;
  return { kind: 'outdated', reason: 'the runner process of an earlier version cannot give devices to jobs' };
}
