import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import type { Detect, FinalPart, Framework, FrameworkRequest, Observer, TestStep } from '../common/framework.ts';
import { findFramework, type FlagArities, lastFlagValue, shellWords, withoutFlags } from '../common/invocation.ts';
import { JAVASCRIPT_FRAMEWORK, SET_PATH } from '../javascript/node-plugin.ts';
import { NotDivided } from '../common/not-divided.ts';
import { withReasonFirst } from '../common/step-files.ts';
import { joinSteps } from './sub-steps.ts';
import { textOfFiles } from './whole-command.ts';

const PLUGIN = readFileSync(new URL('../plugins/coverage-tool.cjs', import.meta.url), 'utf8');
const STARTUP_MS = 500;
/** The file in which the plugin saves the data of a batch. */
const DATA = 'final-tool.json';

/** The flags of c8 and nyc that need no value. All other flags have one. */
const SWITCH =
  /^-([as]|-(no-.*|100|all|cache|check-coverage|clean|instrument|merge-async|per-file|silent|skip-full|source-map))$/;
const SETTINGS = 'package.json .c8rc .c8rc.json .nycrc .nycrc.json .nycrc.yml .nycrc.yaml nyc.config.js nyc.config.cjs';
/**
 * The settings that make the tool count files outside of the project's own code. With them the command runs whole,
 * because batches do not save the coverage of dependencies, and our plugins must not be counted.
 */
const COUNTS_OTHER_FILES = /allow-?external|exclude-?node-?modules|!\S*node_modules/i;

const CHECKS: FlagArities = { '--100': 0, '--checkCoverage': 0 };
const NO_CHECKS = '--100=false --check-coverage=false';
const REPORTS: FlagArities = { ...CHECKS, '--reporter': 1, '-r': 1, '--reportDir': 1, '--reportsDir': 1, '-o': 1 };
const REPLACED: FlagArities = {
  ...REPORTS,
  '--cache': 0,
  '--tempDir': 1,
  '--tempDirectory': 1,
  '-t': 1,
};
const AS_LCOV = `${NO_CHECKS} --reporter=lcovonly --report-dir="$QUORATE_TEST_IN/tool-report"`;
const IN_BATCH = `${AS_LCOV} --cache=false --temp-directory="$QUORATE_TEST_IN/tool-data"`;
const FUNCTIONS = shellCode(readFileSync(new URL('./coverage-tool.sh', import.meta.url), 'utf8'));

/**
 * Detects a framework behind c8 or nyc, and returns null if the command uses neither. The tool measures each batch
 * without thresholds. At the end it runs with the user's flags on the data of all batches.
 * @throws NotDivided if the command cannot be divided
 */
export async function detectCoverageTool(request: FrameworkRequest, detect: Detect): Promise<Framework | null> {
  const found = findFramework(request, /^(c8|nyc)(\.js)?$/);
  if (found === null) return null;
  const name = basename(found.program.at(-1) ?? '', '.js');
  const commandStart = startOfCommand(found.args);
  const flags = found.args.slice(0, commandStart).filter((word) => word !== '--');
  // These subcommands of c8 and nyc run no tests, so there is nothing to divide.
  if (/^(report|check-coverage|merge|instrument)$/.test(found.args[commandStart] ?? '')) return null;
  const framework = await detect({ ...request, command: found.args.slice(commandStart) });
  if (framework === null || !JAVASCRIPT_FRAMEWORK.test(framework.name) || found.program.includes('npm'))
    throw new NotDivided(`${name} is not directly before a framework that can be divided`);
  const files = [...SETTINGS.split(' '), lastFlagValue(flags, /^(-c|--config|--nycrc-path)$/) ?? ''];
  if (COUNTS_OTHER_FILES.test(`${flags.join(' ')}\n${textOfFiles(request.folder, files)}`))
    throw new NotDivided(`${name} may count dependencies or files outside of the project`);
  const tool = (words: readonly string[]): string => `${SET_PATH}\n${shellWords([...found.program, ...words])}`;
  const measured = (step: TestStep, after = ''): TestStep => ({
    script: `${FUNCTIONS}\n${tool(withoutFlags(flags, REPLACED))} ${IN_BATCH} sh "$QUORATE_TEST_IN/measured"\n${after}`,
    // The plugin's name has no extension here, because the measured step moves all files that end with .cjs.
    files: { ...step.files, measured: step.script, 'coverage-tool': PLUGIN },
  });
  const restore = `node "$QUORATE_TEST_IN/coverage-tool.cjs" ${name}`;
  // The branches of c8 differ from batch to batch, so only its own merge gives the right LCOV.
  const mergeLcov = `${tool(withoutFlags(flags, REPLACED))} ${IN_BATCH} ${restore}\nquorate_return_lcov`;
  const asUser = {
    conclude: `${tool(flags)} ${restore}`,
    report: request.isFollowed ? `${tool(withoutFlags(flags, CHECKS))} ${NO_CHECKS} ${restore}` : '',
  };
  const merged = (task: 'conclude' | 'report', parts: readonly FinalPart[]): TestStep => {
    const saved = parts.flatMap((part) => part[DATA] ?? []);
    const files = { ...Object.fromEntries(saved.map((text, at) => [`part-${at}`, text])), 'coverage-tool.cjs': PLUGIN };
    const script = `${FUNCTIONS}\n${mergeLcov}\n${asUser[task]}`;
    const own = withReasonFirst({ script, files, writesReports: true }, 'grep ^ERROR "$_log"');
    const ofFramework = framework[task]?.(parts.map(({ [DATA]: _, ...rest }) => rest));
    return ofFramework ? joinSteps([own, ofFramework]) : own;
  };
  // After an observed run, the tool reports its data once more. It may empty the folder of that report. By default, c8
  // has its data in the user's folder for reports, so the plugin has noted where they are.
  const report =
    name === 'c8'
      ? `${tool(['report', ...withoutFlags(flags, REPLACED)])} --temp-directory="$(cat "$QUORATE_TEST_IN/v8-data" 2>/dev/null)"`
      : tool(['report', ...withoutFlags(flags, REPORTS)]);
  const returnLcov = `${FUNCTIONS}\n${report} ${AS_LCOV} >/dev/null 2>&1\nquorate_return_lcov`;
  const { observer } = framework;
  return {
    ...framework,
    ...(observer && {
      observer: followedBy(observer, returnLcov),
    }),
    startupMs: framework.startupMs + STARTUP_MS,
    list: measured(framework.list),
    select: undefined,
    run: (tests) => measured(framework.run(tests), 'quorate_save_coverage $?'),
    conclude: (parts) => merged('conclude', parts),
    report: (parts) => merged('report', parts),
  };
}

/** Returns an observer that runs a script after the command, and keeps the command's exit code. */
function followedBy(observer: Observer, script: string): Observer {
  return {
    step(command, test) {
      const step = observer.step(command, test);
      return { ...step, script: `${step.script}\n_code=$?\n${script}\nexit $_code` };
    },
  };
}

/** Returns the index of the first argument after the flags of c8 or nyc. */
function startOfCommand(args: readonly string[]): number {
  let at = 0;
  for (let word = args[at]; word?.startsWith('-'); word = args[at]) {
    if (word === '--') return at + 1;
    const hasValue = SWITCH.test(word) ? /^(true|false)$/.test(args[at + 1] ?? '') : !word.includes('=');
    at += hasValue ? 2 : 1;
  }
  return at;
}
