import { lstatSync, mkdirSync, readdirSync, renameSync, unlinkSync } from 'node:fs';
import { posix } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Fault } from '../../../../src/base/errors.ts';
import { type ExtendedAttributes, loadExtendedAttributes } from '../../../platform/fs/extended-attributes.ts';
import type { OverlayFolders } from '../../../blobs/index.ts';
import { FILES_PER_TURN } from '../inputs/file-cache.ts';
import { childPath, ifExists, type Inspector, PLAIN_INSPECTOR } from './inspector.ts';
import { relativeTo } from './job-folder.ts';
import type { ScannedEntry } from '../../../blobs/trees/index.ts';

/** The parts of one folder of the job. At least one exists. */
interface MergedFolder {
  readonly upper: string | null;
  readonly lower: string | null;
}

/** Only root can set `trusted.*` attributes, and only with those does Linux let a lower folder be renamed. */
const IS_ROOT = process.getuid?.() === 0;
const OPAQUE = IS_ROOT ? 'trusted.overlay.opaque' : 'user.overlay.opaque';
const REDIRECT = 'trusted.overlay.redirect';
/**
 * Under root, this attribute names the input from which a file of the upper layer was copied. `detach` removes it,
 * because a later overlay would otherwise treat the copy and its original as one file, even if their contents differ.
 */
const ORIGIN = 'trusted.overlay.origin';

let loaded: Promise<ExtendedAttributes> | null = null;

/**
 * Shows a work folder that version 0.5 has mounted as its job saw it. The lower layer has the inputs. The upper
 * one, the work folder on the disk, has what the job created or changed, and these markers of overlayfs:
 *
 * - A whiteout is a device file that hides the input of the same name.
 * - An opaque folder hides the contents of the input folder of the same name.
 * - A redirect names the input folder from which a folder was renamed.
 */
export class OverlayLayers implements Inspector {
  readonly #attributes: ExtendedAttributes;
  readonly #upper: Inspector;
  readonly #folders: OverlayFolders;
  readonly #merged = new Map<string, MergedFolder | null>();

  /**
   * Opens the layers of a job that has ended.
   * @param upper inspects what the job has written
   * @throws Fault `diskFailed` if the inputs are gone
   */
  static async open(folders: OverlayFolders, upper: Inspector = PLAIN_INSPECTOR): Promise<OverlayLayers> {
    if (!isFolder(folders.inputs)) throw new Fault('diskFailed', 'its inputs are no longer on this machine');
    loaded ??= loadExtendedAttributes();
    return new OverlayLayers(await loaded, upper, folders);
  }

  private constructor(attributes: ExtendedAttributes, upper: Inspector, folders: OverlayFolders) {
    this.#attributes = attributes;
    this.#upper = upper;
    this.#folders = folders;
    this.#merged.set('', { upper: folders.work, lower: folders.inputs });
  }

  list(source: string, path: string): readonly ScannedEntry[] {
    const inside = relativeTo(this.#folders.work, source);
    if (inside === null) return this.#upper.list(source, path);
    const { upper, lower } = this.#find(inside) ?? absent(source);
    const written = upper === null ? [] : this.#upper.list(upper, path);
    const inputs = lower === null ? [] : PLAIN_INSPECTOR.list(lower, path);
    const hiding = new Set(written.map((entry) => entry.path));
    return [
      ...written.filter((entry) => entry.kind !== 'other' || !isWhiteout(`${upper}/${posix.basename(entry.path)}`)),
      ...inputs.filter((entry) => !hiding.has(entry.path)),
    ].sort((a, b) => (a.path < b.path ? -1 : 1));
  }

  describe(source: string, path: string): ScannedEntry {
    const inside = relativeTo(this.#folders.work, source);
    if (inside === null) return this.#upper.describe(source, path);
    const { upper, lower } = this.#find(parentOf(inside)) ?? absent(source);
    const written = upper === null ? null : ifExists(() => this.#upper.describe(source, path));
    if (written !== null) return written.kind === 'other' && isWhiteout(source) ? absent(source) : written;
    return lower === null ? absent(source) : PLAIN_INSPECTOR.describe(`${lower}/${posix.basename(inside)}`, path);
  }

  /**
   * Moves all inputs that the job saw below a path into the upper layer, so that the folder there is complete by itself
   * and refers to no input. Each step leaves the view as it is, so this can be repeated after a crash.
   * @throws a system error
   */
  async detach(path: string): Promise<void> {
    const folder = this.#find(path);
    if (folder === null) return;
    const upper = `${this.#folders.work}/${path}`;
    if (folder.upper === null) mkdirSync(upper, { recursive: true });
    const written = readdirSync(upper, { withFileTypes: true });
    for (const entry of written) if (entry.isDirectory()) await this.detach(childPath(path, entry.name));

    if (folder.lower !== null) {
      const hiding = new Set(written.map(({ name }) => name));
      for (const name of readdirSync(folder.lower)) {
        if (!hiding.has(name)) renameSync(`${folder.lower}/${name}`, `${upper}/${name}`);
      }
      this.#attributes.set(upper, OPAQUE, 'y');
    }
    for (const [at, entry] of written.entries()) {
      const source = `${upper}/${entry.name}`;
      if (entry.isCharacterDevice() && isWhiteout(source)) unlinkSync(source);
      else this.#attributes.remove(source, ORIGIN);
      if ((at + 1) % FILES_PER_TURN === 0) await nextTurn();
    }
    await nextTurn();
  }

  /** Returns the layers of a folder, or null if the job saw no folder at this path. */
  #find(path: string): MergedFolder | null {
    const known = this.#merged.get(path);
    if (known !== undefined) return known;
    const parent = this.#find(parentOf(path));
    const folder = parent === null ? null : this.#findIn(parent, posix.basename(path));
    this.#merged.set(path, folder);
    return folder;
  }

  #findIn(parent: MergedFolder, name: string): MergedFolder | null {
    const upper = `${parent.upper}/${name}`;
    const written = parent.upper === null ? null : ifExists(() => lstatSync(upper));
    if (written === null) {
      const lower = folderIn(parent.lower, name);
      return lower === null ? null : { upper: null, lower };
    }
    if (!written.isDirectory()) return null;
    if (this.#attributes.get(upper, OPAQUE) === 'y') return { upper, lower: null };
    const origin = (IS_ROOT ? this.#attributes.get(upper, REDIRECT) : null) ?? name;
    // The redirect of a folder that was moved to another parent is its whole path, and otherwise only its name.
    if (!origin.startsWith('/')) return { upper, lower: folderIn(parent.lower, origin) };
    return { upper, lower: origin.slice(1).split('/').reduce(folderIn, this.#folders.inputs) };
  }
}

/** Returns the path of a subfolder, or null if there is no folder of this name. A symbolic link is not followed. */
function folderIn(parent: string | null, name: string): string | null {
  return parent !== null && name !== '..' && isFolder(`${parent}/${name}`) ? `${parent}/${name}` : null;
}

function isFolder(path: string): boolean {
  return ifExists(() => lstatSync(path).isDirectory()) ?? false;
}

function isWhiteout(path: string): boolean {
  const stats = ifExists(() => lstatSync(path));
  return stats !== null && stats.isCharacterDevice() && stats.rdev === 0;
}

function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}

function absent(path: string): never {
  throw Object.assign(new Error(`there is no ${path}`), { code: 'ENOENT' });
}
