import { buffer } from 'node:stream/consumers';
import { ZipFile } from 'yazl';

export interface ApkClass {
  readonly parent?: string;
  readonly isAbstract?: true;
  /** `NAME`, or `NAME=CLASS` for one with a class as its value. */
  readonly annotations?: readonly string[];
  /** The annotations of each method. */
  readonly methods?: Readonly<Record<string, readonly string[]>>;
}

export interface ApkContents {
  readonly package: string;
  /** The package that it tests. */
  readonly instruments?: string;
  readonly classes?: Readonly<Record<string, ApkClass>>;
}

export const RUNNER = 'androidx.test.runner.AndroidJUnitRunner';
const NONE = 0xffff_ffff;

/** An APK with a manifest and annotated classes, but without code or a signature. */
export function buildApk(contents: ApkContents): Promise<Buffer> {
  const zip = new ZipFile();
  zip.addBuffer(buildManifest(contents), 'AndroidManifest.xml');
  zip.addBuffer(buildDex(contents.classes ?? {}), 'classes.dex');
  zip.end();
  return buffer(zip.outputStream);
}

export function buildManifest(contents: ApkContents): Buffer {
  const strings: string[] = [];
  const index = (text: string): number => strings.push(text) - 1;
  const element = (name: string, attributes: Readonly<Record<string, string>>): Buffer => {
    const rows = Object.entries(attributes).map(([key, value]) =>
      words(NONE, index(key), index(value), 0x0300_0008, index(value)),
    );
    return chunk(0x102, words(1, NONE), words(NONE, index(name), 0x0014_0014, rows.length, 0), ...rows);
  };
  const elements = [element('manifest', { package: contents.package })];
  if (contents.instruments)
    elements.push(element('instrumentation', { name: RUNNER, targetPackage: contents.instruments }));
  const texts = strings.map((text) => Buffer.from(`${String.fromCharCode(text.length)}${text}\0`, 'utf16le'));
  const offsets = texts.map((_, at) => Buffer.concat(texts.slice(0, at)).length);
  const pool = chunk(1, words(texts.length, 0, 0, 28 + 4 * texts.length, 0), words(...offsets), ...texts);
  return chunk(3, words(), pool, ...elements);
}

export function buildDex(classes: Readonly<Record<string, ApkClass>>): Buffer {
  let dex = Buffer.alloc(112);
  const append = (bytes: Buffer): number => (dex = Buffer.concat([dex, bytes])).length - bytes.length;
  const strings: Buffer[] = [];
  const types: Buffer[] = [];
  const methods: Buffer[] = [];
  const text = (value: string): number =>
    strings.push(words(append(Buffer.of(...leb128(value.length), ...Buffer.from(value), 0)))) - 1;
  const type = (name: string): number => types.push(words(text(`L${name.replaceAll('.', '/')};`))) - 1;
  const annotation = (written: string): number => {
    const [name = '', value] = written.split('=');
    const elements = value === undefined ? [0] : [1, ...leb128(text('value')), 0x78, ...words(type(value))];
    return append(Buffer.of(1, ...leb128(type(name)), ...elements));
  };
  const set = (names: readonly string[] = []): number => append(words(names.length, ...names.map(annotation)));
  const definitions = Object.entries(classes).map(([name, one]) => {
    const rows = Object.entries(one.methods ?? {}).map(([method, names]) => [
      methods.push(words(type(name), text(method))) - 1,
      set(names),
    ]);
    const directory = append(words(set(one.annotations), 0, rows.length, 0, ...rows.flat()));
    return words(
      type(name),
      one.isAbstract ? 0x401 : 1,
      type(one.parent ?? 'java.lang.Object'),
      0,
      NONE,
      directory,
      0,
      0,
    );
  });
  const tables = [strings, types, [], [], methods, definitions].flatMap((rows) => [
    rows.length,
    append(Buffer.concat(rows)),
  ]);
  words(...tables).copy(dex, 56);
  dex.write('dex\n035\0');
  return dex;
}

function chunk(type: number, header: Buffer, ...body: readonly Buffer[]): Buffer {
  const rest = Buffer.concat([header, ...body]);
  return Buffer.concat([words(type | ((8 + header.length) << 16), 8 + rest.length), rest]);
}

function words(...values: readonly number[]): Buffer {
  return Buffer.from(Uint32Array.from(values).buffer);
}

function leb128(value: number): readonly number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...leb128(value >> 7)];
}
