import { defineCommand } from '../../../node/cli/flags/define-command.ts';
import { defineFlags } from '../../../node/cli/flags/define-flags.ts';
import { atLeastOne, decimal } from '../../../node/cli/flags/options.ts';
import { FOLLOW_FLAGS } from './pipeline-commands.ts';

const NAME = { '<NAME>': 'the repository: OWNER/REPOSITORY, its URL or its id' };
const EVENT = { '<EVENT>': 'id of the event, from quorate repo show' };
const PROJECT = defineFlags({ '--project <NAME>': 'project, if several have connected the repository' });

export const REPO = defineCommand({
  name: 'repo',
  description: 'run the pipelines of a repository of Gitea, Forgejo or GitHub on every push',
  subcommands: {
    connect: {
      description: 'connect a repository, or replace its token; settings that you omit stay as they are',
      operands: { '<ADDRESS>': 'URL of the repository' },
      flags: {
        '--project <NAME>': 'project of the pipelines',
        '--cluster-url <URL>': 'URL at which the forge and its users reach the cluster (default: the one that you use)',
        '--forge <KIND>': {
          help: 'API of the forge (default: github for github.com, or else gitea)',
          choices: ['gitea', 'github'],
        },
        '--ca <FILE>': 'CA certificates in PEM to verify the forge with',
        '--protected-tag <NAME>': {
          help: 'treat this tag as protected; it may end with *, which matches no slash',
          repeatable: true,
        },
        '--fork-pool <NAME>': 'run the jobs of forks only in this pool',
        '--fork-network <MODE>': { help: 'network access of the jobs of forks', choices: ['outgoing', 'none'] },
        '--queue <NAME>': 'queue for the jobs',
        '--cpu <N>': { help: 'CPUs per job (default: 1)', parse: decimal },
        '--memory <SIZE>': 'memory per job, such as 2GiB',
        '--constraint <TEXT>': { help: 'condition on the labels of runners, such as "os == linux"', repeatable: true },
        '--isolation <MODE>': {
          help: 'isolation of jobs without an image (default: sandbox)',
          choices: ['process', 'sandbox'],
        },
        '--images <MODE>': { help: 'whether jobs use their images and services', choices: ['use', 'ignore'] },
      },
      epilog: `
  quorate repo connect https://git.example.org/shop/app --project shop < forge.token

The command reads a token of the forge from standard input. An empty value withdraws --protected-tag, --fork-pool or --constraint.`,
    },
    list: {
      description: 'list the connected repositories and their problems',
      flags: { '--project <NAME>': 'filter by project' },
    },
    show: {
      description: 'show the last deliveries and other events of a repository, and what each has started',
      operands: NAME,
      flags: { ...PROJECT, '--limit <N>': { help: 'maximum number of events', parse: atLeastOne, default: 20 } },
    },
    run: {
      description: 'run the pipeline of a branch or tag, without a working copy',
      operands: { ...NAME, '<REF>': 'a branch, or a full name such as refs/tags/v1.0' },
      flags: {
        ...PROJECT,
        '--variable <K=V>': { help: 'set a variable', repeatable: true },
        ...FOLLOW_FLAGS,
      },
    },
    approve: { description: 'let a commit run that waits for approval, such as that of a fork', operands: EVENT },
    retry: { description: 'try again to start the pipeline of an event that has failed', operands: EVENT },
    disconnect: {
      description: 'disconnect a repository and delete its webhook; running pipelines continue',
      operands: NAME,
      flags: { ...PROJECT, '--force': 'disconnect although statuses are not yet posted' },
    },
    prepare: { description: 'fetch a commit and start its pipeline; only the cluster runs this' },
  },
});
