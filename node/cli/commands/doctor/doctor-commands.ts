import { defineCommand } from '../../flags/define-command.ts';
import { defineFlags, type FlagValues } from '../../flags/define-flags.ts';
import { JSON_FLAG } from '../../flags/options.ts';
import { UP, WORKER } from '../node/node-commands.ts';

const BUNDLE_FLAGS = defineFlags({
  '--bundle <FILE>': 'also write diagnostics for a bug report to this file, as JSON without secrets',
  '--log <FILE>': { help: 'with --bundle: include the end of this log of a node or worker', repeatable: true },
});

export type DoctorBundleOptions = FlagValues<typeof BUNDLE_FLAGS>;

const EXIT_CODES =
  'Exit codes: 0 no problem was found, 1 at least one was found. Warnings and skipped checks do not count.';

export const DOCTOR = defineCommand({
  name: 'doctor',
  description: 'check a machine and its cluster for problems, and suggest fixes',
  subcommands: {
    up: {
      description: 'check this machine for `quorate up` with the same settings, and its cluster if there is one',
      summary: 'check this machine for a node, and its cluster (the default)',
      isDefault: true,
      flags: { ...BUNDLE_FLAGS, ...UP.flags, ...JSON_FLAG },
      epilog: `
Run it as the user of the node, before the first start or while the node runs. It changes nothing.
As root and without settings, it checks the installed services, as systemd runs them.
${EXIT_CODES}

  quorate doctor --isolation sandbox                    can this machine run jobs in sandboxes?
  quorate doctor --data DIR --bundle report.json        check a node, and collect a bug report`,
    },
    worker: {
      description: 'check this machine for `quorate worker` with the same settings',
      connectionFlags: false,
      flags: { ...BUNDLE_FLAGS, ...WORKER.flags, ...JSON_FLAG },
      epilog: `\nIt registers no worker. ${EXIT_CODES}`,
    },
    cluster: {
      description: 'check only the cluster, from any machine',
      flags: BUNDLE_FLAGS,
      epilog: `\n${EXIT_CODES}`,
    },
  },
});
