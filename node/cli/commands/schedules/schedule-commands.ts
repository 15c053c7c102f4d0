import { type Command, Option } from 'commander';
import type { Overlap } from '../../../../src/schedules/schedule.ts';
import { type Declare, setAction } from '../../flags/declare.ts';
import { atLeastOne, connectionOptions, specOptions } from '../../flags/options.ts';

const OVERLAP_CHOICES: readonly Overlap[] = ['skip', 'bufferOne', 'cancelOther', 'allowAll'];

export function declareSchedules(declare: Declare): void {
  const schedule = declare.program
    .command('schedule')
    .description('submit jobs repeatedly, at the times of a cron expression');
  declareCreate(declare, schedule);
  const list = connectionOptions(schedule.command('list').description('list the schedules')).option(
    '--limit <N>',
    'how many at most (100)',
    atLeastOne,
  );
  setAction(declare, list, async () => (await import('./schedules.ts')).scheduleList);
  const one = (name: string, description: string) =>
    connectionOptions(schedule.command(name).description(description)).argument('<NAME>');
  const show = one('show', 'show a schedule with its next times and last firings');
  setAction(declare, show, async () => (await import('./schedules.ts')).scheduleShow);
  const set = timeOptions(one('set', 'change a schedule; settings that are not given stay')).option(
    '--file <FILE>',
    'a file with the job spec in JSON; - for standard input',
  );
  setAction(declare, set, async () => (await import('./schedules.ts')).scheduleSet);
  const pause = one('pause', 'stop firing a schedule until it is resumed; its jobs continue');
  setAction(declare, pause, async () => (await import('./schedules.ts')).schedulePause);
  const resume = one('resume', 'resume a paused schedule from now on');
  setAction(declare, resume, async () => (await import('./schedules.ts')).scheduleResume);
  const trigger = one('trigger', 'fire a schedule now and print the id of the job');
  setAction(declare, trigger, async () => (await import('./schedules.ts')).scheduleTrigger);
  const remove = one('delete', 'delete a schedule; its jobs stay');
  setAction(declare, remove, async () => (await import('./schedules.ts')).scheduleDelete);
}

function declareCreate(declare: Declare, schedule: Command): void {
  const create = specOptions(
    timeOptions(connectionOptions(schedule.command('create').description('create a schedule'))),
    'job-name',
  )
    .argument('<NAME>', 'the name of the schedule')
    .argument('[COMMAND...]', 'the command to run, after --')
    .option('--file <FILE>', 'a file with a job spec in JSON; - for standard input; flags override its values')
    .option('--paused', 'create it paused; it fires after `quorate schedule resume`');
  create.addHelpText(
    'after',
    `
  quorate schedule create nightly --cron "0 2 * * *" --time-zone Europe/Stockholm -- make test
  quorate schedule create poll --cron "*/10 * * * * *" --overlap skip -- ./poll.sh`,
  );
  setAction(declare, create, async () => (await import('./schedules.ts')).scheduleCreate);
}

function timeOptions(command: Command): Command {
  return command
    .option(
      '--cron <LINE>',
      'when it fires: a cron expression of five fields, or six with seconds; or a name such as @daily',
    )
    .option('--time-zone <NAME>', 'the time zone of the cron expression, such as Europe/Stockholm (UTC)')
    .addOption(
      new Option(
        '--overlap <HOW>',
        'what a firing does while an earlier job of the schedule is not final (skip)',
      ).choices(OVERLAP_CHOICES),
    )
    .option('--catch-up <DURATION>', 'how late a missed firing may still run (1h)');
}
