import { Option } from 'commander';
import { EVENT_KINDS } from '../../../../src/api/views/event-view.ts';
import { JOB_STATES } from '../../../../src/jobs/job.ts';
import { clientCommand, type Declare, setAction } from '../../flags/declare.ts';
import { atLeastOne, quietOption, repeated, wholeNumber } from '../../flags/options.ts';

export function declareJobs(declare: Declare): void {
  declare.program.commandsGroup('Jobs:');
  const jobs = clientCommand(declare, 'jobs', 'list jobs, newest first')
    .addOption(new Option('--state <STATE>', 'only those in this state').choices(JOB_STATES))
    .option('--queue <NAME>', 'only those of this queue')
    .option('--project <NAME>', 'only those of this project')
    .option('--name <NAME>', 'only those of this name')
    .option('--group <ID>', 'only those of this group')
    .option('--parent <ID>', 'only those that this job submitted')
    .option('--schedule <NAME>', 'only those that this schedule submitted')
    .option('--label <K=V>', 'only those with this label; may be repeated, then all must match', repeated)
    .option('--limit <N>', 'how many at most (50)', atLeastOne)
    .option('--all', 'every one');
  setAction(declare, jobs, async () => (await import('./jobs.ts')).jobs);

  const builds = clientCommand(declare, 'builds', 'list builds, newest first, or show what one did')
    .argument('[ID]', 'as Bazel names it: its "invocation id"')
    .option('--limit <N>', 'how many at most; of one, how many of its jobs (20)', atLeastOne);
  setAction(declare, builds, async () => (await import('../builds/builds.ts')).builds);

  const status = clientCommand(declare, 'status', 'show one job with its attempts').argument('<ID>');
  setAction(declare, status, async () => (await import('./status.ts')).status);

  const explain = clientCommand(
    declare,
    'explain',
    'explain why a job has not started, or why it is in its state',
  ).argument('<ID>');
  setAction(declare, explain, async () => (await import('./explain.ts')).explain);

  const wait = quietOption(
    clientCommand(declare, 'wait', 'wait until jobs have ended; the exit code is 1 if one did not succeed'),
  )
    .argument('<ID...>')
    .option('--timeout <DURATION>', 'give up after this long, with exit code 1');
  setAction(declare, wait, async () => (await import('./wait.ts')).wait);

  const logs = clientCommand(declare, 'logs', 'show the output of a job, or of all jobs of a group')
    .argument('[ID]')
    .option('-f, --follow', 'continue until the job has ended, or the group is finished')
    .addOption(
      new Option(
        '--group <ID>',
        'of all jobs of this group: one after another, or with --follow as they write',
      ).conflicts('attempt'),
    )
    .addOption(new Option('--stdout', 'only its standard output').conflicts('stderr'))
    .addOption(new Option('--stderr', 'only its standard error'))
    .option('--tail <N>', 'only the last lines', wholeNumber)
    .option('--attempt <N>', 'of this attempt (the last one)', atLeastOne);
  setAction(declare, logs, async () => (await import('./logs.ts')).logs);

  const exec = clientCommand(declare, 'exec', 'run a command in a running job, and end with its exit code')
    .argument('<ID>')
    .argument('<COMMAND...>', 'the command, after --')
    .option('-i, --interactive', 'pass on standard input; always with a terminal')
    .option('-t, --tty', 'give it a terminal (if this is one)')
    .option('--no-tty', 'give it none')
    .addHelpText('after', '\n  quorate exec ID -- ps aux\n  tar c . | quorate exec -i ID -- tar x');
  setAction(declare, exec, async () => (await import('./exec.ts')).exec);

  const shell = clientCommand(declare, 'shell', 'open a shell in a running job').argument('<ID>');
  setAction(declare, shell, async () => (await import('./exec.ts')).shell);

  const events = clientCommand(
    declare,
    'events',
    'follow the changes of jobs and of the cluster, until it is interrupted',
  )
    .addOption(new Option('--kind <KIND...>', 'only of these kinds').choices(EVENT_KINDS))
    .addOption(new Option('--state <STATE...>', 'only jobs that came to one of these').choices(JOB_STATES))
    .option('--job <ID>', 'only of this job')
    .option('--project <NAME>', 'only of this project')
    .option('--queue <NAME>', 'only of this queue')
    .option('--group <ID>', 'only of this group and its jobs')
    .option('--parent <ID>', 'only of what this job submitted')
    .option('--label <K=V>', 'only with this label; may be repeated, then all must match', repeated)
    .option('--after <ID>', 'start after this event or log index (by default, with the next event)');
  setAction(declare, events, async () => (await import('./events.ts')).events);

  const get = clientCommand(declare, 'get', 'list what a job left, or read it')
    .argument('[ID]')
    .argument('[PATH]', 'one file, to standard output; with --group this file of each job that has it')
    .option('-o, --output <PATH>', 'where to write the file, or without PATH all of it, as a new folder')
    .addOption(
      new Option('--group <ID>', 'what all jobs of this group left; with -o a folder for each').conflicts('attempt'),
    )
    .option('--attempt <N>', 'of this attempt (the last one)', atLeastOne);
  setAction(declare, get, async () => (await import('./get.ts')).get);

  const cancel = clientCommand(declare, 'cancel', 'cancel jobs')
    .argument('<ID...>')
    .option('--queued', 'only those that do not run yet');
  setAction(declare, cancel, async () => (await import('./cancel.ts')).cancel);

  const retry = clientCommand(declare, 'retry', 'give a job that ended another attempt').argument('<ID>');
  setAction(declare, retry, async () => (await import('./retry.ts')).retry);
}
