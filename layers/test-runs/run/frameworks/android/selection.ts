import { quote } from '../../../../../src/base/text.ts';
import { qualifiedName, type Test } from '../../../../../src/testing/test.ts';

/** The longest list of tests in the argument `class`. Before Android 7, a whole command must fit into 4 KiB. */
const CLASS_ARGUMENT_BYTES = 2000;
/**
 * The longest list of scenarios. Since Android 7, a command must fit into one request of adb, which has at most 64 KiB.
 */
const SCENARIOS_ARGUMENT_BYTES = 30_000;
/**
 * A name that is safe in the argument `class`. The meaning of commas and brackets there differs between versions of the
 * runner.
 */
const PLAIN_NAME = /^[^#,()[\]]+(?:#[^#,()[\]]+(?:\[\d+\])?)?$/;
/** Cucumber splits its argument at these signs, and has no way to escape them. */
const CUCUMBER_SEPARATOR = /[,#]/;

/** How the runner learns what to run. Each name is `Class#method` or `Class`, without a line break. */
export type InstrumentationSelection =
  | { readonly kind: 'argument' | 'file'; readonly names: readonly string[] }
  | { readonly kind: 'everything' };

/**
 * Selects tests with the argument `class` if their names fit into it, and otherwise with a file.
 * @param whole the classes that run with all their tests. Their tests are not named, because the runner would then run
 *   only the named ones.
 */
export function selectTests(tests: readonly Test[], whole: ReadonlySet<string>): InstrumentationSelection {
  const names = namesOf(tests, whole);
  const fits = bytesOf(names) <= CLASS_ARGUMENT_BYTES && names.every((name) => PLAIN_NAME.test(name));
  return { kind: fits ? 'argument' : 'file', names };
}

/**
 * Selects Cucumber scenarios with the argument `class`, because Cucumber reads no file of names. A scenario whose name
 * contains a separator runs with its whole feature. All features run if the name of a feature contains a separator, or
 * if the argument would be too long.
 */
export function selectScenarios(tests: readonly Test[], whole: ReadonlySet<string>): InstrumentationSelection {
  const unnamable = tests.filter(({ name }) => CUCUMBER_SEPARATOR.test(name ?? ''));
  const names = namesOf(tests, whole.union(new Set(unnamable.map(({ suite }) => suite))));
  const fits = bytesOf(names) <= SCENARIOS_ARGUMENT_BYTES && !tests.some(({ suite }) => CUCUMBER_SEPARATOR.test(suite));
  return fits ? { kind: 'argument', names } : { kind: 'everything' };
}

function namesOf(tests: readonly Test[], whole: ReadonlySet<string>): readonly string[] {
  return [...whole, ...tests.filter(({ suite }) => !whole.has(suite)).map(qualifiedName)];
}

function bytesOf(names: readonly string[]): number {
  return Buffer.byteLength(quote(names.join()));
}
