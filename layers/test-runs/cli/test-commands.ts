import { defineCommand } from '../../../node/cli/flags/define-command.ts';
import { defineFlags, flagGroup } from '../../../node/cli/flags/define-flags.ts';
import { atLeastOne, decimal, QUIET_FLAG, wholeNumber } from '../../../node/cli/flags/options.ts';

const DIRECTORY_FLAG = defineFlags({ '-C, --directory <DIR>': 'project folder (default: the current folder)' });

const SUITE_FLAGS = defineFlags({
  '--suite <NAME>': 'name under which the history is stored (default: from the repository and the folder)',
  '--branch <NAME>': 'branch whose history is used (default: from CI or git)',
});

const SELECTION_FLAGS = flagGroup('Test selection:', {
  ...DIRECTORY_FLAG,
  '--framework <NAME>': 'test framework, if it is not detected, for example because a script wraps it',
  '--list <COMMAND>':
    'for other frameworks: a command that prints one test per line; the test command receives them as {test}, {tests} or {file}',
  '--split <UNIT>': { help: 'keep files and classes whole, or split them into tests', choices: ['file', 'test'] },
  '--filter <REGEX>': { help: 'run only the tests whose name contains a match', repeatable: true },
  '--exclude <REGEX>': { help: 'leave out the tests whose name contains a match', repeatable: true },
  '--allow-empty': 'succeed if there are no tests',
});

const SCHEDULING_FLAGS = flagGroup('Scheduling:', {
  '--file <FILE>': 'read APKs and strategies from this Marathonfile; flags override it',
  '--retries <N>': { help: 'maximum retries of a failed test (default: 2)', parse: wholeNumber },
  '--total-retries <N>': {
    help: 'maximum retries of all tests (default: their number, at least 100; no limit if a job seems broken)',
    parse: wholeNumber,
  },
  '--preventive <N>': { help: 'run up to N copies of known flaky tests; one pass is enough', parse: atLeastOne },
  '--count <N>': { help: 'run each test N times; all runs must pass', parse: atLeastOne, conflicts: ['preventive'] },
  '--reuse': {
    help: "use Go's cached results, jest's cached transforms, and what has passed in an earlier try of this CI job",
    conflicts: ['count', 'preventive'],
  },
  '--failed-first': 'start with the tests that failed in their last run',
  '--batch-size <N>': { help: 'tests per batch (default: based on their durations)', parse: atLeastOne },
  '--output-timeout <DURATION>': 'stop a batch that prints nothing for this long (default: 10m)',
  '--batch-timeout <DURATION>': 'stop a batch that runs for this long',
  '--pool-by <LABEL>': { help: 'run all tests once for each value of this label', repeatable: true },
});

const WORKER_FLAGS = flagGroup('Workers:', {
  '--local': 'run on this machine even if a cluster is available',
  '--workers <N>': { help: 'workers per pool (default: as many as fit)', parse: atLeastOne },
  '--prepare <COMMAND>': 'command that installs or builds, once for all workers; plain installs are cached',
  '--lock-file <PATH>': { help: 'additional file that --prepare depends on', repeatable: true },
  '--prepare-again': 'ignore the cached result of --prepare',
  '--setup <COMMAND>': 'command that each worker runs first, for example to fill a database',
  '--root <PATH>': 'folder that is sent to the workers (default: the repository or workspace)',
  '--include <PATH>': { help: 'upload this ignored path even if it is large or a likely secret', repeatable: true },
  '--env <K=V>': { help: 'set an environment variable; K alone passes on its current value', repeatable: true },
  '--secret <NAME>': { help: 'pass a secret of the project as an environment variable', repeatable: true },
  '--image <NAME>': 'run in containers of this image',
  '--service <IMAGE>': {
    help: 'run this image beside each worker, with the variables of --env; needs --image',
    repeatable: true,
  },
  '--isolation <MODE>': { help: 'isolation of workers without an image', choices: ['process', 'sandbox'] },
  '--cpu <N>': { help: 'CPUs per worker (default: 1)', parse: decimal },
  '--memory <SIZE>': 'memory per worker, such as 2GiB',
  '--device <KIND>': 'give each worker a device of this kind, such as android',
  '--constraint <TEXT>': { help: 'condition on the labels of runners, such as "os == linux"', repeatable: true },
  '--project <NAME>': 'project of the cluster for the jobs and the history',
  '--queue <NAME>': 'queue for the workers',
  '--priority <N>': { help: 'priority from 0 to 100; higher runs first', parse: wholeNumber },
  '--queue-timeout <DURATION>': 'how long a worker may wait in the queue (default: 30m)',
});

const RESULT_FLAGS = flagGroup('Results:', {
  '--results <DIR>': 'folder for the HTML report, JUnit XML, JSON and coverage (default: .quorate-test)',
  '--junit <FILE>': 'also write the JUnit XML to this file',
  '--allure': 'also write results for Allure',
  '--quarantine <FILE>': 'file that lists tests whose failures do not fail the run, one per line',
  '--max-skipped <N>': {
    help: 'fail if more than N tests are skipped or have disappeared since the last run',
    parse: wholeNumber,
  },
  ...SUITE_FLAGS,
  '--no-history': 'do not read or update the history',
});

/**
 * Returns whether the command asks for the help of `quorate test`. A framework that prints its help runs no tests, so
 * `quorate test flaky --help` is a question about Quorate. There are two exceptions: a command for `--list` can be a
 * test of a program's help, and `-h` before a value often names a host.
 */
function asksForHelp(words: readonly string[]): boolean {
  if (words.some((word) => /\{(tests?|file)\}/.test(word))) return false;
  return words.includes('--help') || words.at(-1) === '-h';
}

export const TEST = defineCommand({
  name: 'test',
  description: 'run a test suite on all machines',
  usage: '[OPTIONS] [-- COMMAND...]',
  operands: { '[COMMAND...]': 'the command that runs the tests, unless --file names APKs' },
  passThrough: true,
  asksForHelp,
  flags: { ...QUIET_FLAG, ...SELECTION_FLAGS, ...SCHEDULING_FLAGS, ...WORKER_FLAGS, ...RESULT_FLAGS },
  epilog: `
  quorate test -- pytest
  quorate test --prepare 'npm ci' --junit junit.xml -- npx vitest run
  quorate test --list 'ls t/*.sh' -- sh {test}
  quorate test --file Marathonfile

Exit codes: 0 passed, 1 tests failed or too many were skipped, 2 wrong usage, 3 tests could not run because workers failed,
4 the cluster refused the run, 5 there are no tests, 130 the run was interrupted or cancelled.`,
});

const HISTORY_FLAGS = defineFlags({
  ...DIRECTORY_FLAG,
  ...SUITE_FLAGS,
  '--project <NAME>': 'project of the cluster that stores the history (default: that of your token)',
  '--local': 'use the history on this machine even if a cluster is available',
});

const QUERY_FLAGS = defineFlags({
  ...HISTORY_FLAGS,
  '--limit <N>': { help: 'maximum number of rows (default: 20, or all with --json)', parse: atLeastOne },
});

const RUN_OPERAND = { '<ID>': 'id of the test run' } as const;

export const TESTS = defineCommand({
  name: 'tests',
  description: 'show test runs, and flaky and slow tests',
  subcommands: {
    list: {
      description: 'list the test runs that the cluster has recorded, newest first',
      flags: defineFlags({
        '--project <NAME>': 'filter by project',
        '--suite <NAME>': 'filter by suite',
        '--branch <NAME>': 'filter by branch',
        '--job <ID>': 'filter by job',
        '--pipeline <ID>': 'filter by pipeline',
        '--limit <N>': { help: 'maximum number of rows (default: 100)', parse: atLeastOne },
      }),
    },
    show: {
      description: 'show a test run and its cases, except those that were skipped or passed at once',
      operands: RUN_OPERAND,
      flags: defineFlags({
        '--all': 'show the cases of all verdicts',
        '--search <TEXT>': 'show the cases of all verdicts whose name contains this text',
        '--limit <N>': { help: 'maximum number of cases (default: 100)', parse: atLeastOne },
        '--download <DIR>': 'write the reports and attachments of the run to this folder',
      }),
    },
    cancel: { description: 'stop a test run and its workers', operands: RUN_OPERAND },
    flaky: { description: 'list flaky tests, highest failure rate first', flags: QUERY_FLAGS },
    slowest: { description: 'list tests by their median duration', flags: QUERY_FLAGS },
    history: {
      description: 'list the results of a test, newest first',
      operands: { '<NAME>': 'name of the test, or a part of it' },
      flags: QUERY_FLAGS,
    },
    import: {
      description: 'add JUnit XML results to the history; each file is imported only once',
      operands: { '<FILE...>': 'JUnit XML files, or folders that contain them' },
      flags: HISTORY_FLAGS,
    },
  },
});
