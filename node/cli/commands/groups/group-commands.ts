import { defineCommand } from '../../flags/define-command.ts';
import { atLeastOne, QUIET_FLAG } from '../../flags/options.ts';

const operands = { '<ID>': 'ID, unique ID prefix or name of the group' };

export const GROUP = defineCommand({
  name: 'group',
  description: 'create, show and cancel groups of jobs',
  subcommands: {
    create: {
      description: 'create a group and print its ID',
      flags: {
        '--name <NAME>': 'display name',
        '--project <NAME>': 'project of the group',
        '--label <K=V>': { help: 'add a label', repeatable: true },
        '--max-running <N>': {
          help: 'maximum number of its jobs that are queued or running (default: no limit)',
          parse: atLeastOne,
        },
        '--fail-fast': 'cancel the other jobs when one does not succeed',
      },
    },
    list: {
      description: 'list groups, newest first',
      flags: { '--limit <N>': { help: 'maximum number of groups to list', parse: atLeastOne, default: 50 } },
    },
    status: { description: 'show a group and the number of its jobs in each state', operands },
    close: { description: 'close a group, so that it accepts no more jobs', operands },
    cancel: { description: 'close a group and cancel its jobs', operands },
    wait: {
      description: 'wait until a group is closed and its jobs have ended; exit with 1 unless all succeed',
      operands,
      flags: {
        ...QUIET_FLAG,
        '--close': 'close the group first',
        '--timeout <DURATION>': 'stop waiting after this time and exit with 1',
      },
    },
  },
});
