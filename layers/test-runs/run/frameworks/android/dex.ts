/**
 * For each table of a dex file, the offset of the header field that points to it, and the size of its rows. See
 * https://source.android.com/docs/core/runtime/dex-format.
 */
const TABLES = { strings: [60, 4], types: [68, 4], methods: [92, 8], classes: [100, 32] } as const;
const CLASS_COUNT_AT = 96;
const ACC_ABSTRACT = 0x400;
const NO_INDEX = 0xffff_ffff;

/** The qualified names of annotations, by the name of the method. */
type AnnotatedMethods = ReadonlyMap<string, readonly string[]>;

/** A decoded variable-length integer, and the offset of the byte after it. */
interface Leb128 {
  readonly value: number;
  readonly end: number;
}

/** A class in the code of an APK. The names of classes and annotations are qualified. */
export interface DexClass {
  readonly name: string;
  readonly parent: string | null;
  readonly isAbstract: boolean;
  readonly annotations: readonly string[];
  /** The class in `@RunWith`. */
  readonly runner: string | null;
  readonly methods: AnnotatedMethods;
}

/**
 * Reads the classes of a dex file with their annotations, which a device does not list.
 * @throws RangeError if the file is damaged
 */
export function parseDex(dex: Buffer): readonly DexClass[] {
  const word = (at: number): number => dex.readUInt32LE(at);
  const row = (table: keyof typeof TABLES, index: number): number => word(TABLES[table][0]) + index * TABLES[table][1];
  const text = (index: number): string => {
    const { end } = readLeb128(dex, word(row('strings', index)));
    return fromModifiedUtf8(dex.subarray(end, dex.indexOf(0, end)));
  };
  const type = (index: number): string =>
    text(word(row('types', index)))
      .slice(1, -1)
      .replaceAll('/', '.');
  const list = <Item>(countAt: number, read: (index: number) => Item): Item[] => {
    if (word(countAt) > dex.length) throw new RangeError('a list is longer than its dex file');
    return Array.from({ length: word(countAt) }, (_, index) => read(index));
  };
  const itemsAt = (set: number): readonly Leb128[] =>
    set === 0 ? [] : list(set, (index) => readLeb128(dex, word(set + 4 + 4 * index) + 1));
  const annotationsAt = (set: number): readonly string[] => itemsAt(set).map(({ value }) => type(value));
  const runnerAt = (set: number): string | null => {
    const item = itemsAt(set).find(({ value }) => type(value) === 'org.junit.runner.RunWith');
    if (item === undefined) return null;
    // The annotation has one element, after the count of elements: a name, a byte with the size of the value, and the
    // value.
    const { end } = readLeb128(dex, item.end + 1);
    return type(dex.readUIntLE(end + 1, (dex.readUInt8(end) >> 5) + 1));
  };
  return list(CLASS_COUNT_AT, (index) => {
    const at = row('classes', index);
    const directory = word(at + 20);
    const methods = new Map<string, readonly string[]>();
    const entries = directory === 0 ? [] : list(directory + 8, (n) => directory + 16 + 8 * (word(directory + 4) + n));
    for (const entry of entries) {
      const name = text(word(row('methods', word(entry)) + 4));
      methods.set(name, [...(methods.get(name) ?? []), ...annotationsAt(word(entry + 4))]);
    }
    return {
      name: type(word(at)),
      parent: word(at + 8) === NO_INDEX ? null : type(word(at + 8)),
      isAbstract: (word(at + 4) & ACC_ABSTRACT) !== 0,
      annotations: directory === 0 ? [] : annotationsAt(word(directory)),
      runner: directory === 0 ? null : runnerAt(word(directory)),
      methods,
    };
  });
}

/** Returns a class and its ancestors, as far as the APK contains them. */
export function lineageOf(classes: ReadonlyMap<string, DexClass>, name: string): readonly DexClass[] {
  const lineage = new Set<DexClass>();
  for (let one = classes.get(name); one && !lineage.has(one); one = classes.get(one.parent ?? '')) lineage.add(one);
  return [...lineage];
}

/**
 * Returns the annotations of each method of a class. Inherited methods and the annotations of classes are included, by
 * the rules of Marathon's dex-test-parser.
 */
export function annotatedMethods(classes: ReadonlyMap<string, DexClass>, name: string): AnnotatedMethods {
  const isInherited = (annotation: string): boolean =>
    classes.get(annotation)?.annotations.includes('java.lang.annotation.Inherited') === true;
  const all = new Map<string, readonly string[]>();
  for (const { methods, annotations } of lineageOf(classes, name).toReversed()) {
    for (const [method, own] of methods) {
      const earlier = all.get(method) ?? [];
      all.set(method, [...(own.includes('org.junit.Test') ? earlier.filter(isInherited) : earlier), ...own]);
    }
    for (const [method, found] of all) all.set(method, [...new Set([...found, ...annotations])]);
  }
  return all;
}

function readLeb128(bytes: Buffer, at: number): Leb128 {
  for (let value = 0, index = 0; ; index += 1) {
    const byte = bytes.readUInt8(at + index);
    value += (byte & 0x7f) * 0x80 ** index;
    if (byte < 0x80) return { value, end: at + index + 1 };
  }
}

/** Decodes Java's modified UTF-8, which encodes each half of a surrogate pair separately. */
function fromModifiedUtf8(bytes: Buffer): string {
  return bytes.toString('latin1').replaceAll(/[\xc0-\xef][\x80-\xbf]+/g, (unit) => {
    const [first = 0, ...rest] = Buffer.from(unit, 'latin1');
    return String.fromCharCode(rest.reduce((code, byte) => (code << 6) | (byte & 0x3f), first & 0x1f));
  });
}
