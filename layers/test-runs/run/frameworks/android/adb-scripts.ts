import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';
import { CLEAN_UP_COMMAND, CLEAN_UP_SCRIPT, CLEANED_UP } from '../../../../../node/platform/android-clean-up.ts';
import { APP_REFUSED, DEVICE_LOST, type FolderPull, type Recording, type TestStep } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import type { AndroidSettings, InstrumentationArgs } from '../../settings/android-settings.ts';
import { allowWriting, pullFolders, removePulled, saveBeforeClearing, withCoverage } from './file-sync.ts';
import { ADDED_FIELDS } from './instrumentation-output.ts';
import type { InstrumentationSelection } from './selection.ts';
import { DISCARD_VIDEO, SAVE_VIDEO, startVideo } from './video.ts';

// The shell scripts with which a test worker drives its Android device through adb.

/** A folder on the device whose files apps may read. */
const DEVICE_FOLDER = '/data/local/tmp';
const TEST_FILE = `${DEVICE_FOLDER}/quorate-tests`;

/** The names of the files in which the state of a device is captured after a failure. */
export const CAPTURED_FILE_NAMES = { logcat: 'logcat.txt', screenshot: 'screenshot.png' } as const;

/** The suffix of the file which shows that Android was down after an instrumentation. */
export const ANDROID_DOWN = '.down';

/** The shell code that every step begins with. */
const FUNCTIONS = [
  `device_lost=${DEVICE_LOST} app_refused=${APP_REFUSED} down_suffix=${ANDROID_DOWN}`,
  `logcat_file=${CAPTURED_FILE_NAMES.logcat} screenshot_file=${CAPTURED_FILE_NAMES.screenshot}`,
  `time_field=${ADDED_FIELDS.time} capture_field=${ADDED_FIELDS.capture}`,
  shellCode(readFileSync(new URL('./adb.sh', import.meta.url), 'utf8')),
].join('\n');

/** The instrumentation of a test APK: its package, the class of its runner, and the package that it tests. */
export interface Instrumentation {
  readonly package: string;
  readonly runner: string;
  readonly target: string;
  /** The base name of its files. The output is in `NAME.log`, and `NAME.ended` exists once that output is complete. */
  readonly name: string;
}

/** The step that checks after a timeout whether Android still runs, and captures the logcat and a screenshot. */
export const INSPECT_STEP: TestStep = stepOf([
  'expect_android "$QUORATE_TEST_OUT"/inspection',
  'capture "$QUORATE_TEST_OUT"',
]);

/**
 * Returns the step that installs the APKs and pushes the files. Each package is removed first, because an earlier run
 * may have left another signature, a later version, or its data.
 * @param packages the APKs of each package
 * @param pushed the paths of files and folders, by their paths on the device
 */
export function installStep(
  packages: ReadonlyMap<string, readonly string[]>,
  pushed: ReadonlyMap<string, string>,
  settings: AndroidSettings,
): TestStep {
  const options = shellWords(['-r', '-t', ...(settings.installOptions ?? [])]);
  // Before Android 6, the option does not exist and all permissions are granted.
  const grant = `[ "$(adb shell getprop ro.build.version.sdk | tr -d '\\r')" -lt 23 ] || grant=-g`;
  const step = stepOf([
    `said=$(adb shell ${quote(CLEAN_UP_COMMAND)} 2>&1) grant=`,
    `case $said in *${CLEANED_UP}*) ;; *) fail "the apps of an earlier run cannot be removed: $said" ;; esac`,
    push('"$QUORATE_TEST_IN"/clean-up', CLEAN_UP_SCRIPT),
    settings.autoGrantPermission ? grant : '',
    ...packages.keys().map((name) => quietly(uninstall(name))),
    ...packages.values().map(([base = '', ...splits]) => {
      const command = splits.length > 0 ? 'install-multiple' : 'install';
      return `install_apk ${quote(base)} ${command} $grant ${options} ${shellWords([base, ...splits])}`;
    }),
    // The files are pushed before the listing, because a test class may read its parameters from a pushed file.
    ...resetFiles(pushed, []),
  ]);
  const removals = [
    ...pushed.keys().map(remove),
    ...removePulled(settings, []),
    ...(settings.screenRecording?.kind === 'video' ? [DISCARD_VIDEO] : []),
  ];
  return { ...step, files: { 'clean-up': cleanUpScript(packages, removals) } };
}

/**
 * Returns the script that removes what this run has put on a device. The script deletes itself at its end, but stays
 * for a later attempt if the device is still booting. Before Android 7, adb installs from a copy of each APK, so these
 * copies are removed too.
 */
function cleanUpScript(packages: ReadonlyMap<string, readonly string[]>, removals: readonly string[]): string {
  const isBooting = `*'find service'*|*'Is the system running'*`;
  return [
    ...packages.keys().map((name) => `case $(${uninstall(name)} 2>&1) in ${isBooting}) exit ;; esac`),
    ...[...packages.values(), TEST_FILE].flat().map((path) => remove(`${DEVICE_FOLDER}/${basename(path)}`)),
    ...removals,
    'logcat -c; logcat -b all -c',
    `rm ${CLEAN_UP_SCRIPT}`,
  ].join('\n');
}

function uninstall(name: string): string {
  return `pm uninstall ${quote(name)}`;
}

function remove(path: string): string {
  return `rm -rf ${quote(path)}`;
}

/**
 * Returns the commands that push the files again, because an earlier batch may have changed them. The old copies are
 * removed first, since `adb push` would put a folder inside one that exists.
 */
function resetFiles(pushed: ReadonlyMap<string, string>, otherRemovals: readonly string[]): readonly string[] {
  const removals = [...otherRemovals, ...pushed.keys().map(remove)];
  if (removals.length === 0) return [];
  return [quietly(removals.join('; ')), ...pushed.entries().map(([target, path]) => push(quote(path), target))];
}

function quietly(command: string): string {
  return `adb shell ${quote(command)} >/dev/null 2>&1`;
}

/** Returns the step that lists the tests of each instrumentation without running them. */
export function listStep(all: readonly Instrumentation[], settings: AndroidSettings): TestStep {
  const args: Record<string, string> = { ...settings.instrumentationArgs, ...settings.listingArgs, log: 'true' };
  // The listener is dropped: the APK may lack it, which Marathon tolerates, and we read annotations from the APK.
  if (args['listener']?.endsWith('.TestAnnotationProducer')) delete args['listener'];
  const commands = all.map((instrumentation) => {
    const onDevice = amInstrument(instrumentation, [], args);
    return `instrument ${instrumentation.name} list ${quote(onDevice)}`;
  });
  return stepOf(commands);
}

/**
 * Returns the step that runs the selected tests of each instrumentation in turn.
 * @param pushed the paths of files and folders, by their paths on the device
 */
export function runStep(
  selections: ReadonlyMap<Instrumentation, InstrumentationSelection>,
  pushed: ReadonlyMap<string, string>,
  settings: AndroidSettings,
): TestStep {
  const files: Record<string, string> = {};
  const apps = Array.from(selections.keys(), ({ target }) => target);
  const commands = Array.from(selections, ([instrumentation, selection], turn) => {
    const cleared = [
      ...(settings.applicationPmClear ? [instrumentation.target] : []),
      ...(settings.testApplicationPmClear ? [instrumentation.package] : []),
    ];
    const flags = settings.disableWindowAnimation ? ['--no-window-animation'] : [];
    const args = withCoverage(settings, instrumentation.target, {
      ...settings.instrumentationArgs,
      ...argumentsOf(selection),
    });
    const before = [
      ...saveBeforeClearing(settings, apps, turn),
      ...cleared.map((name) => `pm clear ${quote(name)}`),
      ...allowWriting(settings, instrumentation.target),
    ];
    const onDevice = [...before, amInstrument(instrumentation, flags, args)].join(' && ');
    const run = `instrument ${instrumentation.name} run ${quote(onDevice)}`;
    if (selection.kind !== 'file') return run;
    files[instrumentation.name] = `${selection.names.join('\n')}\n`;
    const file = `"$QUORATE_TEST_IN"/${instrumentation.name}`;
    return `chmod 644 ${file}\n${push(file, TEST_FILE)}\n${run}`;
  });
  const recorder = settings.screenRecording?.kind === 'video' ? [quietly(startVideo(settings.screenRecording))] : [];
  return { ...stepOf([...resetFiles(pushed, removePulled(settings, apps)), ...recorder, ...commands]), files };
}

/**
 * Returns how to fetch the pulled folders after a batch, or null if there are none.
 * @param apps the packages that the batch has tested
 */
export function pullOf(apps: readonly string[], settings: AndroidSettings): FolderPull | null {
  const { commands, archives } = pullFolders(settings, apps);
  return archives.length === 0 ? null : { step: stepOf(commands), archives };
}

/** Returns the steps that end the video of a batch, or undefined if the settings ask for no video. */
export function recordingOf({ screenRecording, keepsAllVideos }: AndroidSettings): Recording | undefined {
  if (screenRecording?.kind !== 'video') return undefined;
  const keeps = keepsAllVideos ? 'all' : 'failed';
  return { keeps, save: { script: SAVE_VIDEO }, discard: { script: quietly(DISCARD_VIDEO) } };
}

function argumentsOf(selection: InstrumentationSelection): InstrumentationArgs {
  switch (selection.kind) {
    case 'argument':
      return { class: selection.names.join() };
    case 'file':
      return { testFile: TEST_FILE };
    case 'everything':
      return {};
  }
}

/**
 * Turns off the screenshots of a step if the settings say so. Some devices cannot capture their screen, and some
 * screens must not appear in reports.
 */
export function withScreenSettings(step: TestStep, { screenRecording }: AndroidSettings): TestStep {
  return screenRecording?.kind === 'off' ? { ...step, script: `no_screenshots=1\n${step.script}` } : step;
}

function amInstrument(instrumentation: Instrumentation, flags: readonly string[], args: InstrumentationArgs): string {
  const extras = Object.entries(args).flatMap((pair) => ['-e', ...pair]);
  const component = `${instrumentation.package}/${instrumentation.runner}`;
  return `am instrument -w -r ${shellWords([...flags, ...extras, component])}`;
}

function push(quotedSource: string, target: string): string {
  return `said=$(adb push ${quotedSource} ${quote(target)} 2>&1) || fail "$said"`;
}

function stepOf(commands: readonly string[]): TestStep {
  return { script: [FUNCTIONS, ...commands].join('\n') };
}
