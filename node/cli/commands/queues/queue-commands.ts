import { STRATEGIES } from '../../../../src/jobs/queue-settings.ts';
import { defineCommand } from '../../flags/define-command.ts';
import { atLeastOne, decimalOrNone, wholeNumberOrNone } from '../../flags/options.ts';

const operands = { '<NAME>': 'name of the queue' };

export const QUEUES = defineCommand({
  name: 'queues',
  description: 'show queues and configure how their jobs are scheduled',
  subcommands: {
    list: {
      description: 'list the queues that have settings or jobs',
      isDefault: true,
      flags: { '--limit <N>': { help: 'maximum number of queues to list', parse: atLeastOne, default: 100 } },
    },
    show: { description: 'show a queue and its projects', operands },
    set: {
      description: 'change the weight, strategy, preemption or limits of a queue; other settings are kept',
      operands,
      flags: {
        '--weight <N>': { help: 'share of the cluster relative to other queues (default: 1)', parse: atLeastOne },
        '--strategy <STRATEGY>': { help: 'prefer the least or the most loaded runners', choices: STRATEGIES },
        '--preemption <MODE>': {
          help: 'whether running jobs are stopped and requeued for jobs of higher priority',
          choices: ['off', 'requeue'],
        },
        '--max-running <N>': { help: 'maximum number of running jobs, or "none"', parse: wholeNumberOrNone },
        '--max-cpu <N>': { help: 'maximum total CPUs of running jobs, or "none"', parse: decimalOrNone },
        '--max-memory <SIZE>': 'maximum total memory of running jobs, or "none"',
        '--project-max-running <N>': { help: 'like --max-running, per project', parse: wholeNumberOrNone },
        '--project-max-cpu <N>': { help: 'like --max-cpu, per project', parse: decimalOrNone },
        '--project-max-memory <SIZE>': 'like --max-memory, per project',
        '--memory <RULE>': {
          help: "whether a job's memory request is enforced as its limit or only reserved",
          choices: ['enforce', 'reserve'],
        },
        '--isolation <MODE>': { help: 'allowed isolation mode, or "any"; the first is the default', repeatable: true },
      },
    },
    pause: { description: 'stop starting the jobs of a queue; running jobs continue', operands },
    resume: { description: 'resume a paused queue', operands },
    reset: { description: 'restore the default settings of a queue; its jobs are kept', operands },
  },
});
