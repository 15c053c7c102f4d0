/**
 * Distinguishes the forwards and reverses of a job from those that an operator has made. A file lists the mappings that
 * a device had before the job. The file exists until the job's mappings are removed, so the next job finds it after a
 * crash. It needs no sync, because no mapping survives a restart of the adb server's machine.
 */
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../../../src/base/errors.ts';
import { FILE_MODE, OWN_FOLDER_MODE } from '../../platform/attempts/attempt-layout.ts';
import type { AndroidDevice } from './adb-session.ts';
import { describeMappings, removeMappingsExcept } from './device-mappings.ts';

/** The timeout for listing mappings. A proxy or a device may accept the request and never answer it. */
const LIST_MS = 5000;

/**
 * Removes the mappings that an earlier job has left, and records the others. It must succeed before a job uses the
 * device.
 * @returns false if the mappings were not listed in time, so that those of the job cannot be removed afterwards
 * @throws AdbFailure or a system error
 */
export async function recordMappings(device: AndroidDevice, folder: string, signal: AbortSignal): Promise<boolean> {
  await removeAddedMappings(device, folder, signal);
  const late = AbortSignal.timeout(LIST_MS);
  const lines = await describeMappings(device, AbortSignal.any([signal, late])).catch((error: unknown) => {
    if (!late.aborted) throw error;
    return null;
  });
  if (lines === null || late.aborted) return false;
  await mkdir(folder, { recursive: true, mode: OWN_FOLDER_MODE });
  await writeFile(fileOf(device, folder), lines.join('\n'), { mode: FILE_MODE });
  return true;
}

/**
 * Removes all mappings that have appeared since `recordMappings`.
 * @throws AdbFailure or a system error
 */
export async function removeAddedMappings(device: AndroidDevice, folder: string, signal: AbortSignal): Promise<void> {
  const file = fileOf(device, folder);
  const recorded = await readFile(file, 'utf8').catch((error: unknown) => {
    if (errorCode(error) !== 'ENOENT') throw error;
    return null;
  });
  if (recorded === null) return;
  await removeMappingsExcept(device, new Set(recorded.split('\n')), signal);
  await rm(file, { force: true });
}

function fileOf({ hardware }: AndroidDevice, folder: string): string {
  return join(folder, `${encodeURIComponent(hardware)}.mappings`);
}
