// This module writes the stages of a job that run the user's commands. They need nothing but a shell.
import { IGNORED_FAILURE_FILE } from '../../../../../src/jobs/reuse.ts';
import { type CiJob, SCRIPT_TIMED_OUT } from '../ci-job.ts';
import { quoteWithRegistry } from '../cluster-registry.ts';
import type { CiJobSettings } from '../settings.ts';
import { AFTER_STEPS, BEGIN_STEP } from './debugging.ts';
import { linkForCommand } from './earlier-paths.ts';
import { printWarning, shownCommands } from './shell.ts';

const TIMED_OUT = 'ERROR: the script ran longer than RUNNER_SCRIPT_TIMEOUT';

export function runSteps({ steps }: CiJob, settings: CiJobSettings): readonly string[] {
  const withLink = (command: string): readonly string[] => [
    ...linkForCommand(command),
    ...shownCommands([command], settings),
  ];
  const commands = steps.map(
    (step) => `if _continues; then ${runStep(step.flatMap(withLink), settings, [BEGIN_STEP])}; _fail "$_code"; fi`,
  );
  const { scriptTimeoutMs: timeoutMs } = settings;
  const timed =
    timeoutMs === null
      ? commands
      : [
          `command -v sleep >/dev/null || { echo 'RUNNER_SCRIPT_TIMEOUT needs the program sleep'; _fail 1; }`,
          startTimer(timeoutMs),
          ...commands,
          `_stop_timer || { echo '${TIMED_OUT}'; _exit=${SCRIPT_TIMED_OUT} CI_JOB_STATUS=timedout; }`,
        ];
  return [...timed, AFTER_STEPS, '_settle_status'];
}

/**
 * Returns the commands that run `after_script`. They skip it at the timeout of the job, for which the cluster also
 * sends TERM, because gitlab-runner runs nothing after a timeout.
 */
export function runAfterScript(
  { afterScript, timeoutMs, listsInputs }: CiJob,
  settings: CiJobSettings,
): readonly string[] {
  if (afterScript.length === 0) return [];
  const lastSecond = Math.floor(timeoutMs / 1000) - 1;
  const onFailure = settings.ignoresAfterScriptErrors
    ? printWarning('after_script failed, which does not change the result')
    : '_fail "$_code"';
  return [
    `if _is_canceled_after ${lastSecond}; then _archiver=none; return; fi`,
    startTimer(settings.afterScriptTimeoutMs),
    runStep(shownCommands(afterScript, settings), settings),
    `_stop_timer || { echo 'after_script ran longer than RUNNER_AFTER_SCRIPT_TIMEOUT'; _code=${SCRIPT_TIMED_OUT}; }`,
    ...(listsInputs ? [`[ "$_code" = 0 ] || true >"$_root"/${IGNORED_FAILURE_FILE}`] : []),
    `[ "$_code" = 0 ] || ${onFailure}`,
  ];
}

/** @param untraced commands that come first */
function runStep(commands: readonly string[], { traces }: CiJobSettings, untraced: readonly string[] = []): string {
  const lines = [...untraced, ...(traces ? ['set -x'] : []), ...commands];
  return `_run "$CI_PROJECT_DIR" ${quoteWithRegistry(lines.join('\n'))}`;
}

function startTimer(ms: number): string {
  return `_start_timer ${Math.ceil(ms / 1000)}`;
}
