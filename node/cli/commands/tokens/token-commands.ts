import { defineCommand } from '../../flags/define-command.ts';
import { defineFlags } from '../../flags/define-flags.ts';
import { atLeastOne, JSON_FLAG, wholeNumber } from '../../flags/options.ts';

const CREATE_FLAGS = defineFlags({
  '--name <NAME>': { help: 'display name', default: 'cli' },
  '--scope <SCOPE>': { help: 'grant this scope, e.g. jobs:write', repeatable: true },
  '--project <NAME>': {
    help: 'limit the token or its workers to this project, or to subprojects with "team/*"',
    repeatable: true,
  },
  '--role <ROLE>': 'operator or admin; with --project: reader, submitter or maintainer',
  '--queue <NAME>': { help: 'with --project: allow only this queue', repeatable: true },
  '--max-priority <N>': {
    help: 'with --project: highest job priority, which then also counts against other projects',
    parse: wholeNumber,
  },
  '--isolation <MODE>': {
    help: 'with --project: allow process, sandbox or image; by default, sandbox and image',
    repeatable: true,
  },
  '--image <NAME>': { help: 'with --project: allow only these images, e.g. "docker.io/library/*"', repeatable: true },
  '--secret <NAME>': { help: 'with --project: allow only these secrets, e.g. "CI_*"', repeatable: true },
  '--pool <NAME>': {
    help: 'with --project: allow only runners with the label pool=NAME; with --worker or --gitlab-runner: their pool',
    repeatable: true,
  },
  '--access <MODE>': { help: 'with --project: "own" forbids jobs with --access project', choices: ['own', 'project'] },
  '--ttl <DURATION>': 'how long the token is valid (default: no expiry; 1h for a join token)',
  '--join': {
    help: 'create a join token for new nodes',
    conflicts: [
      'scope',
      'name',
      'project',
      'role',
      'queue',
      'maxPriority',
      'isolation',
      'image',
      'secret',
      'pool',
      'access',
    ],
  },
  '--uses <N>': {
    help: 'with --join: how many nodes may join (default: 1); with --worker: how many workers (default: any)',
    parse: atLeastOne,
  },
  '--worker': {
    help: 'create a token with which workers register in a pool, and print the command for them',
    conflicts: [
      'scope',
      'role',
      'queue',
      'maxPriority',
      'isolation',
      'image',
      'secret',
      'access',
      'join',
      'gitlabRunner',
      'tag',
      'maxJobs',
      'wait',
    ],
  },
  '--gitlab-runner': {
    help: 'create a token with which gitlab-runner requests jobs from the cluster',
    conflicts: ['scope', 'project', 'role', 'join'],
  },
  '--tag <TAG>': { help: 'with --gitlab-runner: label of the runners, e.g. linux or zone=a', repeatable: true },
  '--max-jobs <N>': { help: 'with --gitlab-runner: maximum number of concurrent jobs per runner', parse: atLeastOne },
  '--wait <DURATION>': 'with --gitlab-runner: how long a request waits for a job, at most 5s (default: 2s)',
});

export const TOKEN = defineCommand({
  name: 'token',
  description: 'create, list, rotate and revoke tokens',
  subcommands: {
    create: { description: 'create a token and print it; it cannot be shown again', flags: CREATE_FLAGS },
    list: { description: 'list the tokens; their secrets are not stored' },
    rotate: {
      description: 'replace a token and print the new one; its schedules, connections and runners continue',
      operands: { '<ID>': 'ID of the token' },
      flags: {
        '--ttl <DURATION>': 'how long the new token is valid (default: until the old one would expire)',
        '--grace <DURATION>': 'how long the old token stays valid (default: it is revoked)',
      },
    },
    revoke: {
      description: 'revoke a token, and list the schedules, connections and runners that this stops',
      operands: { '<ID>': 'ID of the token' },
      flags: {
        '--with-created': 'also revoke the tokens that were created with it',
        '--dry-run': 'only list what would stop',
      },
    },
    recover: {
      description: 'create an admin token on the machine of a running node, if all tokens were lost',
      connectionFlags: false,
      flags: { '--data <DIR>': 'data folder of the node', ...JSON_FLAG },
    },
  },
});

export const AUTH = defineCommand({
  name: 'auth',
  description: 'check the permissions of your token',
  subcommands: {
    'can-i': {
      description: 'check whether your token has a scope; exit with 1 if not',
      operands: { '<ACTION>': 'submit, read, or a scope such as secrets:write' },
      flags: { '--project <NAME>': 'check in this project (default: that of your token, or the whole cluster)' },
    },
  },
});
