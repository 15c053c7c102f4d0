import { defineCommand } from '../../flags/define-command.ts';
import { atLeastOne } from '../../flags/options.ts';

export const AUDIT = defineCommand({
  name: 'audit',
  description: 'show or verify the audit log',
  subcommands: {
    list: {
      description: 'show entries of the audit log, newest first',
      isDefault: true,
      flags: {
        '--principal <NAME>': 'filter by token or job, e.g. ci, token:ci or an ID',
        '--action <ACTION>': 'filter by action, e.g. createToken',
        '--kind <KIND>': 'filter by kind of object, e.g. secret',
        '--object <ID>': 'filter by the ID or name of an object',
        '--project <NAME>': 'filter by project',
        '--outcome <OUTCOME>': { help: 'filter by outcome', choices: ['allowed', 'refused'] },
        '--since <TIME>': 'show entries since this time, or since a duration ago, e.g. 24h',
        '--until <TIME>': 'show entries before this time, or before a duration ago',
        '--limit <N>': { help: 'maximum number of entries (default: 50)', parse: atLeastOne },
        '-f, --follow': 'stream new entries until interrupted',
      },
    },
    verify: { description: 'check that no entry was altered or removed; exit with 1 otherwise' },
  },
});
