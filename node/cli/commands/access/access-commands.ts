import type { LoginFlow } from '../../../../src/access/identity-provider.ts';
import { defineCommand } from '../../flags/define-command.ts';
import { defineFlags } from '../../flags/define-flags.ts';
import { atLeastOne, JSON_FLAG, wholeNumber } from '../../flags/options.ts';

const TOKEN_CREATE_FLAGS = defineFlags({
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
  '--privileged': {
    help: 'with --project: allow services such as docker:dind, which make jobs root on their machines',
    conflicts: ['join', 'worker', 'gitlabRunner'],
  },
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
    create: { description: 'create a token and print it; it cannot be shown again', flags: TOKEN_CREATE_FLAGS },
    list: { description: 'list the tokens; their secrets are not stored' },
    rotate: {
      description: 'replace a token and print the new one; its schedules, connections and runners continue',
      operands: { '<ID>': 'ID or name of the token' },
      flags: {
        '--ttl <DURATION>': 'how long the new token is valid (default: until the old one would expire)',
        '--grace <DURATION>': 'how long the old token stays valid (default: it is revoked)',
      },
    },
    revoke: {
      description: 'revoke a token, and list the schedules, connections and runners that this stops',
      operands: { '<ID>': 'ID or name of the token' },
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

const PROVIDER_OPERANDS = { '<NAME>': 'name of the provider, e.g. gitlab' };

export const LOGIN = defineCommand({
  name: 'login',
  description: 'log in with an identity provider of the cluster',
  flags: {
    '--provider <NAME>': 'provider to use, if there are several',
    '--flow <FLOW>': {
      help: 'enter a code on any device, or use a browser on this machine',
      choices: ['device', 'browser'] satisfies LoginFlow[],
    },
    '--identity-token-file <FILE>': 'in CI: file with an identity token; read from standard input if FILE is -',
    '--audience <NAME>': { help: 'audience of the identity token requested from GitHub', default: 'quorate' },
  },
  epilog: `
Later commands use the token until it expires, unless QUORATE_TOKEN is set. In CI, no FILE is needed if
QUORATE_IDENTITY_TOKEN is set, or on GitHub with the permission "id-token: write". If pipelines share a home folder, set
QUORATE_LOGIN_FILE to the file in which to store the token.`,
});

export const LOGOUT = defineCommand({ name: 'logout', description: 'revoke and delete the token stored by login' });

export const IDENTITY_PROVIDER = defineCommand({
  name: 'identity-provider',
  description: 'let users and pipelines log in through external identity providers',
  subcommands: {
    set: {
      description: 'accept the tokens of a provider, or replace its settings',
      operands: {
        ...PROVIDER_OPERANDS,
        '<FILE>': 'settings and rules in JSON or YAML; read from standard input if FILE is -',
      },
      epilog: `
  {
    "issuer": "https://gitlab.example",
    "audience": "quorate",
    "rules": [
      { "claims": { "project_path": "team-a/*" }, "grants": [{ "projects": ["team-a"], "role": "submitter" }] }
    ]
  }`,
    },
    list: { description: 'list the providers and their rules' },
    delete: { description: 'delete a provider and revoke the tokens issued through it', operands: PROVIDER_OPERANDS },
  },
});

export const IDENTITY_TOKEN = defineCommand({
  name: 'identity-token',
  description: "inside a job: print a token that proves the job's identity to other systems",
  flags: { '--audience <NAME>': { help: 'system that the token is for, e.g. vault', required: true } },
});

const SECRET_OPERANDS = { '<NAME>': 'name of the environment variable' };
const SECRET_FLAGS = { '--project <NAME>': 'project whose jobs may use the secret (default: that of your token)' };

export const SECRET = defineCommand({
  name: 'secret',
  description: 'manage secrets that jobs receive as environment variables',
  subcommands: {
    set: {
      description: 'set a secret; prompts for the value, or reads it from standard input',
      operands: SECRET_OPERANDS,
      flags: SECRET_FLAGS,
      epilog: `
  quorate secret set NPM_TOKEN < token.txt
  quorate run --secret NPM_TOKEN -- npm publish`,
    },
    list: {
      description: 'list the names of secrets; only jobs can read the values',
      flags: { '--project <NAME>': 'filter by project' },
    },
    delete: {
      description: 'delete a secret; jobs that need it and have not started will fail',
      operands: SECRET_OPERANDS,
      flags: SECRET_FLAGS,
    },
  },
});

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
