import { Option } from 'commander';
import { STRATEGIES } from '../../../../src/jobs/queue-settings.ts';
import { type Declare, setAction } from '../../flags/declare.ts';
import { atLeastOne, connectionOptions, decimalOrNone, repeated, wholeNumberOrNone } from '../../flags/options.ts';

export function declareQueues(declare: Declare): void {
  const queues = declare.program
    .command('queues')
    .description('show the queues, or change how their jobs are scheduled');
  const list = connectionOptions(
    queues.command('list', { isDefault: true }).description('list the queues that are set or hold jobs'),
  ).option('--limit <N>', 'how many at most (100)', atLeastOne);
  setAction(declare, list, async () => (await import('./queues.ts')).queueList);
  const one = (name: string, description: string) =>
    connectionOptions(queues.command(name).description(description)).argument('<NAME>');
  setAction(
    declare,
    one('show', 'show one queue with its projects'),
    async () => (await import('./queues.ts')).queueShow,
  );
  const set = one('set', 'set weight, strategy, preemption, limits and more; what is not named stays')
    .option('--weight <N>', 'its part of the cluster beside that of other queues (1)', atLeastOne)
    .addOption(new Option('--strategy <HOW>', 'prefer runners with little taken, or with much').choices(STRATEGIES))
    .addOption(
      new Option('--preemption <WHETHER>', 'stop its jobs, and queue them again, for ones of higher priority').choices([
        'off',
        'requeue',
      ]),
    )
    .option('--max-running <N>', 'how many of its jobs run at once; "none" for no limit', wholeNumberOrNone)
    .option('--max-cpu <N>', 'how many processors they take together; or "none"', decimalOrNone)
    .option('--max-memory <SIZE>', 'how much memory they take together; or "none"')
    .option('--project-max-running <N>', 'the same for each project in it', wholeNumberOrNone)
    .option('--project-max-cpu <N>', 'the same for each project in it', decimalOrNone)
    .option('--project-max-memory <SIZE>', 'the same for each project in it')
    .addOption(
      new Option('--memory <RULE>', 'whether the memory that a job requests is its limit, or only kept free').choices([
        'enforce',
        'reserve',
      ]),
    )
    .option('--isolation <WAY>', 'how its jobs may run; the first is the default; may be repeated; or "any"', repeated);
  setAction(declare, set, async () => (await import('./queues.ts')).queueSet);
  setAction(
    declare,
    one('pause', 'start none of its jobs until it is resumed; what runs goes on'),
    async () => (await import('./queues.ts')).queuePause,
  );
  setAction(declare, one('resume', 'start its jobs again'), async () => (await import('./queues.ts')).queueResume);
  setAction(
    declare,
    one('reset', 'let it be as by default again; its jobs stay'),
    async () => (await import('./queues.ts')).queueReset,
  );
}
