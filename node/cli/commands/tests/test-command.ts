import { type Command, Option } from 'commander';
import { clientCommand, type Declare, setAction } from '../../flags/declare.ts';
import { atLeastOne, decimal, quietOption, repeated, wholeNumber } from '../../flags/options.ts';

export function declareTest(declare: Declare): void {
  const test = clientCommand(declare, 'test <COMMAND...>', 'run a test suite on all machines').passThroughOptions();
  quietOption(test).usage('[OPTIONS] -- COMMAND...').addHelpText('after', HELP);
  for (const add of [suiteOptions, strategyOptions, workerOptions, resultOptions]) add(test);
  setAction(declare, test, async () => (await import('./run-tests.ts')).test);
}

function suiteOptions(command: Command): void {
  command
    .optionsGroup('Which tests:')
    .option('-C, --directory <DIR>', 'the folder of the project (this one)')
    .option('--framework <NAME>', 'if it is not detected, as behind a script of your own')
    .option(
      '--list <COMMAND>',
      'for any other framework: prints one test per line; COMMAND has {test}, {tests} or {file}',
    )
    .addOption(new Option('--split <UNIT>', 'whether files and classes stay whole').choices(['file', 'test']))
    .option('--filter <REGEX>', 'only tests whose name contains a match; may be repeated', repeated)
    .option('--exclude <REGEX>', 'not these tests; may be repeated', repeated)
    .option('--allow-empty', 'succeed if there are no tests');
}

function strategyOptions(command: Command): void {
  command
    .optionsGroup('Scheduling:')
    .option('--file <FILE>', 'a Marathonfile with strategies; flags override it')
    .option('--retries <N>', 'further runs of a test that fails (2)', wholeNumber)
    .option('--total-retries <N>', 'of all tests together (as many as there are tests, at least 100)', wholeNumber)
    .option('--preventive <N>', 'queue a test that is known to be flaky up to N times from the start', atLeastOne)
    .addOption(
      new Option('--count <N>', 'run each test N times; all runs must pass')
        .argParser(atLeastOne)
        .conflicts('preventive'),
    )
    .option('--failed-first', 'begin with the tests that failed in their last run')
    .option('--batch-size <N>', 'tests in each batch (by their durations)', atLeastOne)
    .option('--output-timeout <DURATION>', 'a batch hangs if it prints nothing for so long (10m)')
    .option('--batch-timeout <DURATION>', 'a batch hangs if it runs for so long')
    .option('--pool-by <LABEL>', 'run all tests for each value of this label; may be repeated', repeated);
}

function workerOptions(command: Command): void {
  command
    .optionsGroup('Workers:')
    .option('--local', 'use this machine although there is a cluster')
    .option('--workers <N>', 'for each pool (as many as fit)', atLeastOne)
    .option('--prepare <COMMAND>', 'installs the dependencies; cached until a lock file changes')
    .option('--lock-file <PATH>', 'a further file that --prepare depends on; may be repeated', repeated)
    .option('--prepare-again', 'do not use the cached result of --prepare')
    .option('--setup <COMMAND>', 'each worker runs it first, as to install an app on its device')
    .option('--include <PATH>', 'upload it although git ignores it; may be repeated', repeated)
    .option('--env <K=V>', 'a variable, or K alone to pass on your own; may be repeated', repeated)
    .option('--secret <NAME>', 'a secret of the project as a variable; may be repeated', repeated)
    .option('--image <NAME>', 'run in containers of this image')
    .addOption(new Option('--isolation <WAY>', 'without an image').choices(['process', 'sandbox']))
    .option('--cpu <N>', 'processors for each worker (1)', decimal)
    .option('--memory <SIZE>', 'memory for each worker, as 2GiB')
    .option('--device <KIND>', 'each worker gets a device of this kind, as android')
    .option('--constraint <TEXT>', 'where they may run, as "os == linux"; may be repeated', repeated)
    .option('--project <NAME>', 'the project of the cluster for jobs and history')
    .option('--queue <NAME>', 'the queue that the workers wait in')
    .option('--priority <N>', 'from 0 to 100; higher goes first', wholeNumber)
    .option('--queue-timeout <DURATION>', 'how long a worker may wait for its start (30m)');
}

function resultOptions(command: Command): void {
  command
    .optionsGroup('Results:')
    .option('--results <DIR>', 'the folder for the report page, JUnit XML, JSON and coverage (.quorate-test)')
    .option('--junit <FILE>', 'also write the JUnit XML there')
    .option('--allure', 'also write results for Allure')
    .option('--quarantine <FILE>', 'tests that run without failing the build, one per line')
    .option('--suite <NAME>', 'under which the history is kept (from the repository and the folder)')
    .option('--branch <NAME>', 'for the history (from CI or git)')
    .option('--no-history', 'neither use nor extend the history');
}

const HELP = `
  quorate test -- pytest
  quorate test --prepare 'npm ci' --junit junit.xml -- npx vitest run
  quorate test --list 'ls t/*.sh' -- sh {test}

Exit codes: 0 passed, 1 tests failed, 3 tests could not run because of the machines, 5 there are no tests.`;
