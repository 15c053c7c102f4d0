import { defineCommand } from '../../flags/define-command.ts';
import { defineFlags } from '../../flags/define-flags.ts';
import { atLeastOne } from '../../flags/options.ts';

export const PASSPHRASE_FLAG = defineFlags({
  '--passphrase-file <FILE>':
    'file with the passphrase for the secrets, or - for standard input (default: QUORATE_BACKUP_PASSPHRASE)',
});

const CLUSTER_FLAG = defineFlags({
  '--cluster <ID>': 'use only the backups of this cluster, if the target holds several clusters',
});

export const BACKUP_CHOICE_FLAGS = defineFlags({
  ...CLUSTER_FLAG,
  '--backup <ID>': 'backup to use from the target (default: the newest)',
});

const KEEP_FLAG = defineFlags({
  '--keep <N>': {
    help: 'then delete all but the last N backups of this cluster (default: keep all)',
    parse: atLeastOne,
  },
});

export const BACKUP = defineCommand({
  name: 'backup',
  description: 'back up the running cluster; list, verify, prune and schedule backups',
  epilog: `
\`quorate backup TARGET\` is short for \`quorate backup create TARGET\`. It takes --full, --keep, --passphrase-file,
--url, --token and --json; see \`quorate backup create --help\`.`,
  subcommands: {
    create: {
      description: 'write the state to a file, or with --full everything to a folder or to S3 (default)',
      isDefault: true,
      operands: { '<TARGET>': 'file to create; with --full, a folder or s3://BUCKET/PREFIX' },
      flags: {
        '--full': 'include images, caches, logs, outputs and test history; send only what the target lacks',
        ...KEEP_FLAG,
        ...PASSPHRASE_FLAG,
      },
      epilog: `
Requires the scope admin. Without --full, the file is a consistent snapshot of jobs, members and token hashes, without
content and secrets. With --full and a passphrase, secrets are included; nothing else is encrypted.
\`quorate restore TARGET\` creates a new cluster from either.`,
    },
    list: {
      description: 'list the complete backups in a target',
      usage: '[options] <TARGET>',
      operands: { '[TARGET]': 'folder or s3://BUCKET/PREFIX' },
    },
    verify: {
      description: 'read a backup completely, and check it',
      usage: '[options] <TARGET>',
      operands: { '[TARGET]': 'file, folder or s3://BUCKET/PREFIX' },
      flags: { ...BACKUP_CHOICE_FLAGS, ...PASSPHRASE_FLAG },
      epilog: '\nNeeds no cluster. Exits with 1 if the backup is damaged.',
    },
    prune: {
      description: 'delete old backups and unused content without making a new backup',
      usage: '[options] <TARGET>',
      operands: { '[TARGET]': 'folder or s3://BUCKET/PREFIX' },
      flags: {
        '--keep <N>': { help: 'delete all but the last N backups (default: keep all)', parse: atLeastOne },
        ...CLUSTER_FLAG,
        '--without-lock': 'skip the lock if the target is too full for it; no backup may start meanwhile',
      },
      epilog: '\nNeeds no cluster. A bucket with versioning frees the space only when its old versions expire.',
    },
    schedule: {
      description: 'set, show or delete the schedule on which the cluster makes full backups',
      usage: '[options] set <TARGET> | show | delete',
      operands: {
        '[ACTION]': { help: 'set replaces all earlier settings', choices: ['set', 'show', 'delete'] },
        '[TARGET]': 's3://BUCKET/PREFIX, or the absolute path of a folder that all voters share',
      },
      flags: {
        '--cron <EXPRESSION>': 'cron expression, or a name such as @daily',
        '--time-zone <NAME>': 'time zone of the cron expression, e.g. Europe/Stockholm (default: UTC)',
        ...KEEP_FLAG,
        ...PASSPHRASE_FLAG,
        '--member-credentials': "use the credentials, region and endpoint for S3 that the leader's machine has",
        '--detach': 'do not wait for the first backup, which starts at once',
      },
      epilog: `
The cluster stores the passphrase, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION, AWS_ENDPOINT_URL and the
certificates in AWS_CA_BUNDLE encrypted.

  quorate backup schedule set s3://backups/quorate --cron "0 3 * * *" --keep 7 --passphrase-file passphrase`,
    },
  },
});
