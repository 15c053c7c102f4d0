/**
 * Distinguishes the forwards and reverses of jobs from those that an operator has made. Each device has two files:
 *
 * - One lists the mappings that the device had before its present job. It exists until that job's mappings are removed
 *   or listed in the second file, so the next job finds it after a crash. It needs no sync, because no mapping survives
 *   a restart of the adb server's machine.
 * - The other lists the mappings that plain processes have left. Their forwards stay. Their reverses stay only until
 *   the next job, because they lead from the device to ports of the machine.
 */
import { createHash } from 'node:crypto';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { FILE_MODE, OWN_FOLDER_MODE } from '../../platform/attempts/attempt-layout.ts';
import { writeDurably } from '../../platform/fs/files.ts';
import type { AndroidDevice } from './adb-session.ts';
import { describeMappings, isLineOfReverse, removeMappings } from './device-mappings.ts';
import { type DeviceOnServer, keyOfDevice } from './held-devices.ts';

/** The timeout for listing mappings. A proxy or a device may accept the request and never answer it. */
const LIST_MS = 5000;
/** Linux chooses a port from here upwards for `tcp:0`. */
const FIRST_EPHEMERAL_PORT = 32_768;

/**
 * Removes the mappings of earlier jobs that must not stay, and records the others. It must succeed before a job uses
 * the device.
 * @returns false if the mappings were not listed in time, so that those of the job cannot be removed afterwards
 * @throws AdbFailure or a system error
 */
export async function recordMappings(device: AndroidDevice, folder: string, signal: AbortSignal): Promise<boolean> {
  await removeAddedMappings(device, folder, signal);
  await removeLeftReverses(device, folder, signal);
  const late = AbortSignal.timeout(LIST_MS);
  const lines = await describeMappings(device, AbortSignal.any([signal, late])).catch((error: unknown) => {
    if (!late.aborted) throw error;
    return null;
  });
  if (lines === null || late.aborted) return false;
  await mkdir(folder, { recursive: true, mode: OWN_FOLDER_MODE });
  await writeFile(recordFileOf(device, folder), lines.join('\n'), { mode: FILE_MODE });
  return true;
}

/**
 * Removes all mappings that have appeared since `recordMappings`.
 * @throws AdbFailure or a system error
 */
export async function removeAddedMappings(device: AndroidDevice, folder: string, signal: AbortSignal): Promise<void> {
  const recorded = await readLines(recordFileOf(device, folder));
  if (recorded === null) return;
  await removeMappings(device, (line) => !recorded.includes(line), signal);
  await rm(recordFileOf(device, folder), { force: true });
}

/**
 * Notes all mappings that have appeared since `recordMappings` as left by a job. Removes the forwards of earlier jobs
 * that exceed `adbLeftForwards`.
 * @throws AdbFailure or a system error
 */
export async function leaveAddedMappings(device: AndroidDevice, folder: string, signal: AbortSignal): Promise<void> {
  const recorded = await readLines(recordFileOf(device, folder));
  if (recorded === null) return;
  const present = await describeMappings(device, signal);
  const before = await readLeftMappings(device, folder);
  const earlier = before.filter((line) => present.includes(line));
  const added = present.filter((line) => !recorded.includes(line) && !earlier.includes(line));
  const surplus = surplusOf(earlier);
  if (surplus.length > 0) await removeMappings(device, (line) => surplus.includes(line), signal);
  const left = [...earlier.filter((line) => !surplus.includes(line)), ...added];
  if (left.length > 0 || before.length > 0) await writeLeftMappings(device, folder, left);
  await rm(recordFileOf(device, folder), { force: true });
}

/** Returns the mappings that plain processes have left, as lines of `describeMappings`. The oldest comes first. */
export async function readLeftMappings(device: DeviceOnServer, folder: string): Promise<readonly string[]> {
  return (await readLines(leftFileOf(device, folder))) ?? [];
}

async function removeLeftReverses(device: AndroidDevice, folder: string, signal: AbortSignal): Promise<void> {
  const left = await readLeftMappings(device, folder);
  const reverses = left.filter(isLineOfReverse);
  if (reverses.length === 0) return;
  await removeMappings(device, (line) => reverses.includes(line), signal);
  const forwards = left.filter((line) => !isLineOfReverse(line));
  await writeLeftMappings(device, folder, forwards);
}

/** Returns the forwards that exceed the limit. A later job hardly knows a port that was chosen, so those go first. */
function surplusOf(forwards: readonly string[]): readonly string[] {
  const isEphemeral = (line: string): boolean => Number(/^\S+ tcp:(\d+)/.exec(line)?.[1]) >= FIRST_EPHEMERAL_PORT;
  const inOrder = [...forwards.filter(isEphemeral), ...forwards.filter((line) => !isEphemeral(line))];
  return inOrder.slice(0, -LIMITS.adbLeftForwards);
}

/** The file is replaced atomically, because the jobs of other devices read it. */
async function writeLeftMappings(device: DeviceOnServer, folder: string, lines: readonly string[]): Promise<void> {
  if (lines.length === 0) await rm(leftFileOf(device, folder), { force: true });
  else await writeDurably(leftFileOf(device, folder), lines.join('\n'), FILE_MODE);
}

/** Returns the lines of a file, or null if it does not exist. */
async function readLines(file: string): Promise<readonly string[] | null> {
  try {
    return (await readFile(file, 'utf8')).split('\n').filter((line) => line !== '');
  } catch (error) {
    if (errorCode(error) !== 'ENOENT') throw error;
    return null;
  }
}

function recordFileOf({ hardware }: AndroidDevice, folder: string): string {
  return join(folder, `${encodeURIComponent(hardware)}.mappings`);
}

/** The name does not depend on the hardware, because the server's list of forwards has only serial numbers. */
function leftFileOf(device: DeviceOnServer, folder: string): string {
  return join(folder, `${createHash('sha256').update(keyOfDevice(device)).digest('hex')}.left`);
}
