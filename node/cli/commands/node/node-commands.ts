import { LOG_LEVELS } from '../../../server/config/config.ts';
import { defineCommand } from '../../flags/define-command.ts';
import { defineFlags, flagGroup, type FlagValues } from '../../flags/define-flags.ts';

/** Their values are validated when the node starts, together with those of the environment and of --config. */
const NODE_FLAGS = defineFlags({
  '--data <DIR>': 'data folder of this node',
  '--http <HOST:PORT>': 'listen address of the HTTP API (default: 127.0.0.1:8750)',
  '--http-tls-cert <FILE>': 'TLS certificate chain of the HTTP API, in PEM (default: no TLS)',
  '--http-tls-key <FILE>': 'private key for --http-tls-cert',
  '--p2p <HOST:PORT>': 'listen address for other nodes (default: 127.0.0.1:8751)',
  '--grpc <HOST:PORT>': 'listen address of the gRPC services (default: 127.0.0.1:8752)',
  '--grpc-tls-cert <FILE>': 'TLS certificate chain of the gRPC services, in PEM (default: no TLS)',
  '--grpc-tls-key <FILE>': 'private key for --grpc-tls-cert',
  '--join <TOKEN>': { help: 'join a cluster with this join token, or read the token from @FILE', repeatable: true },
  '--bootstrap': 'create a new cluster in an empty data folder',
  '--no-print-tokens':
    'print the files with the tokens of a new cluster instead of the tokens, for output that is logged',
  '--no-runner': 'do not run jobs on this machine',
  '--cpu <N>': 'CPUs available to jobs (default: all)',
  '--gpu <N>': 'GPUs available to jobs (default: none)',
  '--memory <SIZE>': 'memory available to jobs (default: all)',
  '--resource <NAME=N>': { help: 'custom resource available to jobs, e.g. license=4', repeatable: true },
  '--device <KIND,K=V>': {
    help: 'device that one job uses at a time, e.g. android,abi=x86_64,env.ANDROID_SERIAL=emulator-5554',
    repeatable: true,
  },
  '--label <K=V>': { help: 'label of this machine, for job constraints', repeatable: true },
  '--isolation <MODE>': {
    help: 'allow only these isolation modes: process, sandbox or image; the first is the default for jobs',
    repeatable: true,
  },
  '--sandbox-path <DIR>': { help: 'let sandboxes read this folder, e.g. with tools in /opt', repeatable: true },
  '--job-user <USER>': "user that jobs run as, if the node runs as root (default: the node's user)",
  '--no-exec': 'disable exec and shell for the jobs on this machine',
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

export type NodeOptions = FlagValues<typeof NODE_FLAGS>;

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
