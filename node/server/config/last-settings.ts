import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Rejection } from '../../../src/base/errors.ts';
import { NODE_FILE, PREVIOUS_SETTINGS_FILE, SETTINGS_FILE } from '../storage/node-files.ts';
import type { SettingsHistory } from './config.ts';
import { droppedProtections } from './dropped-protections.ts';
import type { RawSettings, SettingName, NodeSettings } from './settings.ts';
import { checkFile, mergeSources, type SettingsSource } from './sources.ts';

/** The settings that are never stored, because they concern only one start. `join` is also a secret. */
const OF_ONE_START: readonly SettingName[] = ['data', 'join', 'bootstrap', 'printTokens'];
/** A start that gives no other settings than these is a restart. */
const OF_A_RESTART: readonly SettingName[] = [...OF_ONE_START, 'logLevel'];
/** The addresses are not stored with the settings, because node.json has them with the ports that were chosen. */
const ADDRESSES: readonly SettingName[] = ['http', 'p2p', 'grpc'];
/** The settings that are stored as absolute paths, because the next start may have another working directory. */
const PATHS: readonly SettingName[] = ['httpTlsCert', 'httpTlsKey', 'grpcTlsCert', 'grpcTlsKey'];

const NO_SETTINGS: SettingsSource = { raw: {}, settings: {} };

/**
 * Returns the settings of this start. A restart (see `OF_A_RESTART`) reuses the settings of the last start. Any other
 * start uses only the given settings, because a setting could not be removed otherwise.
 * @param file whether a configuration file was given; with a file, even an empty one, the start is not a restart
 * @throws Rejection `invalidRequest` if a restart cannot read the settings of the last start
 */
export async function withLastSettings(
  given: SettingsSource,
  dataDir: string,
  file: 'given' | 'none',
): Promise<{ readonly settings: NodeSettings; readonly history: SettingsHistory }> {
  const isRestart = file === 'none' && givenNames(given.raw).every((name) => OF_A_RESTART.includes(name));
  const path = join(dataDir, SETTINGS_FILE);
  const result = ({ settings, raw }: SettingsSource, last: SettingsHistory['last'], previous = NO_SETTINGS) => ({
    settings,
    history: {
      last,
      dropped: droppedProtections(previous, settings),
      next: settingsToStore(raw),
      previous: settingsToStore(previous.raw),
    },
  });
  if (!existsSync(path)) return result(given, isRestart && existsSync(join(dataDir, NODE_FILE)) ? 'unknown' : 'none');
  try {
    const last = await checkFile(path);
    if (isRestart) return result(mergeSources(last, given), 'used', await readPrevious(dataDir));
    return result(given, 'replaced', last);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    if (!isRestart) return result(given, 'unknown');
    const repair = 'Correct the file, or give all settings of this node again';
    throw new Rejection(error.code, `${error.message}. ${repair}`, error.details);
  }
}

/** Reads the settings that were last replaced. They serve only for warnings, so a node also starts without them. */
async function readPrevious(dataDir: string): Promise<SettingsSource> {
  try {
    return await checkFile(join(dataDir, PREVIOUS_SETTINGS_FILE));
  } catch (error) {
    if (error instanceof Rejection) return NO_SETTINGS;
    throw error;
  }
}

function settingsToStore(raw: RawSettings): RawSettings {
  const names = givenNames(raw).filter((name) => !OF_ONE_START.includes(name) && !ADDRESSES.includes(name));
  return Object.fromEntries(names.map((name) => [name, PATHS.includes(name) ? resolve(String(raw[name])) : raw[name]]));
}

function givenNames(raw: RawSettings): readonly SettingName[] {
  return (Object.keys(raw) as SettingName[]).filter((name) => raw[name] !== undefined);
}
