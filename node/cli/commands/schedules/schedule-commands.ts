import type { Overlap } from '../../../../src/schedules/schedule.ts';
import { defineCommand } from '../../flags/define-command.ts';
import { defineFlags } from '../../flags/define-flags.ts';
import { atLeastOne, FILE_FLAGS, UNNAMED_SPEC_FLAGS } from '../../flags/options.ts';

const OVERLAP_POLICIES: readonly Overlap[] = ['skip', 'bufferOne', 'cancelOther', 'allowAll'];

const operands = { '<NAME>': 'name of the schedule' };

const flags = { '--project <NAME>': 'project of the schedule, if several projects use its name' };

const TIME_FLAGS = defineFlags({
  '--cron <EXPRESSION>': 'cron expression with five fields, or six with seconds; or a name such as @daily',
  '--time-zone <NAME>': 'time zone of the cron expression, e.g. Europe/Stockholm (default: UTC)',
  '--overlap <POLICY>': {
    help: 'what to do if the previous job has not ended (default: skip)',
    choices: OVERLAP_POLICIES,
  },
  '--catch-up <DURATION>': 'how late a missed firing may still run (default: 1h)',
});

export const SCHEDULE = defineCommand({
  name: 'schedule',
  description: 'submit jobs on a cron schedule',
  subcommands: {
    create: {
      description: 'create a schedule',
      operands: { ...operands, '[COMMAND...]': 'command to run, after --' },
      flags: {
        ...TIME_FLAGS,
        '--job-name <NAME>': 'display name of the jobs',
        ...UNNAMED_SPEC_FLAGS,
        ...FILE_FLAGS,
        '--file <FILE>': 'job spec in JSON, which flags override; read from standard input if FILE is -',
        '--paused': 'do not fire until `quorate schedule resume`',
      },
      epilog: `
  quorate schedule create nightly --cron "0 2 * * *" --time-zone Europe/Stockholm -- make test
  quorate schedule create poll --cron "*/10 * * * * *" --overlap skip -- ./poll.sh`,
    },
    list: {
      description: 'list the schedules',
      flags: {
        '--project <NAME>': 'filter by project',
        '--limit <N>': { help: 'maximum number of schedules to list', parse: atLeastOne, default: 100 },
      },
    },
    show: { description: 'show a schedule with its upcoming and recent firings', operands, flags },
    set: {
      description: 'change the given settings of a schedule; other settings are kept',
      operands,
      flags: { ...flags, ...TIME_FLAGS, '--file <FILE>': 'job spec in JSON; read from standard input if FILE is -' },
    },
    pause: { description: 'stop firing a schedule until it is resumed; its jobs continue', operands, flags },
    resume: { description: 'resume a paused schedule from now on', operands, flags },
    trigger: { description: 'fire a schedule now and print the job ID', operands, flags },
    delete: { description: 'delete a schedule; its jobs are kept', operands, flags },
  },
});
