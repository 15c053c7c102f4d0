// Lists and removes the apps and shared files of an Android device. Each character of a name stands for one byte.
import { readFileSync } from 'node:fs';
import { shellCode } from '../../../src/base/shell-code.ts';
import { quote } from '../../../src/base/text.ts';
import { AdbFailure } from '../../platform/net/adb-connection.ts';
import { readAtMost } from '../../platform/streams/byte-reader.ts';
import { type AndroidDevice, OLD_PACKET_BYTES, requestFromAdbServer } from './adb-session.ts';

/**
 * The names of what a device contains: `package:NAME` for each app, and the path of each file and folder. The path of a
 * folder ends with a slash.
 */
export type DeviceContents = ReadonlySet<string>;

const APP = 'package:';
const LISTING_BYTES = 8 * 2 ** 20;
/** A listing is retried, because `find` fails if a folder disappears while it runs. */
const LISTING_TRIES = 3;
const COMMAND_BYTES = OLD_PACKET_BYTES - 'exec:\0'.length;
/**
 * The separator between the sections of a listing. It cannot be part of a path, which never has two slashes in a row.
 */
const SECTION = '//QUORATE//';

const LIST_FUNCTIONS = shellCode(readFileSync(new URL('./list-contents.sh', import.meta.url), 'utf8'));
const LIST = `${LIST_FUNCTIONS}\nlist_contents ${SECTION}`;

export function isApp(name: string): boolean {
  return name.startsWith(APP);
}

export function isFolder(name: string): boolean {
  return name.endsWith('/');
}

/**
 * Returns the apps and shared files of a device, or null if no complete list could be read, for any reason.
 */
export async function listContents(device: AndroidDevice, signal: AbortSignal): Promise<DeviceContents | null> {
  const pathsIn = (section: string): string[] => section.split('\0').slice(0, -1);
  for (let tries = 0; tries < LISTING_TRIES; tries++) {
    // A failed command counts as an incomplete list, and is tried again.
    const output = await run(device, LIST, signal).catch(() => '');
    const [packages = '', folders = '', files = '', end] = output.split(`${SECTION}\n`);
    const apps: readonly string[] = packages.match(/^package:\S+$/gm) ?? [];
    if (end === '' && apps.includes(`${APP}android`))
      return new Set([...apps, ...pathsIn(folders).map((path) => `${path}/`), ...pathsIn(files)]);
  }
  return null;
}

/**
 * Removes the named apps and files, and clears logcat. A folder is removed only if it is empty by then. A failed
 * removal is not reported, but shows in the next list.
 */
export async function removeContents(
  device: AndroidDevice,
  names: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  let script = 'logcat -c; logcat -b all -c\n';
  // This order has apps first, so that they write no more, and each folder after its files.
  for (const name of names.toSorted().toReversed()) {
    const command = isApp(name)
      ? `pm uninstall ${quote(name.slice(APP.length))}\n`
      : `${isFolder(name) ? 'rmdir' : 'rm -f'} ${quote(name)}\n`;
    if (command.length > COMMAND_BYTES) continue;
    if (script.length + command.length > COMMAND_BYTES) {
      await run(device, script, signal);
      script = '';
    }
    script += command;
  }
  await run(device, script, signal);
}

async function run({ server, serial }: AndroidDevice, script: string, signal: AbortSignal): Promise<string> {
  const connection = await requestFromAdbServer(server, `host:transport:${serial}`, signal);
  try {
    await connection.request(`exec:${script}`);
    const tooLarge = (): Error => new AdbFailure('too much output');
    return (await readAtMost(connection.bytes.rest(), LISTING_BYTES, tooLarge)).toString('latin1');
  } finally {
    connection.socket.destroy();
  }
}
