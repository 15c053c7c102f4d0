import { defineCommand } from '../../flags/define-command.ts';
import { decimal, JSON_FLAG, wholeNumber } from '../../flags/options.ts';

export const GITLAB = defineCommand({
  name: 'gitlab',
  description: 'run the jobs of GitLab servers on the cluster',
  subcommands: {
    connect: {
      description: 'accept jobs from a GitLab server, or replace the settings of a connection',
      connectionFlags: false,
      flags: {
        '--url <URL>': { help: 'address of the GitLab server; set QUORATE_URL to select a node', required: true },
        '--token <TOKEN>': {
          help: 'GitLab runner token (glrt-…); read from standard input if TOKEN is -',
          required: true,
        },
        '--name <NAME>': 'name of the connection (default: the host name of the server)',
        '--project <NAME>': 'project of the jobs (default: "default")',
        '--queue <NAME>': 'queue of the jobs (default: "default")',
        '--max-jobs <N>': { help: 'maximum number of concurrent jobs (default: 4)', parse: wholeNumber },
        '--cpu <N>': { help: 'CPUs per job (default: 1)', parse: decimal },
        '--memory <SIZE>': 'memory per job, e.g. 2GiB',
        '--isolation <MODE>': 'for jobs without an image: sandbox, or process if they are trusted (default: sandbox)',
        '--access <MODE>': {
          help: '"project" lets jobs distribute work, and use all secrets, caches and images of the project (default: own)',
          choices: ['own', 'project'],
        },
        '--ca <FILE>': 'CA certificates in PEM to verify the server with',
        ...JSON_FLAG,
      },
      epilog: `
  quorate gitlab connect --url https://gitlab.example --token - < token.txt
  quorate gitlab list`,
    },
    list: { description: 'list the connections and their problems' },
    disconnect: {
      description: 'stop accepting jobs from a server; running jobs continue',
      operands: { '<NAME>': 'name of the connection' },
    },
  },
});
