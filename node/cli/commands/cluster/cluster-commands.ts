import { VOTER_COUNTS } from '../../../../src/state/cluster/policies.ts';
import { defineCommand } from '../../flags/define-command.ts';

const runner = { '<ID>': 'ID or name of the runner' };
const member = { '<ID>': 'ID or name of the member' };
const force = { '--force': 'proceed even if no majority of the voters would be alive' };

export const RUNNERS = defineCommand({
  name: 'runners',
  description: 'list the machines that run jobs, and their free resources',
  flags: { '--pool <NAME>': 'list only runners with the label pool=NAME' },
});

export const DRAIN = defineCommand({
  name: 'drain',
  description: 'stop assigning jobs to a runner',
  operands: runner,
  flags: {
    '--wait': 'wait until its jobs have ended',
    '--timeout <DURATION>': 'with --wait: stop waiting after this time and exit with 1 (default: 1h)',
  },
});

export const UNDRAIN = defineCommand({
  name: 'undrain',
  description: 'resume assigning jobs to a drained runner',
  operands: runner,
});

export const CLUSTER = defineCommand({
  name: 'cluster',
  description: 'show or change the members of the cluster',
  subcommands: {
    status: {
      description: 'show members, roles, leader, health and warnings',
      isDefault: true,
      flags: { '--stale': "show the contacted node's own view, which needs no leader" },
    },
    add: {
      description: 'print the join command for a new machine, or make a member a voter',
      operands: { '[ID]': 'ID or name of the member to promote' },
      flags: { '--ttl <DURATION>': 'how long the join command is valid (default: 1h)' },
    },
    remove: { description: 'remove a member permanently', operands: member, flags: force },
    demote: { description: 'make a member a learner that is never promoted', operands: member, flags: force },
    release: { description: 'let the leader decide again whether a member votes', operands: member },
    transfer: { description: 'transfer leadership to a voter', operands: member },
    upgrade: { description: 'enable the features of a new version once all members run it' },
    'rotate-key': { description: 'replace the cluster key and revoke all join tokens, without downtime' },
    set: {
      description: 'change cluster settings, such as the number of voters',
      flags: {
        '--voters <N>': { help: 'desired number of voters', choices: VOTER_COUNTS.map(String) },
        '--replace-dead-after <DURATION>':
          'replace a voter that is unreachable for this long with a learner, or "never"',
        '--upgrade-after <DURATION>': 'enable a new version this long after all members run it, or "never"',
        '--issuer-url <URL>': 'where other systems find the keys that verify identity tokens of jobs, or "none"',
      },
    },
  },
});
