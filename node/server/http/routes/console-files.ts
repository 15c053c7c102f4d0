import { existsSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import { readTool } from '../../../platform/run-tool.ts';

/** The files of the console by their paths below `/ui/`, each compressed with gzip and encoded as Base64. */
export type ConsoleBundle = Readonly<Record<string, string>>;

type Files = ReadonlyMap<string, Buffer>;

/** The file with the console, which in a bundle of the program lies beside the folder of the modules. */
export const CONSOLE_BUNDLE = 'console.json';

/** The path of the console's only HTML page. */
export const CONSOLE_INDEX_FILE = 'index.html';

/** The root of the sources from which this node runs, or null in a bundle of the program. */
const CHECKOUT = import.meta.filename.endsWith('.ts') ? join(import.meta.dirname, '../../../..') : null;

const SOURCES = ['console', 'docs', 'src'];

const BUNDLER_OPTIONS = { timeoutMs: 120_000, outputBytes: 64 * 2 ** 20 } as const;

/**
 * The files of the console, which are loaded at the first request. A node that runs from the sources bundles them then,
 * and again after a change.
 */
export class ConsoleFiles {
  readonly #checkout: string | null;
  #loaded: { readonly version: string; readonly files: Promise<Files> } | null = null;

  constructor(checkout: string | null = CHECKOUT) {
    this.#checkout = checkout;
  }

  /**
   * Returns a file, compressed with gzip, or undefined if there is none at this path.
   * @throws a system error; the error of the bundler
   */
  async read(path: string): Promise<Buffer | undefined> {
    const checkout = this.#checkout;
    // Check for changed sources only when the page is loaded, so that its assets come from the same bundle.
    const version =
      checkout !== null && (path === CONSOLE_INDEX_FILE || this.#loaded === null)
        ? await versionOfSources(checkout)
        : null;
    if (this.#loaded === null || (version !== null && version !== this.#loaded.version)) {
      this.#loaded = {
        version: version ?? '',
        files: (checkout === null ? readBundle() : runBundler(checkout)).then(decodeBundle),
      };
    }
    const loaded = this.#loaded;
    try {
      return (await loaded.files).get(path);
    } catch (error) {
      if (this.#loaded === loaded) this.#loaded = null;
      throw error;
    }
  }
}

function decodeBundle(json: string): Files {
  const bundle = JSON.parse(json) as ConsoleBundle;
  return new Map(Object.entries(bundle).map(([path, text]) => [path, Buffer.from(text, 'base64')]));
}

/** Reads the bundled console. The command line that is installed for jobs has none. */
async function readBundle(): Promise<string> {
  const path = join(import.meta.dirname, '..', CONSOLE_BUNDLE);
  if (!existsSync(path)) throw new Rejection('notFound', 'this copy of the program has no console');
  return await readFile(path, 'utf8');
}

async function runBundler(checkout: string): Promise<string> {
  const bundler = join(checkout, 'scripts/bundle-console.ts');
  return await readTool([process.execPath, bundler], BUNDLER_OPTIONS);
}

/**
 * Returns the times of the last changes to the sources. A folder's time changes when a file is added to it or removed.
 */
async function versionOfSources(checkout: string): Promise<string> {
  const times = SOURCES.map(async (source) => {
    const names = ['.', ...(await readdir(join(checkout, source), { recursive: true }))];
    // An editor's temporary file may be gone by now.
    const found = await Promise.all(names.map((name) => stat(join(checkout, source, name)).catch(() => null)));
    return Math.max(...found.map((stats) => stats?.ctimeMs ?? 0));
  });
  return (await Promise.all(times)).join();
}
