import { type Declare, setAction } from '../../flags/declare.ts';
import { atLeastOne, connectionOptions, quietOption, repeated } from '../../flags/options.ts';

export function declareGroups(declare: Declare): void {
  const group = declare.program.command('group').description('create, show and cancel groups of jobs');
  const create = connectionOptions(group.command('create').description('create a group and print its id'))
    .option('--name <NAME>', 'a display name')
    .option('--project <NAME>', 'the project of the group')
    .option('--label <K=V>', 'a label; may be repeated', repeated)
    .option('--max-running <N>', 'how many of its jobs may be queued or running at a time (all)', atLeastOne)
    .option('--fail-fast', 'cancel the other jobs when one does not succeed');
  setAction(declare, create, async () => (await import('./group.ts')).groupCreate);
  const list = connectionOptions(group.command('list').description('list groups, newest first')).option(
    '--limit <N>',
    'how many at most (50)',
    atLeastOne,
  );
  setAction(declare, list, async () => (await import('./group.ts')).groupList);
  const status = connectionOptions(
    group.command('status').description('show a group with its number of jobs in each state'),
  ).argument('<ID>');
  setAction(declare, status, async () => (await import('./group.ts')).groupStatus);
  const close = connectionOptions(
    group.command('close').description('close a group, so that it accepts no more jobs'),
  ).argument('<ID>');
  setAction(declare, close, async () => (await import('./group.ts')).groupClose);
  const cancel = connectionOptions(group.command('cancel').description('close a group and cancel its jobs')).argument(
    '<ID>',
  );
  setAction(declare, cancel, async () => (await import('./group.ts')).groupCancel);
  const wait = quietOption(
    connectionOptions(
      group
        .command('wait')
        .description('wait until a group is closed and its jobs have ended; the exit code is 1 if one did not succeed'),
    ),
  )
    .argument('<ID>')
    .option('--close', 'close the group first')
    .option('--timeout <DURATION>', 'give up after this long, with exit code 1');
  setAction(declare, wait, async () => (await import('./group-wait.ts')).groupWait);
}
