import { randomUUID } from 'node:crypto';
import { basename } from 'node:path';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { quote } from '../../../../../src/base/text.ts';
import type {
  AndroidSettings,
  InstrumentationArgs,
  PulledFolder,
  PushedFile,
} from '../../settings/android-settings.ts';
import { NO_FOLDER, type PulledArchive } from '../common/framework.ts';

// The commands that push the files of tests to a device, and pull them from it.

/** The folders on a device that files are pushed to. The paths are literal, because `adb push` expands no variables. */
const PUSH_ROOTS = { LOCAL_TMP: '/data/local/tmp', EXTERNAL_STORAGE: '/sdcard' } as const;
/**
 * The folders that files are pulled from, as words for the shell of a device. `run-as` starts in the data folder of its
 * app.
 */
export const PULL_ROOTS = {
  LOCAL_TMP: '"${ANDROID_DATA:-/data}"/local/tmp',
  EXTERNAL_STORAGE: '"${EXTERNAL_STORAGE:-/sdcard}"',
  APP_DATA: '.',
} as const;
/** The path prefix of the archives that `saveBeforeClearing` writes on a device. They are pulled after the batch. */
const SAVED = `${PULL_ROOTS.LOCAL_TMP}/quorate-saved-`;
const COVERAGE: PulledFolder = { root: 'APP_DATA', path: 'coverage', groupedBy: ['pool'] };

type SyncSettings = Pick<AndroidSettings, 'pulledFolders' | 'measuresCoverage' | 'applicationPmClear'>;

/** Returns the path on the device of a pushed file or folder, whose own `path` must be absolute. */
export function pushTarget({ path, root }: PushedFile): string {
  return `${PUSH_ROOTS[root]}/${basename(path)}`;
}

/**
 * Returns the commands for a device that remove the pulled folders, so that no file is pulled twice.
 * @param apps the packages under test. An app that is uninstalled may be left out, because its folders go with it.
 */
export function removePulled(settings: SyncSettings, apps: readonly string[]): readonly string[] {
  const folders = deviceFoldersOf(settings, apps).map(({ word, asOwner }) => `${asOwner}rm -rf ${word}`);
  const maySave = settings.applicationPmClear === true && deviceFoldersOf(settings, ['']).some(isClearedWithApp);
  return maySave ? [...folders, `rm -f ${SAVED}*`] : folders;
}

/**
 * Returns the commands for a device that save what earlier APKs of a batch have written, before their app is cleared
 * again. The commands never fail.
 * @param apps the package under test of each APK in the batch
 * @param turn the index of the APK that runs next
 */
export function saveBeforeClearing(settings: SyncSettings, apps: readonly string[], turn: number): readonly string[] {
  return savedBefore(settings, apps, turn).map(
    ({ deviceFolder, saved }) => `{ ${packCommand(deviceFolder)} 2>&1 | cat >${saved}; true; } 2>/dev/null`,
  );
}

/** Returns the folders that are saved before the APK with the index `turn` runs, each with the path of its archive. */
function savedBefore(
  settings: SyncSettings,
  apps: readonly string[],
  turn: number,
): readonly { readonly deviceFolder: DeviceFolder; readonly saved: string }[] {
  const app = apps[turn] ?? '';
  if (!settings.applicationPmClear || apps.indexOf(app) === turn) return [];
  const deviceFolders = deviceFoldersOf(settings, [app]).filter(isClearedWithApp);
  return deviceFolders.map((deviceFolder, at) => ({ deviceFolder, saved: `${SAVED}${turn}-${at}.tar` }));
}

/**
 * Returns whether `pm clear` empties a folder. Besides the app's data, it empties the app's folders in the shared
 * storage.
 */
function isClearedWithApp({ folder: { root, path } }: DeviceFolder): boolean {
  return root === 'APP_DATA' || (root === 'EXTERNAL_STORAGE' && /^Android(?:\/|$)/.test(path));
}

/**
 * Returns the commands for a device that let an app write to the pulled folders. `pm clear` undoes their effect. The
 * commands never fail.
 */
export function allowWriting(settings: SyncSettings, app: string): readonly string[] {
  const deviceFolders = deviceFoldersOf(settings, [app]);
  if (deviceFolders.length === 0) return [];
  const create = deviceFolders.map(({ folder, word, asOwner }) => {
    // Android itself must create the folder of an app in the shared storage, or that app would not own it.
    const parents = folder.root === 'EXTERNAL_STORAGE' && folder.path.startsWith('Android/') ? '' : '-p ';
    return `${asOwner}mkdir ${parents}${word}`;
  });
  const allow = (operation: string): string => `appops set --uid ${quote(app)} ${operation} allow`;
  const byVersion = `29) ${allow('LEGACY_STORAGE')} ;; [3-9]?) ${allow('MANAGE_EXTERNAL_STORAGE')} ;;`;
  const grant = deviceFolders.some(({ folder }) => folder.root === 'EXTERNAL_STORAGE')
    ? [`case $(getprop ro.build.version.sdk) in ${byVersion} esac`]
    : [];
  return [`{ ${[...create, ...grant].join('; ')}; true; } >/dev/null 2>&1`];
}

/**
 * Adds the arguments that measure coverage, if the settings ask for that. The file gets a random name, because the
 * files of all batches end up in one folder.
 */
export function withCoverage(settings: SyncSettings, app: string, args: InstrumentationArgs): InstrumentationArgs {
  if (!settings.measuresCoverage) return args;
  return { coverageFile: `/data/data/${app}/${COVERAGE.path}/coverage-${randomUUID()}.ec`, ...args, coverage: 'true' };
}

/**
 * Returns the commands for a worker that save each pulled folder as an archive. Unlike `adb pull`, they reach the data
 * of apps, limit the size, and do not let a device choose paths on the worker.
 */
export function pullFolders(
  settings: SyncSettings,
  apps: readonly string[],
): { readonly commands: readonly string[]; readonly archives: readonly PulledArchive[] } {
  const earlier = apps
    .flatMap((_, turn) => savedBefore(settings, apps, turn))
    .map(({ deviceFolder, saved }) => ({
      deviceFolder,
      send: `if [ -e ${saved} ]; then cat <${saved}; else echo ${NO_FOLDER}; fi`,
    }));
  const current = deviceFoldersOf(settings, apps).map((deviceFolder) => ({
    deviceFolder,
    send: packCommand(deviceFolder),
  }));
  const pulls = [...earlier, ...current].map(({ deviceFolder, send }, at) => {
    const { path, groupedBy } = deviceFolder.folder;
    const file = `pulled-${at + 1}.tar`;
    const receive = `adb exec-out ${quote(send)} 2>&1`;
    const command = `${receive} | head -c ${LIMITS.testPulledFolderBytes} >"$QUORATE_TEST_OUT"/${file}`;
    return { command, archive: { file, path, groupedBy } };
  });
  return { commands: pulls.map(({ command }) => command), archives: pulls.map(({ archive }) => archive) };
}

/** Returns a command for a device that prints the archive of a folder. */
function packCommand({ word, asOwner }: DeviceFolder): string {
  // `exec-out` has no exit code, so a failure appends text that makes the archive invalid. The pipe to `cat` is needed
  // because the output of `exec-out` is a terminal, to which some versions of tar refuse to write.
  const pack = `{ cd ${word} && tar cf - . 2>/dev/null || echo failed; } | cat`;
  return `${asOwner}sh -c ${quote(`if [ -d ${word} ]; then ${pack}; else echo ${NO_FOLDER}; fi`)}`;
}

/** A pulled folder as the shell of a device reaches it. A folder in the data of apps has one of these for each app. */
interface DeviceFolder {
  readonly folder: PulledFolder;
  /** The path of the folder, quoted for the shell of a device. */
  readonly word: string;
  /** The prefix of a command that uses the folder: `run-as APP ` for the data of an app, and otherwise empty. */
  readonly asOwner: string;
}

function deviceFoldersOf(
  { pulledFolders = [], measuresCoverage }: SyncSettings,
  apps: readonly string[],
): readonly DeviceFolder[] {
  const deviceFolders = [...pulledFolders, ...(measuresCoverage ? [COVERAGE] : [])].flatMap((folder) => {
    const word = `${PULL_ROOTS[folder.root]}/${quote(folder.path)}`;
    const owners = folder.root === 'APP_DATA' ? apps.map((app) => `run-as ${quote(app)} `) : [''];
    return owners.map((asOwner) => ({ folder, word, asOwner }));
  });
  // Duplicates are removed, because settings often name the folder of Allure twice, and several APKs may test one app.
  const keyOf = ({ asOwner, word, folder }: DeviceFolder): string => [asOwner, word, ...folder.groupedBy].join();
  return [...new Map(deviceFolders.map((deviceFolder) => [keyOf(deviceFolder), deviceFolder])).values()];
}
