// Keeps the apps and files that one project has left on an Android device away from the next project.
import { mkdir } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { parseJsonOrNull } from '../../../src/base/parse-json.ts';
import { DEVICE_SET_UP } from '../../../src/resources/devices.ts';
import { FILE_MODE, OWN_FOLDER_MODE } from '../../platform/attempts/attempt-layout.ts';
import { readIfPresent, writeDurably } from '../../platform/fs/files.ts';
import { AdbFailure } from '../../platform/net/adb-connection.ts';
import type { AndroidDevice } from './adb-session.ts';
import { type Contents, isApp, isFolder, listContents, removeContents } from './device-contents.ts';

interface DeviceUse {
  readonly device: AndroidDevice;
  readonly project: string;
  /** It is on the machine, where an isolated job cannot change it. */
  readonly recordFile: string;
}

interface DeviceRecord {
  /** The last one that used the device. */
  readonly project: string;
  /** What appeared while its jobs held the device. Nothing else is ever removed. */
  readonly added: readonly string[];
  /** What may belong to the project or to the operator. */
  readonly unclear: readonly string[];
  /** Whether a job has had the device since `contents` were listed. */
  readonly wasUsed: boolean;
  readonly contents: readonly string[];
}

type Owner = 'job' | 'operator' | 'unknown';

/** Records what the job has added. Call it as soon as the job has ended. @throws AdbFailure or a system error */
export type EndUse = (signal: AbortSignal) => Promise<void>;

/** Must succeed before a job uses the device. @throws AdbFailure or a system error */
export async function beginUse(use: DeviceUse, signal: AbortSignal): Promise<EndUse> {
  const { device, project, recordFile } = use;
  let record = (await readRecord(recordFile)) ?? { project, added: [], unclear: [], wasUsed: false, contents: [] };
  const before = await listContents(device, signal);
  signal.throwIfAborted();
  if (before !== null) record = update(record, before, ownerBetweenJobs(record));
  if (record.project !== project) {
    if (before === null) throw cannotList(device);
    record = await handOver(use, record, signal);
  }
  await writeRecord(recordFile, { ...record, wasUsed: true });
  return async (endSignal) => {
    const after = await listContents(device, endSignal);
    if (after === null) throw cannotList(device);
    await writeRecord(recordFile, update(record, after, before === null ? 'unknown' : ownerDuringJob(record, after)));
  };
}

/** An app that a job has left can still write files. */
function ownerBetweenJobs({ wasUsed, added, unclear }: DeviceRecord): Owner {
  return wasUsed || added.some(isApp) || unclear.some(isApp) ? 'unknown' : 'operator';
}

/** If a file of the operator is gone, any new one may be that file under another name. */
function ownerDuringJob({ contents, added }: DeviceRecord, after: Contents): Owner {
  const gone = new Set(contents).difference(new Set(added)).difference(after);
  return gone.values().every((name) => isApp(name) || isFolder(name)) ? 'job' : 'unknown';
}

/** @param owner of all that the record does not have yet */
function update(record: DeviceRecord, contents: Contents, owner: Owner): DeviceRecord {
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

/** Removes what the recorded project has added. @throws AdbFailure if something of it may remain */
async function handOver(use: DeviceUse, record: DeviceRecord, signal: AbortSignal): Promise<DeviceRecord> {
  const { device, project, recordFile } = use;
  await removeContents(device, record.added, signal);
  const contents = await listContents(device, signal);
  if (contents === null) throw cannotList(device);
  const left = update(record, contents, ownerBetweenJobs(record));
  // A folder stays if the operator has put files into it.
  if (left.unclear.length === 0 && left.added.every(isFolder)) return { ...left, project, added: [] };
  await writeRecord(recordFile, left);
  // The next project must not see their names either.
  throw new AdbFailure(`${device.serial} may still have apps or files of another project; see ${DEVICE_SET_UP}`);
}

function cannotList({ serial }: AndroidDevice): AdbFailure {
  return new AdbFailure(`the apps and files of ${serial} cannot be listed; see ${DEVICE_SET_UP}`);
}

async function readRecord(file: string): Promise<DeviceRecord | null> {
  const bytes = await readIfPresent(file);
  if (bytes === null) return null;
  // Operators edit it by hand.
  const record = parseJsonOrNull(bytes.toString('latin1')) as DeviceRecord | null;
  if ([record?.added, record?.unclear, record?.contents].every(Array.isArray)) return record;
  throw new AdbFailure(`the device record ${basename(file)} is invalid JSON, or lacks a list; see ${DEVICE_SET_UP}`);
}

async function writeRecord(file: string, record: DeviceRecord): Promise<void> {
  await mkdir(dirname(file), { recursive: true, mode: OWN_FOLDER_MODE });
  await writeDurably(file, Buffer.from(JSON.stringify(record, null, 2), 'latin1'), FILE_MODE);
}
