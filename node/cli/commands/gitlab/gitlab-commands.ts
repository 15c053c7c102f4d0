import { type Declare, setAction } from '../../flags/declare.ts';
import { connectionOptions, decimal, wholeNumber } from '../../flags/options.ts';

export function declareGitlab(declare: Declare): void {
  const gitlab = declare.program.command('gitlab').description('run the jobs of GitLab servers on the cluster');
  const connect = gitlab
    .command('connect')
    .description('take jobs from a GitLab server, or replace the settings for one')
    .requiredOption('--url <URL>', 'address of the GitLab server; that of a node is in QUORATE_URL')
    .requiredOption('--token <TOKEN>', 'of the runner that was created there, as glrt-…; - for what comes in here')
    .option('--name <NAME>', 'a name for the connection (the host of the server)')
    .option('--project <NAME>', 'the project that its jobs run for (default)')
    .option('--queue <NAME>', 'the queue of its jobs (default)')
    .option('--max-jobs <N>', 'how many of them the cluster has at the same time (4)', wholeNumber)
    .option('--cpu <N>', 'processors for each job (1)', decimal)
    .option('--memory <SIZE>', 'memory for each job, as 2GiB')
    .option('--isolation <KIND>', 'of jobs without an image: sandbox, or process for trusted ones (sandbox)')
    .option('--ca <FILE>', 'certificates that the server is checked with, in PEM')
    .option('--json', 'answer in JSON, for programs');
  connect.addHelpText(
    'after',
    `
  quorate gitlab connect --url https://gitlab.example --token - < token.txt
  quorate gitlab list`,
  );
  setAction(declare, connect, async () => (await import('./gitlab.ts')).gitlabConnect);
  const list = connectionOptions(gitlab.command('list').description('list the servers, and why they give no jobs'));
  setAction(declare, list, async () => (await import('./gitlab.ts')).gitlabList);
  const disconnect = connectionOptions(
    gitlab.command('disconnect').description('take no further jobs from a server; those that run continue'),
  ).argument('<NAME>', 'of the connection');
  setAction(declare, disconnect, async () => (await import('./gitlab.ts')).gitlabDisconnect);
}
