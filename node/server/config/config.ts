import type { MirroredRegistry } from '../../blobs/index.ts';
import type { LayerSettings } from '../../blobs/blob-thread.ts';
import type { Address } from '../../platform/net/address.ts';
import type { TlsConfig } from '../../platform/net/tls-config.ts';
import type { Engines } from '../../pools/index.ts';
import type { RunnerConfig } from '../../worker/index.ts';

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
  /** The certificate of the HTTP API, or null if that is not encrypted. */
  readonly httpTls: TlsConfig | null;
  /** The certificate of the gRPC server, or null if that is not encrypted. */
  readonly grpcTls: TlsConfig | null;
  /** The address at which members exchange blobs. */
  readonly bulk: Address;
  /** Multiaddrs or HOST:PORT under which peers reach this node, if they differ from the bound addresses. */
  readonly advertise: readonly string[];
  /** The URL at which clients reach the HTTP API of this node; null to derive it from the bound address. */
  readonly httpUrl: string | null;
  /** Host names that the Host header of a request may contain, in addition to the bound one and localhost. */
  readonly allowedHosts: readonly string[];
  /** Origins whose pages may use the API from a browser, in addition to this node's own. */
  readonly allowedOrigins: readonly string[];
  readonly layers: LayerSettings;
  /** Other registries whose images this node may fetch and keep for the cluster. */
  readonly mirrors: readonly MirroredRegistry[];
  /** The engines that this member may use. It manages only the pools that name one of them. */
  readonly engines: Engines;
  readonly runner: RunnerConfig | null;
  /** Whether clients may start commands in the running jobs of this machine. */
  readonly exec: 'allowed' | 'disabled';
  readonly blobs: BlobConfig;
  readonly onStop: 'keepJobs' | 'killJobs';
  /** Whether the start of a new cluster prints the tokens, or only their file names, for output that goes to a log. */
  readonly firstTokens: 'values' | 'files';
  readonly logLevel: LogLevel;
  readonly timing: TimingConfig;
  readonly history: SettingsHistory;
  /** The variables that `traceVariables` returns, or null if traces are off. */
  readonly traces: ReadonlyMap<string, string> | null;
}

/** How the settings of this start relate to those of the last one. */
export interface SettingsHistory {
  /**
   * What became of the last start's settings. `unknown`: an earlier version did not store them, or they cannot be read.
   */
  readonly last: 'none' | 'unknown' | 'used' | 'replaced';
  /** A sentence for each protection that was dropped when the settings were last replaced. */
  readonly dropped: readonly string[];
  /** What the data folder stores for the next start. It contains no tokens or keys. */
  readonly next: Readonly<Record<string, unknown>>;
  /** The settings that `next` replaces, now or at an earlier start. The record is empty if there were none. */
  readonly previous: Readonly<Record<string, unknown>>;
}

/** The default number of copies of each blob in the cluster. */
export const DEFAULT_BLOB_COPIES = 2;

export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

export interface BlobConfig {
  /** The number of bytes that the blobs of this node may use. */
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
