import type { Command } from 'commander';
import { type Declare, setAction } from '../../flags/declare.ts';
import { atLeastOne, connectionOptions } from '../../flags/options.ts';

export function declareTests(declare: Declare): void {
  const tests = declare.program.command('tests').description('show the history of a test suite, or import results');
  const command = (usage: string, description: string): Command =>
    connectionOptions(tests.command(usage).description(description))
      .option('-C, --directory <DIR>', 'the folder of the project (this one)')
      .option('--suite <NAME>', 'under which the history is kept (from the repository and the folder)')
      .option('--branch <NAME>', 'whose history it is (from CI or git)')
      .option('--project <NAME>', 'the project of the cluster that keeps it (default)')
      .option('--local', 'use the history of this machine although there is a cluster');
  const query = (usage: string, description: string): Command =>
    command(usage, description).option('--limit <N>', 'how many are shown (20; all with --json)', atLeastOne);

  const flaky = query('flaky', 'list the tests that sometimes fail, the worst first');
  setAction(declare, flaky, async () => (await import('./history.ts')).showFlaky);
  const slowest = query('slowest', 'list the tests by their median duration');
  setAction(declare, slowest, async () => (await import('./history.ts')).showSlowest);
  const history = query('history <NAME>', 'list the results of a test, the newest first; a part of its name is enough');
  setAction(declare, history, async () => (await import('./history.ts')).showHistory);
  const add = command('import <FILE...>', 'add JUnit XML files, or folders with them; each file counts once');
  setAction(declare, add, async () => (await import('./history.ts')).importFiles);
}
