import type { LoginFlow } from '../../../../src/access/identities/identity-provider.ts';
import { defineCommand } from '../../flags/define-command.ts';

const provider = { '<NAME>': 'name of the provider, e.g. gitlab' };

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
      operands: { ...provider, '<FILE>': 'settings and rules in JSON; read from standard input if FILE is -' },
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
    remove: { description: 'remove a provider and revoke the tokens issued through it', operands: provider },
  },
});

export const IDENTITY_TOKEN = defineCommand({
  name: 'identity-token',
  description: "inside a job: print a token that proves the job's identity to other systems",
  flags: { '--audience <NAME>': { help: 'system that the token is for, e.g. vault', required: true } },
});
