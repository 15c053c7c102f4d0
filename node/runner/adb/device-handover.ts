// Keeps the apps and files that one project has left on an Android device away from the next project.
import { mkdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { parseJsonOrNull } from '../../../src/base/parse-json.ts';
import { DEVICE_SET_UP } from '../../../src/resources/devices.ts';
import { FILE_MODE, OWN_FOLDER_MODE } from '../../platform/attempts/attempt-layout.ts';
import { readIfPresent, writeDurably } from '../../platform/fs/files.ts';
import { AdbFailure } from '../../platform/net/adb-connection.ts';
import type { AndroidDevice } from './adb-session.ts';
import { type DeviceContents, isApp, isFolder, listContents, removeContents } from './device-contents.ts';

/** After this time, the next job may try again to remove what could not be removed. */
const RETRY_REMOVAL_MS = 5 * 60_000;

interface DeviceUse {
  readonly device: AndroidDevice;
  readonly project: string;
  /** The file of the `DeviceRecord`. It is stored on the machine, where an isolated job cannot change it. */
  readonly recordFile: string;
}

interface DeviceRecord {
  /** The last project that used the device. */
  readonly project: string;
  /** The names that appeared while the project's jobs held the device. Nothing else is ever removed. */
  readonly added: readonly string[];
  /** The names that may belong either to the project or to the operator. */
  readonly unclear: readonly string[];
  /** Whether a job has had the device since `contents` were listed. */
  readonly wasUsed: boolean;
  readonly contents: readonly string[];
  /** The time at which the device refused another project. It is absent if that has not happened since the last use. */
  readonly refusedAt?: number;
}

type Owner = 'job' | 'operator' | 'unknown';

/**
 * Records what the job has added. Call it as soon as the job has ended.
 * @throws AdbFailure or a system error
 */
export type EndUse = (signal: AbortSignal) => Promise<void>;

export function recordFileOf(folder: string, { hardware }: Pick<AndroidDevice, 'hardware'>): string {
  return join(folder, `${encodeURIComponent(hardware)}.json`);
}

/**
 * Prepares a device for a job, and removes what another project has left on it. It must succeed before the job uses the
 * device.
 * @throws AdbFailure or a system error
 */
export async function beginUse(use: DeviceUse, signal: AbortSignal): Promise<EndUse> {
  const { device, project, recordFile } = use;
  let record = (await readRecord(recordFile)) ?? { project, added: [], unclear: [], wasUsed: false, contents: [] };
  const before = await listContents(device, signal);
  signal.throwIfAborted();
  if (before !== null) record = update(record, before, ownerBetweenJobs(record));
  if (record.project !== project) {
    if (before === null) throw await refuse(use, record, cannotList(device));
    record = await handOver(use, record, signal);
  }
  await writeRecord(recordFile, { ...record, wasUsed: true });
  return async (endSignal) => {
    const after = await listContents(device, endSignal);
    if (after === null) throw cannotList(device);
    await writeRecord(recordFile, update(record, after, before === null ? 'unknown' : ownerDuringJob(record, after)));
  };
}

/** Returns who owns what has appeared between two jobs. An app that a job has left can still write files. */
function ownerBetweenJobs({ wasUsed, added, unclear }: DeviceRecord): Owner {
  return wasUsed || added.some(isApp) || unclear.some(isApp) ? 'unknown' : 'operator';
}

/**
 * Returns who owns what has appeared during a job. If a file of the operator is gone, the job may have renamed it, so
 * the owner of the new files is unknown.
 */
function ownerDuringJob({ contents, added }: DeviceRecord, after: DeviceContents): Owner {
  const gone = new Set(contents).difference(new Set(added)).difference(after);
  return gone.values().every((name) => isApp(name) || isFolder(name)) ? 'job' : 'unknown';
}

/**
 * Returns the record with the current contents of the device.
 * @param owner the owner of all names that are not in the record yet
 */
function update(record: DeviceRecord, contents: DeviceContents, owner: Owner): DeviceRecord {
  const appeared = [...contents.difference(new Set(record.contents))];
  const exists = (name: string): boolean => contents.has(name);
  return {
    project: record.project,
    added: record.added.filter(exists).concat(owner === 'job' ? appeared : []),
    unclear: record.unclear.filter(exists).concat(owner === 'unknown' ? appeared : []),
    wasUsed: false,
    contents: [...contents],
  };
}

/**
 * Removes what the recorded project has added.
 * @throws AdbFailure if something of it may remain
 */
async function handOver(use: DeviceUse, record: DeviceRecord, signal: AbortSignal): Promise<DeviceRecord> {
  const { device, project } = use;
  await removeContents(device, record.added, signal);
  const contents = await listContents(device, signal);
  if (contents === null) throw await refuse(use, record, cannotList(device));
  const left = update(record, contents, ownerBetweenJobs(record));
  // A folder stays if the operator has put files into it.
  if (left.unclear.length === 0 && left.added.every(isFolder)) return { ...left, project, added: [] };
  // The message lists no apps or files, because the next project must not see their names either.
  const message = `${device.serial} may still have apps or files of another project; see ${DEVICE_SET_UP}`;
  throw await refuse(use, left, new AdbFailure(message));
}

/** Records the refusal, so that the node keeps the device from the next jobs of other projects. */
async function refuse({ recordFile }: DeviceUse, record: DeviceRecord, failure: AdbFailure): Promise<AdbFailure> {
  await writeRecord(recordFile, { ...record, refusedAt: Date.now() });
  return failure;
}

/**
 * Returns the project that last used a device if the record suggests that `beginUse` would refuse other projects, and
 * otherwise null.
 * @throws AdbFailure or a system error
 */
export async function suspectLeftovers(recordFile: string, use: 'held' | 'free'): Promise<string | null> {
  const record = await readRecord(recordFile);
  if (record === null) return null;
  const wasInterrupted = record.wasUsed && use === 'free';
  return wasInterrupted || record.unclear.length > 0 || record.refusedAt !== undefined ? record.project : null;
}

/**
 * Returns whether `beginUse` would refuse another project now, without changing anything.
 * @throws AdbFailure or a system error
 */
export async function wouldRefuse(device: AndroidDevice, recordFile: string, signal: AbortSignal): Promise<boolean> {
  const record = await readRecord(recordFile);
  if (record === null) return false;
  const contents = await listContents(device, signal);
  if (contents === null) return true;
  const { added, unclear } = update(record, contents, ownerBetweenJobs(record));
  const hasJustFailed = Date.now() - (record.refusedAt ?? -Infinity) < RETRY_REMOVAL_MS;
  return unclear.length > 0 || (hasJustFailed && !added.every(isFolder));
}

function cannotList({ serial }: AndroidDevice): AdbFailure {
  return new AdbFailure(`the apps and files of ${serial} cannot be listed; see ${DEVICE_SET_UP}`);
}

async function readRecord(file: string): Promise<DeviceRecord | null> {
  const bytes = await readIfPresent(file);
  if (bytes === null) return null;
  // Operators edit the record by hand, so it may be invalid.
  const record = parseJsonOrNull(bytes.toString('latin1')) as DeviceRecord | null;
  if ([record?.added, record?.unclear, record?.contents].every(Array.isArray)) return record;
  throw new AdbFailure(`the device record ${basename(file)} is invalid JSON, or lacks a list; see ${DEVICE_SET_UP}`);
}

async function writeRecord(file: string, record: DeviceRecord): Promise<void> {
  await mkdir(dirname(file), { recursive: true, mode: OWN_FOLDER_MODE });
  await writeDurably(file, Buffer.from(JSON.stringify(record, null, 2), 'latin1'), FILE_MODE);
}
