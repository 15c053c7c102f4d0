import { relative, resolve } from 'node:path';
import type { Test } from '../../../../../src/testing/test.ts';
import { UsageError } from '../../../../../node/client/usage-error.ts';
import type { Framework } from '../common/framework.ts';
import { joinResults } from '../common/transcript.ts';
import {
  INSPECT_STEP,
  installStep,
  listStep,
  pullOf,
  recordingOf,
  runStep,
  withScreenSettings,
} from './adb-scripts.ts';
import type { AndroidSettings } from '../../settings/android-settings.ts';
import { readDexClasses, readApkManifest } from './apk.ts';
import { pushTarget } from './file-sync.ts';
import { TestPackage } from './test-package.ts';

/**
 * The instrumentation arguments that users may not set. With them, a batch would run other tests than its own, or
 * report its tests as passed without running them.
 */
const RESERVED_ARGUMENTS = ['class', 'testFile', 'log'];

/**
 * Returns the framework that runs the instrumented tests of APKs on the device of each worker.
 * @param folder the folder of the run, to which the paths in the settings are relative
 * @throws UsageError if the settings or the APKs cannot be used
 */
export async function androidFramework(settings: AndroidSettings, folder: string): Promise<Framework> {
  const reserved = RESERVED_ARGUMENTS.find((key) => (settings.instrumentationArgs?.[key] ?? 'false') !== 'false');
  if (reserved !== undefined)
    throw new UsageError(`instrumentationArgs cannot set ${reserved}`, 'select tests with filteringConfiguration');
  const apks = await apksByPackage(settings, folder);
  const pushed = pushedByTarget(settings, folder);
  const packages = await Array.fromAsync(readTestPackages(settings, folder));
  const instrumentations = packages.map(({ instrumentation }) => instrumentation);
  // Without the APK of their target, the tests would run against whichever build a device happens to have.
  const orphan = instrumentations.find(({ target }) => !apks.has(target));
  if (orphan !== undefined)
    throw new UsageError(
      `${orphan.package} tests ${orphan.target}, but no APK contains that`,
      'name its APK as applicationApk, or as application in outputs',
    );
  const owners = new Map<string, TestPackage>();
  const groupByPackage = (tests: readonly Test[]): readonly (readonly [TestPackage, readonly Test[]])[] =>
    packages
      .map((one) => [one, tests.filter(({ id }) => owners.get(id) === one)] as const)
      .filter(([, own]) => own.length > 0);
  return {
    name: 'android',
    startupMs: 2000,
    installed: [...apks.values(), ...pushed.values()].flat(),
    device: {
      install: installStep(apks, pushed, settings),
      inspect: withScreenSettings(INSPECT_STEP, settings),
      recording: recordingOf(settings),
      pull(tests) {
        const apps = groupByPackage(tests).map(([one]) => one.instrumentation.target);
        return pullOf(apps, settings);
      },
    },
    list: listStep(instrumentations, settings),
    async readList(result) {
      const lists = packages.map(async (one) => {
        const tests = await one.readList(result);
        for (const { id } of tests) owners.set(id, one);
        return tests;
      });
      return (await Promise.all(lists)).flat();
    },
    run(tests) {
      const selections = groupByPackage(tests).map(([one, own]) => [one.instrumentation, one.select(own)] as const);
      return withScreenSettings(runStep(new Map(selections), pushed, settings), settings);
    },
    readResults: async (tests, result) =>
      joinResults(await Promise.all(groupByPackage(tests).map(([one, own]) => one.readResults(own, result)))),
  };
}

function pushedByTarget({ pushedFiles = [] }: AndroidSettings, folder: string): ReadonlyMap<string, string> {
  const pushed = new Map<string, string>();
  for (const { path, root } of pushedFiles) {
    const target = pushTarget({ path: resolve(folder, path), root });
    const source = pathOnWorker(folder, path);
    if ((pushed.get(target) ?? source) !== source)
      throw new UsageError('two pushed paths have the same name on the device', 'merge them, or rename one');
    pushed.set(target, source);
  }
  return pushed;
}

async function apksByPackage(
  { outputs }: AndroidSettings,
  folder: string,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const packages = new Map<string, readonly string[]>();
  for (const { application, splitApks = [], extraApplications = [], testApplication } of outputs) {
    for (const base of [application ?? [], extraApplications, testApplication].flat()) {
      const apks = [base, ...(base === application ? splitApks : [])].map((path) => pathOnWorker(folder, path));
      const { package: name } = await readApkManifest(resolve(folder, base));
      const earlier = packages.get(name) ?? apks;
      if (earlier[0] !== apks[0])
        throw new UsageError(
          `${earlier[0]} and ${apks[0]} would replace each other as ${name}`,
          'test them in separate runs',
        );
      packages.set(name, [...new Set([...earlier, ...apks])]);
    }
  }
  return packages;
}

async function* readTestPackages(settings: AndroidSettings, folder: string): AsyncGenerator<TestPackage, void> {
  for (const [index, { testApplication }] of settings.outputs.entries()) {
    const apk = resolve(folder, testApplication);
    const { package: name, instrumentation } = await readApkManifest(apk);
    if (instrumentation === null)
      throw new UsageError(`${testApplication} has no instrumentation`, 'name the APK that assembleAndroidTest builds');
    const classes = await readDexClasses(apk);
    yield new TestPackage({ ...instrumentation, package: name, name: `android-${index + 1}` }, classes, settings);
  }
}

/**
 * Returns the path relative to the run's folder. It begins with `./`, so that adb does not mistake it for an option.
 */
function pathOnWorker(folder: string, path: string): string {
  return `./${relative(folder, resolve(folder, path))}`;
}
