import type { Isolation } from '../../../src/jobs/isolation.ts';
import type { Device } from '../../../src/resources/devices.ts';
import type { Address } from '../../platform/net/address.ts';
import type { MirroredRegistry } from '../../blobs/peers/mirror-port.ts';
import type { LayerSettings } from '../../blobs/port/port.ts';
import type { TlsConfig } from '../../platform/net/tls-config.ts';

/** The configuration of a node, merged from flags, environment, file and the last start on the data folder. */
export interface NodeConfig {
  readonly dataDir: string;
  /** `dev`: a single-node cluster that needs no token on loopback. */
  readonly mode: 'dev' | 'up';
  readonly bootstrap: boolean;
  readonly join: readonly string[];
  readonly http: Address;
  readonly p2p: Address;
  readonly grpc: Address;
  /** Null: the HTTP API is not encrypted. */
  readonly httpTls: TlsConfig | null;
  /** Null: gRPC is not encrypted. */
  readonly grpcTls: TlsConfig | null;
  /** The address at which members exchange blobs. */
  readonly bulk: Address;
  /** Multiaddrs or HOST:PORT under which peers reach this node, if they differ from the bound addresses. */
  readonly advertise: readonly string[];
  /** Host names that the Host header of a request may contain, in addition to the bound one and localhost. */
  readonly allowedHosts: readonly string[];
  /** Origins whose pages may use the API from a browser, in addition to this node's own. */
  readonly allowedOrigins: readonly string[];
  readonly layers: LayerSettings;
  /** Other registries whose images this node may fetch and keep for the cluster. */
  readonly mirrors: readonly MirroredRegistry[];
  readonly runner: RunnerConfig | null;
  /** Whether clients may start commands in the running jobs of this machine. */
  readonly exec: 'allowed' | 'disabled';
  readonly blobs: BlobConfig;
  readonly onStop: 'keepJobs' | 'killJobs';
  readonly logLevel: LogLevel;
  readonly timing: TimingConfig;
}

export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

export interface RunnerConfig {
  /** Null for all CPUs of the machine. */
  readonly cpu: number | null;
  readonly memoryBytes: number | null;
  /** Amounts of custom resources that are no devices. */
  readonly resources: Readonly<Record<string, number>>;
  readonly devices: readonly Device[];
  readonly labels: Readonly<Record<string, string>>;
  /** The ways in which jobs may run here. The first one that needs no image is for jobs that do not choose. */
  readonly isolations: readonly Isolation[];
  /** A name or number. Null: jobs run as the user of the node. */
  readonly jobUser: string | null;
}

export interface BlobConfig {
  /** Space that the blobs of this node may use. */
  readonly spaceBytes: number;
  /** The desired number of copies of each blob. */
  readonly copies: number;
}

export interface TimingConfig {
  readonly tickMs: number;
  readonly electionMs: number;
  readonly heartbeatMs: number;
  /** A runner that cannot renew for this long stops its jobs. */
  readonly leaseMs: number;
  /** The leader declares a runner lost after this long without a renewal; more than `leaseMs`. */
  readonly lostAfterMs: number;
  /** How often the members compare their states. */
  readonly compareMs: number;
}

export const DEFAULT_TIMING: TimingConfig = {
  tickMs: 10,
  electionMs: 400,
  heartbeatMs: 100,
  leaseMs: 10_000,
  lostAfterMs: 15_000,
  compareMs: 10 * 60 * 1000,
};

/** Rewritten at each start as `node.json` in the data folder. */
export interface NodeFile {
  readonly nodeId: string;
  readonly http: string;
  readonly p2p: string;
  readonly grpc: string | null;
  readonly pids: { readonly node: number; readonly runner: number | null };
}
