import { LOG_LEVELS } from '../../../server/config/config.ts';
import { defineCommand } from '../../flags/define-command.ts';
import { defineFlags, flagGroup, type FlagValues } from '../../flags/define-flags.ts';
import { CONNECTION_FLAGS, JSON_FLAG } from '../../flags/options.ts';
import { BACKUP_CHOICE_FLAGS, PASSPHRASE_FLAG } from '../backups/backup-commands.ts';

/** What a machine offers to jobs, whether it is a node or a worker. */
const JOB_FLAGS = defineFlags({
  '--cpu <N>': 'CPUs available to jobs (default: all)',
  '--gpu <N>': 'GPUs available to jobs (default: none)',
  '--memory <SIZE>': 'memory available to jobs (default: all)',
  '--resource <NAME=N>': { help: 'custom resource available to jobs, e.g. license=4', repeatable: true },
  '--device <KIND,K=V>': {
    help: 'device that one job uses at a time, e.g. android,abi=x86_64,env.ANDROID_SERIAL=emulator-5554',
    repeatable: true,
  },
  '--adb-server <HOST:PORT>': 'offer the Android devices of this adb server, e.g. 127.0.0.1:5037',
  '--label <K=V>': { help: 'label of this machine, for job constraints', repeatable: true },
  '--isolation <MODE>': {
    help: 'allow only these isolation modes: process, sandbox or image; the first is the default for jobs',
    repeatable: true,
  },
  '--sandbox-path <DIR>': { help: 'let sandboxes read this folder, e.g. with tools in /opt', repeatable: true },
  '--job-user <USER>': "user that jobs run as, if the node runs as root (default: the node's user)",
  '--privileged': 'allow services such as docker:dind, which make jobs root on this machine',
  '--no-exec': 'disable exec, shell and port-forward for the jobs on this machine',
});

/** The flags of a node. Their values are validated at its start, together with the environment and `--config`. */
const NODE_FLAGS = defineFlags({
  '--data <DIR>': 'data folder of this node',
  '--http <HOST:PORT>': 'listen address of the HTTP API (default: 127.0.0.1:8750)',
  '--http-tls-cert <FILE>': 'TLS certificate chain of the HTTP API, in PEM (default: no TLS)',
  '--http-tls-key <FILE>': 'private key for --http-tls-cert',
  '--p2p <HOST:PORT>': 'listen address for other nodes (default: 127.0.0.1:8751)',
  '--grpc <HOST:PORT>': 'listen address of the gRPC services (default: 127.0.0.1:8752)',
  '--grpc-tls-cert <FILE>': 'TLS certificate chain of the gRPC services, in PEM (default: no TLS)',
  '--grpc-tls-key <FILE>': 'private key for --grpc-tls-cert',
  '--join <TOKEN>': {
    help: 'join a cluster with this token or the one in @FILE; with HOST:PORT, look for a member there',
    repeatable: true,
  },
  '--bootstrap': 'create a new cluster in an empty data folder',
  '--no-print-tokens': "print the paths of a new cluster's token files instead of the tokens, to keep them out of logs",
  '--no-runner': 'do not run jobs on this machine',
  ...JOB_FLAGS,
  '--advertise <ADDR>': { help: 'HOST:PORT at which other nodes reach this one', repeatable: true },
  '--advertise-url <URL>': 'URL at which clients reach the HTTP API of this node',
  '--allow-host <NAME>': { help: 'accept requests for this host name', repeatable: true },
  '--allow-origin <ORIGIN>': { help: 'allow browser requests from this origin', repeatable: true },
  '--allow-fetch <HOST>': { help: 'let Bazel fetch from this host, e.g. *.example.com', repeatable: true },
  '--mirror <REGISTRY>': { help: 'cache the images of this registry, e.g. docker.io', repeatable: true },
  '--cache-property <NAME>': {
    help: 'Bazel platform property that affects the cache key but not the choice of machine',
    repeatable: true,
  },
  '--allow-client-env <NAME>': {
    help: 'environment variable of Bazel clients to store with the events of a build',
    repeatable: true,
  },
  '--engine <KIND>': {
    help: 'let this node manage pools of this kind: local, kubernetes, slurm, nomad or ec2; fleeting and command need --engines',
    repeatable: true,
  },
  '--engines <JSON>': 'engines with names and settings, e.g. {"batch": {"kind": "slurm"}}',
  '--kill-jobs': 'end the jobs on this machine when the node stops, and queue them again',
  '--bulk <HOST:PORT>': 'listen address for blob transfers between nodes (default: the host of --p2p, port 8753)',
  '--blob-space <SIZE>': 'maximum disk space for blobs (default: 64GiB)',
  '--blob-copies <N>': 'number of nodes that store each blob; the same on all nodes (default: 2)',
  '--log-level <LEVEL>': { help: 'minimum level of the messages logged to standard error', choices: LOG_LEVELS },
  '--config <FILE>': 'JSON file with settings; their names are listed in docs/reference/command-line.md',
  '--json': 'print the addresses as JSON when the node is ready',
  ...flagGroup('Timing, the same on all nodes:', {
    '--tick <DURATION>': 'resolution of the consensus clock (default: 10ms)',
    '--heartbeat <DURATION>': 'heartbeat interval of the leader (default: 100ms)',
    '--election <DURATION>': 'election timeout (default: 400ms)',
    '--runner-lease <DURATION>': 'how long a runner continues without contact to the leader (default: 10s)',
    '--runner-lost-after <DURATION>': 'when a silent runner is declared lost; longer than its lease (default: 15s)',
    '--compare-state <DURATION>': 'interval at which the members compare their states (default: 10m)',
  }),
});

export type NodeFlagValues = FlagValues<typeof NODE_FLAGS>;

export const DEV = defineCommand({
  name: 'dev',
  description: 'start a single-node cluster on this machine, without authentication',
  summary: 'start a single-node cluster for development',
  connectionFlags: false,
  flags: NODE_FLAGS,
  epilog: '\nWithout --data, the node uses a temporary folder that is removed on exit.',
});

export const UP = defineCommand({
  name: 'up',
  description: 'start a node: create a cluster, join one, or restart after a stop',
  summary: 'start a node of a cluster',
  connectionFlags: false,
  flags: NODE_FLAGS,
  epilog: `
Precedence of settings: flags, variables named after them (QUORATE_DATA, QUORATE_HTTP, …), --config, and the addresses
of the last start. A restart with --data alone uses all settings of the last start; a start with other settings uses
only those. --data defaults to $XDG_STATE_HOME/quorate or ~/.local/state/quorate.

  quorate up --bootstrap               the first node; prints an admin token and a join token
  quorate up --join @join.token        each additional node
  quorate up                           restart a node`,
});

const WORKER_FLAGS = defineFlags({
  '--url <URL>': {
    ...CONNECTION_FLAGS['--url <URL>'],
    help: 'addresses of members or of a load balancer, separated by commas',
  },
  '--token <TOKEN>': 'token of the pool; @FILE reads it from a file, and @- from standard input',
  '--ca <FILE>': "CA certificates in PEM to verify the members with (default: the system's)",
  '--data <DIR>': 'data folder of this worker (default: ~/.local/state/quorate-worker)',
  '--temporary-data': 'use a temporary folder inside the --data folder, and remove it on exit',
  '--name <NAME>': 'name in the list of runners (default: the host name)',
  ...JOB_FLAGS,
  '--blob-space <SIZE>': 'maximum disk space for cached inputs and layers (default: a fifth, up to 64GiB)',
  '--log-level <LEVEL>': NODE_FLAGS['--log-level <LEVEL>'],
  '--json': 'print the id as JSON when the worker is ready',
  ...flagGroup('Ending:', {
    '--deadline <TIME>': 'when the machine ends, e.g. 4h or 2030-01-31T08:00:00Z (default: the limit of a Slurm job)',
    '--spot <PROVIDER>':
      'exit on the termination notice of a spot machine: aws, gcp or azure; PROVIDER=URL polls another address',
    '--idle-exit <DURATION>': 'exit after this time without a job',
    '--max-age <DURATION>': 'accept no jobs after this time, and exit when the last one has ended',
    '--max-jobs <N>': 'exit after this many jobs',
    '--unreachable-exit <DURATION>': 'exit if no member is reachable for this long (default: 5m)',
    '--keep-jobs': 'leave the jobs running on TERM, for a restart within the lease',
  }),
});

export type WorkerFlagValues = FlagValues<typeof WORKER_FLAGS>;

export const WORKER = defineCommand({
  name: 'worker',
  description: 'run jobs of a cluster on this machine, without becoming a member',
  summary: 'start a worker, which only runs jobs',
  connectionFlags: false,
  flags: WORKER_FLAGS,
  epilog: `
Flags with a value can also be set by variables named after them (QUORATE_URL, QUORATE_TOKEN, QUORATE_MAX_JOBS, …).
On TERM the worker ends its jobs, which are queued again without penalty, and leaves the cluster.

Exit codes: 0 planned end, 1 failure of this machine, 2 invalid usage, 3 no member reachable, 4 refused or revoked.

  quorate token create --worker --pool linux          prints the command for a new machine`,
});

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
    '--take-over':
      'take over the pools, GitLab connections and scheduled backups; only if the original cluster is gone',
    '--storage <ADDRESS>': 'write the content to a new s3://BUCKET/PREFIX, which becomes the storage of the cluster',
    '--adopt-bucket':
      "take the original's bucket, or the one at --storage, and copy no content; the original can no longer write",
    '--space <SIZE>': 'maximum size of the content in the bucket (default: 10TiB, or that of an adopted bucket)',
    '--member-credentials': "for the bucket, use the credentials for S3 that each member's machine has",
    ...JSON_FLAG,
  },
  epilog: '\nStart the node with `quorate up --data DIR`. Other nodes join it as new members.',
});
