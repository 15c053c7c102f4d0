import { defineCommand } from '../../flags/define-command.ts';

export const TOP = defineCommand({
  name: 'top',
  description: 'show a live view of members, runners, queues and jobs',
  flags: {
    '--once': 'print one frame as text and exit',
    '--interval <DURATION>': { help: 'time between updates', default: '1s' },
  },
  epilog: `
With --json, prints one line per update, or a single line with --once. Requires the scope jobs:read; showing members and
runners requires cluster:read and runners:read.

  q quit   s sort by activity or by name`,
});
