import { buffer } from 'node:stream/consumers';
import { errorMessage } from '../../../../../src/base/errors.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { UsageError } from '../../../../../node/client/usage-error.ts';
import { type DexClass, parseDex } from './dex.ts';

/** The layout of binary XML is defined in ResourceTypes.h of Android. */
const CHUNK = { headerBytes: 8, strings: 0x1, element: 0x102 } as const;
const ATTRIBUTE_BYTES = 20;
const UTF8_FLAG = 0x100;

/** The facts that a test run needs from the `AndroidManifest.xml` of an APK. */
export interface ApkManifest {
  readonly package: string;
  /** The class of the test runner and the package that it tests, or null if the APK has no tests. */
  readonly instrumentation: { readonly runner: string; readonly target: string } | null;
}

/**
 * Reads the manifest of an APK.
 * @throws UsageError if the file cannot be read or is no APK
 */
export async function readApkManifest(apk: string): Promise<ApkManifest> {
  const [manifest] = await readEntries(apk, /^AndroidManifest\.xml$/, parseManifest);
  if (!manifest) throw new UsageError(`${apk} is not an APK: it has no manifest that names a package`);
  return manifest;
}

/**
 * Returns the classes of an APK by their qualified names.
 * @throws UsageError if the file cannot be read
 */
export async function readDexClasses(apk: string): Promise<ReadonlyMap<string, DexClass>> {
  const classes = (await readEntries(apk, /^classes\d*\.dex$/, parseDex)).flat();
  return new Map(classes.map((dexClass) => [dexClass.name, dexClass]));
}

async function readEntries<Parsed>(apk: string, names: RegExp, parse: (bytes: Buffer) => Parsed): Promise<Parsed[]> {
  const { openPromise } = await import('yauzl');
  using cleanup = new DisposableStack();
  try {
    const zip = cleanup.adopt(await openPromise(apk, { autoClose: false }), (opened) => opened.close());
    const parsed: Parsed[] = [];
    for await (const entry of zip.eachEntry()) {
      if (!names.test(entry.fileName)) continue;
      if (entry.uncompressedSize > LIMITS.testApkEntryBytes)
        throw new RangeError(`${entry.fileName} exceeds ${LIMITS.testApkEntryBytes} bytes (testApkEntryBytes)`);
      parsed.push(parse(await buffer(await zip.openReadStreamPromise(entry))));
    }
    return parsed;
  } catch (error) {
    throw new UsageError(`cannot read the APK ${apk}: ${errorMessage(error)}`, 'build it before the tests');
  }
}

/**
 * Parses a manifest in binary XML, and returns null if it names no package. Of several instrumentations the last one
 * counts, as in Marathon.
 * @throws RangeError if the manifest is damaged
 */
export function parseManifest(xml: Buffer): ApkManifest | null {
  const elements = new Map<string, Buffer>();
  let strings: Buffer = Buffer.alloc(0);
  for (let offset: number = CHUNK.headerBytes; offset < xml.length;) {
    const chunkBytes = xml.readUInt32LE(offset + 4);
    const chunk = xml.subarray(offset, offset + chunkBytes);
    offset += chunkBytes;
    const type = chunk.readUInt16LE(0);
    const body = chunk.subarray(chunk.readUInt16LE(2));
    if (type === CHUNK.strings) strings = chunk;
    if (type === CHUNK.element) elements.set(stringAt(strings, body.readUInt32LE(4)), body);
  }
  const attribute = (element: string, name: string): string | null => {
    const body = elements.get(element);
    for (let index = 0; body !== undefined && index < body.readUInt16LE(12); index += 1) {
      const at = body.readUInt16LE(8) + index * ATTRIBUTE_BYTES;
      if (stringAt(strings, body.readUInt32LE(at + 4)) === name) return stringAt(strings, body.readUInt32LE(at + 16));
    }
    return null;
  };
  const name = attribute('manifest', 'package');
  // A class name without a dot is relative to the package, but `am` understands that only if it begins with a dot.
  const runner = attribute('instrumentation', 'name')?.replace(/^[^.]+$/, '.$&');
  const target = attribute('instrumentation', 'targetPackage');
  return name === null ? null : { package: name, instrumentation: runner && target ? { runner, target } : null };
}

/** Returns a string of a string pool chunk, which is encoded in either UTF-16 or UTF-8. */
function stringAt(pool: Buffer, index: number): string {
  const at = pool.readUInt32LE(20) + pool.readUInt32LE(pool.readUInt16LE(2) + 4 * index);
  if ((pool.readUInt32LE(16) & UTF8_FLAG) === 0)
    return pool.toString('utf16le', at + 2, at + 2 + 2 * pool.readUInt16LE(at));
  const skipLength = (from: number): number => from + (pool.readUInt8(from) < 0x80 ? 1 : 2);
  const start = skipLength(skipLength(at));
  return pool.toString('utf8', start, pool.indexOf(0, start));
}
