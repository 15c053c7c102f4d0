import { hash } from 'node:crypto';
import { resolve } from 'node:path';
import { z } from 'zod';
import { errorMessage } from '../../../../src/base/errors.ts';
import { qualifiedName, type Test } from '../../../../src/testing/test.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import { readNames } from '../settings/read-lines.ts';
import type { BaseTestSettings } from '../settings/settings.ts';
import { flag, kind, regex, text, integerSchema } from './fields.ts';

interface Filter {
  readonly matches: (test: Test) => boolean;
  /** Whether the filter distinguishes the tests of one class. */
  readonly splits: boolean;
  /** Whether the filter compares the name of a class or package, which even a file that cannot be loaded has. */
  readonly namesSuite?: boolean;
}

/** What each type of filter compares. */
const NAMES_OF = {
  'fully-qualified-test-name': (test) => [qualifiedName({ suite: test.suite, name: methodOf(test) })],
  'simple-test-name': (test) => [qualifiedName({ suite: classOf(test), name: methodOf(test) })],
  method: (test) => [methodOf(test)],
  annotation: (test) => test.tags ?? refuse(test, 'annotations'),
  'fully-qualified-class-name': ({ suite }) => [suite],
  'simple-class-name': (test) => [classOf(test)],
  package: ({ suite }) => [suite.split('.').slice(0, -1).join('.')],
} satisfies Record<string, (test: Test) => readonly string[]>;

type NameType = keyof typeof NAMES_OF;

const FOR_CLASSES: ReadonlySet<NameType> = new Set(['fully-qualified-class-name', 'simple-class-name', 'package']);
const COMMENT = /\s#.*/;

const enabled = flag.default(true);
const operation = z.enum(['UNION', 'INTERSECTION', 'SUBTRACT']);

const byName = kind(Object.keys(NAMES_OF) as NameType[], {
  enabled,
  regex: regex.optional(),
  values: z.array(text).optional(),
  file: text.optional(),
  subpackages: flag.default(false),
})
  .refine(
    (one) => [one.regex, one.values, one.file].filter(Boolean).length === 1,
    'needs exactly one of regex, values and file',
  )
  .refine(
    ({ type, subpackages }) => type === 'package' || !subpackages,
    'can have subpackages only with the type package',
  );

const fragmentation = kind('fragmentation', { enabled, index: integerSchema(0), count: integerSchema(1) })
  .refine(({ index, count }) => index < count, { path: ['index'], error: 'must be less than count' })
  .transform((one) => (one.enabled ? fragment(one.index, one.count) : null));

/**
 * Returns the schema of the section `filteringConfiguration`.
 * @param folder the folder of the Marathonfile
 */
export function filteringSchema(folder: string): z.ZodType<Pick<BaseTestSettings, 'filter' | 'split'>> {
  const list: z.ZodType<readonly (Filter | null)[]> = z.array(
    z.discriminatedUnion('type', [
      byName.transform((one, context) => (one.enabled ? readNameFilter(one, folder, context) : null)),
      fragmentation,
      kind('composition', { enabled, op: operation, filters: z.lazy(() => list) }).transform((one) =>
        one.enabled ? compose(one.op, one.filters) : null,
      ),
    ]),
  );
  return z
    .strictObject({ allowlist: list.default([]), blocklist: list.default([]) })
    .transform(({ allowlist, blocklist }) => {
      const all = compose('SUBTRACT', [compose('INTERSECTION', allowlist), ...blocklist]);
      if (all === null) return {};
      // A file that cannot be loaded may contain wanted tests, so it is kept unless its class or package is blocked.
      const isKept = (test: Test): boolean =>
        test.isBroken ? !blocklist.some((one) => one?.namesSuite && one.matches(test)) : all.matches(test);
      return {
        filter: (tests: readonly Test[]) => tests.filter(isKept),
        ...(all.splits && { split: 'test' as const }),
      };
    });
}

async function readNameFilter(
  options: z.output<typeof byName>,
  folder: string,
  context: z.RefinementCtx,
): Promise<Filter> {
  const { type, file, values, subpackages } = options;
  try {
    const names = new Set(file === undefined ? values : await readNames(resolve(folder, file), COMMENT));
    const isListed = (name: string): boolean =>
      names.has(name) || (subpackages && names.values().some((parent) => name.startsWith(`${parent}.`)));
    return {
      matches: (test) => NAMES_OF[type](test).some(options.regex ?? isListed),
      splits: !FOR_CLASSES.has(type),
      namesSuite: FOR_CLASSES.has(type),
    };
  } catch (error) {
    context.addIssue({ code: 'custom', path: ['file'], message: `cannot be read: ${errorMessage(error)}` });
    return z.NEVER;
  }
}

/** Combines filters. A disabled filter is null and has no effect, and the result is null if all are disabled. */
function compose(op: z.output<typeof operation>, filters: readonly (Filter | null)[]): Filter | null {
  const active = filters.filter((one) => one !== null);
  if (active.length === 0) return null;
  const [first, ...others] = filters;
  const operations: Record<typeof op, Filter['matches']> = {
    UNION: (test) => active.some((one) => one.matches(test)),
    INTERSECTION: (test) => active.every((one) => one.matches(test)),
    SUBTRACT: (test) => (first?.matches(test) ?? true) && !others.some((one) => one?.matches(test)),
  };
  return { matches: operations[op], splits: active.some(({ splits }) => splits) };
}

/**
 * Returns the filter for one of `count` fragments. The fragments are the same as in Marathon, which takes the MD5
 * hash of the name as a signed number, modulo `count`.
 */
function fragment(index: number, count: number): Filter {
  const numberOf = ({ suite, name, method }: Test): bigint =>
    BigInt.asIntN(128, BigInt(`0x${hash('md5', qualifiedName({ suite, name: method ?? name }))}`));
  return { matches: (test) => (numberOf(test) - BigInt(index)) % BigInt(count) === 0n, splits: false };
}

function classOf({ suite }: Test): string {
  return suite.slice(suite.lastIndexOf('.') + 1);
}

function methodOf(test: Test): string {
  return test.method ?? test.name ?? refuse(test, 'methods');
}

function refuse({ id }: Test, what: string): never {
  throw new UsageError(
    `the Marathonfile filters by ${what}, but the framework does not list them for ${id}; select the tests in the test command instead`,
  );
}
