import * as fc from 'fast-check';

/** Text that has a meaning in some grammar, or in JavaScript. */
const CHARACTERS = ' \t\n\r\0\\/"\'`$%&*+,-.:;<=>?@!#|~^_()[]{}a0é\u2028\uFEFF';
const WORDS = '\r\n .. ${ $[[ ]] %00 %zz -1 1e999 99999999999999999999 \u{1F600} \u001B[ __proto__ constructor null';
const SPECIAL = [...CHARACTERS.split(''), ...WORDS.split(' ')].map((word) => Buffer.from(word));

const special = fc.constantFrom(...SPECIAL);
const place = fc.noBias(fc.nat(10_000));

export const randomBytes = fc.oneof(
  fc.uint8Array({ maxLength: 300, size: 'max' }).map((bytes) => Buffer.from(bytes)),
  fc.array(special, { maxLength: 30 }).map((words) => Buffer.concat(words)),
);

type Mutation =
  | { readonly kind: 'flip' | 'truncate' | 'huge' | 'zero' | 'delete' | 'duplicate'; readonly at: number }
  | { readonly kind: 'insert' | 'replaceWord'; readonly at: number; readonly bytes: Uint8Array };

const mutation: fc.Arbitrary<Mutation> = fc.oneof(
  fc.record({ kind: fc.constantFrom('flip', 'truncate', 'huge', 'zero', 'delete', 'duplicate'), at: place }),
  fc.record({
    kind: fc.constantFrom('insert', 'replaceWord'),
    at: place,
    bytes: fc.oneof({ arbitrary: special, weight: 4 }, { arbitrary: fc.uint8Array({ maxLength: 12 }), weight: 1 }),
  }),
);

/** A sample with a few changes. */
export function mutated(samples: readonly Buffer[]): fc.Arbitrary<Buffer> {
  return fc
    .tuple(fc.constantFrom(...samples), fc.array(mutation, { minLength: 1, maxLength: 3 }))
    .map(([sample, changes]) => changes.reduce(mutate, Buffer.from(sample)));
}

function mutate(bytes: Buffer, change: Mutation): Buffer {
  const at = bytes.length === 0 ? 0 : change.at % bytes.length;
  const end = Math.min(at + 1 + (change.at % 7), bytes.length);
  const splice = (from: number, to: number, inserted: Uint8Array): Buffer =>
    Buffer.concat([bytes.subarray(0, from), inserted, bytes.subarray(to)]);
  switch (change.kind) {
    case 'flip':
      return splice(at, at + 1, Buffer.of((bytes[at] ?? 0) ^ (1 << (change.at % 8))));
    case 'truncate':
      return bytes.subarray(0, at);
    case 'huge':
      return bytes.fill(0xff, at, end);
    case 'zero':
      return bytes.fill(0, at, end);
    case 'delete':
      return splice(at, end, Buffer.of());
    case 'duplicate':
      return splice(at, at, bytes.subarray(at, end));
    case 'insert':
      return splice(at, at, change.bytes);
    case 'replaceWord': {
      const words = [...bytes.toString('latin1').matchAll(/\w+/g)];
      const word = words[change.at % words.length];
      return word === undefined ? bytes : splice(word.index, word.index + word[0].length, change.bytes);
    }
  }
}

/** Long runs and deep nesting are what makes regular expressions backtrack and recursive parsers overflow. */
export interface Repetition {
  readonly before: Buffer;
  readonly unit: Buffer;
  readonly after: Buffer;
}

/** A piece of a sample or a special word, repeated at some place of the sample, with or without the rest of it. */
export function repetitions(samples: readonly Buffer[]): fc.Arbitrary<Repetition> {
  const unit = fc.oneof(fc.constant(1), fc.integer({ min: 2, max: 12 }), special);
  return fc
    .tuple(fc.constantFrom(...samples), place, unit, fc.option(special))
    .map(([sample, position, piece, ending]) => {
      const at = position % sample.length;
      return {
        before: sample.subarray(0, at),
        unit: typeof piece === 'number' ? sample.subarray(at, at + piece) : piece,
        after: ending === null || position % 2 === 0 ? sample.subarray(at) : ending,
      };
    });
}

export function repeat({ before, unit, after }: Repetition, bytes: number): Buffer {
  const count = Math.max(1, Math.floor((bytes - before.length - after.length) / unit.length));
  return Buffer.concat([before, Buffer.alloc(count * unit.length, unit), after]);
}
