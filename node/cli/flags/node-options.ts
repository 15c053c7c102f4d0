import { type Command, Option } from 'commander';
import { LOG_LEVELS } from '../../server/config/config.ts';
import { repeated } from './options.ts';

/** The flags of `up` and `dev`, as parsed; what they hold is checked when a node is started. */
export interface NodeOptions {
  readonly data?: string;
  readonly http?: string;
  readonly httpTlsCert?: string;
  readonly httpTlsKey?: string;
  readonly p2p?: string;
  readonly grpc?: string;
  readonly grpcTlsCert?: string;
  readonly grpcTlsKey?: string;
  readonly join?: readonly string[];
  readonly bootstrap?: true;
  readonly runner?: false;
  readonly cpu?: string;
  readonly memory?: string;
  readonly resource?: readonly string[];
  readonly device?: readonly string[];
  readonly label?: readonly string[];
  readonly isolation?: readonly string[];
  readonly jobUser?: string;
  readonly exec?: false;
  readonly advertise?: readonly string[];
  readonly allowHost?: readonly string[];
  readonly allowOrigin?: readonly string[];
  readonly allowFetch?: readonly string[];
  readonly mirror?: readonly string[];
  readonly cacheProperty?: readonly string[];
  readonly allowClientEnv?: readonly string[];
  readonly killJobs?: true;
  readonly bulk?: string;
  readonly blobSpace?: string;
  readonly blobCopies?: string;
  readonly logLevel?: string;
  readonly config?: string;
  readonly json?: true;
  readonly tick?: string;
  readonly election?: string;
  readonly heartbeat?: string;
  readonly runnerLease?: string;
  readonly runnerLostAfter?: string;
  readonly compareState?: string;
}

export function nodeOptions(command: Command): void {
  command
    .option('--data <DIR>', 'the folder that holds everything of this node')
    .option('--http <HOST:PORT>', 'where the API listens (127.0.0.1:8750)')
    .option('--http-tls-cert <FILE>', 'the certificate of the API in PEM, with its chain (not encrypted)')
    .option('--http-tls-key <FILE>', 'its private key')
    .option('--p2p <HOST:PORT>', 'where other nodes reach this one (127.0.0.1:8751)')
    .option('--grpc <HOST:PORT>', 'where gRPC listens (127.0.0.1:8752)')
    .option('--grpc-tls-cert <FILE>', 'the certificate of gRPC in PEM, with its chain (not encrypted)')
    .option('--grpc-tls-key <FILE>', 'its private key')
    .option('--join <TOKEN>', 'join a cluster with a join token, or @FILE that holds one; may be repeated', repeated)
    .option('--bootstrap', 'make a new cluster in an empty data folder')
    .option('--no-runner', 'run no jobs on this machine')
    .option('--cpu <N>', 'processors that jobs may take (all)')
    .option('--memory <SIZE>', 'memory that jobs may take (all)')
    .option('--resource <NAME=N>', 'a custom resource that jobs may take, as license=4; may be repeated', repeated)
    .option(
      '--device <KIND,K=V>',
      'a device for one job at a time, as android,abi=x86_64,env.ANDROID_SERIAL=emulator-5554; may be repeated',
      repeated,
    )
    .option('--label <K=V>', 'a label of this machine for constraints; may be repeated', repeated)
    .option(
      '--isolation <WAY>',
      'how jobs may run here: process, sandbox or image; the first is the default; may be repeated (all)',
      repeated,
    )
    .option('--job-user <USER>', 'the user as which jobs run, for a node that runs as root (that of the node)')
    .option('--no-exec', 'let nobody start commands or shells in the running jobs of this machine')
    .option(
      '--advertise <ADDR>',
      'the address at which other nodes reach this one, as HOST:PORT; may be repeated',
      repeated,
    )
    .option('--allow-host <NAME>', 'a name that requests may address this node by; may be repeated', repeated)
    .option('--allow-origin <ORIGIN>', 'whose pages may use the API from a browser; may be repeated', repeated)
    .option('--allow-fetch <HOST>', 'what Bazel may have fetched from, as *.example.com; may be repeated', repeated)
    .option(
      '--mirror <REGISTRY>',
      'another registry whose images the cluster fetches once and keeps, as docker.io; may be repeated',
      repeated,
    )
    .option(
      '--cache-property <NAME>',
      "a platform property of Bazel's actions that only separates cache entries; may be repeated",
      repeated,
    )
    .option(
      '--allow-client-env <NAME>',
      "a variable of Bazel's clients that is kept with the events of a build; may be repeated",
      repeated,
    )
    .option('--kill-jobs', 'end the jobs of this machine when the node is stopped')
    .option('--bulk <HOST:PORT>', 'where other nodes get and give blobs (beside --p2p, 8753)')
    .option('--blob-space <SIZE>', 'what blobs may take of the disk (64GiB)')
    .option('--blob-copies <N>', 'how many nodes have each blob, the same on all (2)')
    .addOption(new Option('--log-level <LEVEL>', 'what is logged, to standard error').choices(LOG_LEVELS))
    .option('--config <FILE>', 'a JSON file with settings, named as the flags in camelCase')
    .option('--json', 'print the addresses in JSON when the node is ready');
  const timing = [
    new Option('--tick <DURATION>', 'the step of the consensus clock (10ms)'),
    new Option('--heartbeat <DURATION>', 'how often a leader sends heartbeats (100ms)'),
    new Option('--election <DURATION>', 'how long a leader may be silent (400ms)'),
    new Option('--runner-lease <DURATION>', 'how long a runner goes on without hearing from the leader (10s)'),
    new Option('--runner-lost-after <DURATION>', 'when a silent runner is lost; longer than its lease (15s)'),
    new Option('--compare-state <DURATION>', 'how often the members compare their states (10m)'),
  ];
  for (const option of timing) command.addOption(option.helpGroup('Timing, the same on all nodes:'));
}
