import type { Action } from '../../../node/cli/flags/define-command.ts';
import type { RunReport, TestRunEvent } from '../run/results/run-report.ts';
import type { BaseTestSettings } from '../run/settings/settings.ts';
import { openTestRun, RunCancelled, runTests } from '../run/test-run.ts';
import { StepFailed, WorkerLost } from '../run/workers/workspace.ts';
import { connect, EXIT, interruptExitCode, printReport, untilInterrupted } from '../../../node/cli/index.ts';
import { chooseCluster, lacksAccess } from './choose-cluster.ts';
import { readSettings } from './read-settings.ts';
import { repeatCommand } from './repeat-command.ts';
import { TerminalReport } from './terminal-report.ts';
import type { TEST } from './test-commands.ts';

const WITHOUT_ACCESS =
  'the tests run on one machine, because this job cannot use the cluster; submit it with "access": "project" (--access project), or add --local';
const INTERRUPTED = interruptExitCode('SIGINT');

/** Runs `quorate test`, and returns its exit code. */
export const test: Action<typeof TEST> = async (context, { command }, options) => {
  const client = await chooseCluster(context, options);
  const site = client === null ? 'local' : 'cluster';
  const settings = await readSettings(context, command, options, site);
  const { env } = context;
  const recordsWith = client ?? (env['QUORATE_ACCESS'] === 'project' ? connect(context, options) : null);
  using terminal = new TerminalReport(context, {
    ...options,
    site,
    repeat: (report): string | null => repeatCommand(report, options, (text) => run.secrets.mask(text)),
    // Inside a job, a command is shown instead of a link, because the node's address is valid only in that job.
    linkTo: (id) =>
      client === null || env['QUORATE_JOB_ID'] ? `quorate tests show ${id}` : `${client.url}/ui/tests/${id}`,
  });
  if (!options.local && lacksAccess(context, options)) terminal.show({ kind: 'notice', text: WITHOUT_ACCESS });
  const onEvent = (event: TestRunEvent): void => terminal.show(event);
  await using run = await openTestRun({ client, recordsWith, env, onEvent }, settings);
  const fail = (what: string, code: string, exitCode: number, next: string | null = null): Promise<number> =>
    printReport(context.stderr, { what: terminal.withNotices(what), code, exitCode, next }, context.format);
  const work = async (signal: AbortSignal): Promise<number> => {
    signal.addEventListener('abort', () => terminal.showStopping());
    try {
      const report = await runTests(run, signal);
      await terminal.flush();
      if (report.cases.length > 0 || report.allowsEmpty || report.result === 'interrupted')
        return exitCodeOf(report, settings);
      return await fail('there are no tests to run', 'noTests', EXIT.none, 'if that is expected, add --allow-empty');
    } catch (error) {
      terminal.stopProgress();
      if (error instanceof RunCancelled) return fail('the test run was cancelled', 'cancelled', INTERRUPTED);
      if (error instanceof WorkerLost) {
        terminal.showEarlyFailure();
        return fail(error.message, 'noWorkers', EXIT.unreachable);
      }
      if (!(error instanceof StepFailed)) throw error;
      terminal.showEarlyFailure(error.output);
      return fail(
        context.format === 'json' ? `${error.message}\n${error.output}` : error.message,
        'stepFailed',
        EXIT.failed,
      );
    }
  };
  return await untilInterrupted(context, work, async (exitCode) => exitCode);
};

function exitCodeOf({ result, cases }: RunReport, { ignoreFailures }: BaseTestSettings): number {
  if (result === 'interrupted') return INTERRUPTED;
  if (result === 'failed' && !ignoreFailures) return EXIT.failed;
  return result === 'incomplete' || cases.some(({ verdict }) => verdict === 'notRun') ? EXIT.unreachable : EXIT.done;
}
