import { defineCommand } from '../../flags/define-command.ts';
import { atLeastOne, atLeastOneOrNone, decimalOrNone, wholeNumberOrNone } from '../../flags/options.ts';

const operands = { '<NAME>': 'name of the project' };

export const PROJECT = defineCommand({
  name: 'project',
  description: 'show the usage of projects and set their limits',
  subcommands: {
    list: {
      description: 'list the projects that have settings or jobs',
      flags: { '--limit <N>': { help: 'maximum number of projects to list', parse: atLeastOne, default: 100 } },
    },
    show: {
      description: 'show the limits and usage of a project',
      operands: { '[NAME]': 'name of the project (default: that of your token)' },
    },
    set: {
      description: 'change the weight or limits of a project, including its subprojects; other settings are kept',
      operands,
      flags: {
        '--weight <N>': { help: 'share of the cluster relative to other projects (default: 1)', parse: atLeastOne },
        '--max-queued <N>': { help: 'maximum number of queued jobs, or "none"', parse: wholeNumberOrNone },
        '--max-running <N>': { help: 'maximum number of running jobs, or "none"', parse: wholeNumberOrNone },
        '--max-cpu <N>': { help: 'maximum total CPUs of running jobs, or "none"', parse: decimalOrNone },
        '--max-memory <SIZE>': 'maximum total memory of running jobs, or "none"',
        '--max-storage <SIZE>': 'maximum total size of inputs, outputs, caches and images, or "none"',
        '--max-logs <SIZE>': 'maximum total size of job logs, or "none"',
        '--max-requests <N>': { help: 'maximum requests per second to each node, or "none"', parse: atLeastOneOrNone },
      },
    },
    delete: { description: 'delete the settings of a project; its jobs are kept', operands },
  },
});
