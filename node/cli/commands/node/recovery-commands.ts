import { defineCommand } from '../../flags/define-command.ts';
import { JSON_FLAG } from '../../flags/options.ts';
import { BACKUP_CHOICE_FLAGS, PASSPHRASE_FLAG } from '../backups/backup-commands.ts';

/** These commands change the data folder of a stopped node. */

export const RECOVER = defineCommand({
  name: 'recover',
  description: 'create a new cluster from a remaining node, after the permanent loss of a majority of the voters',
  summary: 'recover a cluster that has permanently lost its majority',
  connectionFlags: false,
  flags: {
    '--data <DIR>': 'data folder of the remaining node',
    '--yes': 'recover the cluster; without this option, only show what would be lost',
    '--accept-wrong-state': 'recover even if the state of this node differs from that of the majority',
    ...JSON_FLAG,
  },
  epilog: `
Stop the node first. Changes that the lost voters acknowledged and this node did not receive are lost. The cluster
continues with its jobs under a new ID. Its other former members can join again after \`quorate rejoin\`.`,
});

export const REJOIN = defineCommand({
  name: 'rejoin',
  description: 'prepare a node with a damaged log, or one that a recovery excluded, to join again under a new ID',
  summary: 'let a damaged node join again under a new ID',
  flags: {
    '--data <DIR>': 'data folder of the node',
    '--join <TOKEN>': 'join token, or @FILE that contains one (default: request one from the node at --url)',
    '--force': 'accept a token with another cluster ID and key, as after a recovery and a rotation of the key',
  },
  epilog: `
Stop the node first. Its old log, state and key are moved to another folder in the data folder and are kept there. At
its next start, the node joins as a learner, and its old ID is removed from the cluster.

  quorate rejoin --data DIR --join @join.token    and then: quorate up --data DIR`,
});

export const RESTORE = defineCommand({
  name: 'restore',
  description: 'create the data folder of a new single-node cluster from a backup',
  operands: { '<TARGET>': 'file, folder or s3://BUCKET/PREFIX that `quorate backup` has written' },
  connectionFlags: false,
  flags: {
    '--data <DIR>': 'folder to create; it must be empty or absent',
    ...BACKUP_CHOICE_FLAGS,
    ...PASSPHRASE_FLAG,
    '--without-secrets': {
      help: 'restore without the passphrase; secrets must be set again',
      conflicts: ['passphraseFile'],
    },
    '--take-over': 'the original cluster is gone: continue its pools, GitLab connections and scheduled backups',
    ...JSON_FLAG,
  },
  epilog: '\nStart the node with `quorate up --data DIR`. Other nodes join it as new members.',
});
