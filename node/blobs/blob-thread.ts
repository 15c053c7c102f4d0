import { type MessagePort, workerData } from 'node:worker_threads';
import { type Logger, pino } from 'pino';
import type { DigestFunction, WantedBlob } from '../../src/content/cas/digest.ts';
import type { Address } from '../platform/net/address.ts';
import type { TlsConfig } from '../platform/net/tls-config.ts';
import { connectToParent } from '../platform/threads/thread-calls.ts';
import type { BucketLog } from './api/bucket.ts';
import type { JobTreesOptions, JobTreeStore, TreeBlobs } from './api/job-trees.ts';
import type { ReadDiscards } from './api/result-store.ts';
import { BlobHost, type BlobHostOptions } from './blob-host.ts';
import type { FreeIdle } from './local/bounded-release.ts';
import type { ReleaseNames } from './local/eviction.ts';
import type { ContentNeed } from './needed/needs.ts';
import { type SentChange, StagedNeeds } from './needed/staged-needs.ts';

export interface BlobThreadData extends BlobHostOptions {
  readonly trees: Omit<JobTreesOptions, 'outputBytes'>;
  readonly logLevel: string;
}

/** What the blob thread serves to the main thread. */
export interface BlobThreadCalls {
  readonly host: BlobHost;
  readonly trees: JobTreeStore;
  /**
   * Resolves once the store is open.
   * @throws as `BlobHost.open`
   */
  ready(): Promise<void>;
  /** Receives a part of a long list of needs: see `StagedNeeds.add`. */
  stageNeeds(from: number, needs: readonly ContentNeed[]): void;
  /** Passes each change to `NeededBlobs.change`. */
  needAll(changes: readonly SentChange[]): void;
  /**
   * Calls `ClientBlobs.missing` with the blobs that these parallel lists describe, and returns the positions of the
   * missing ones.
   */
  missingAt(functions: DigestFunction[], hashes: string[], sizes: (number | null)[]): Promise<readonly number[]>;
  /**
   * Starts the gRPC server.
   * @param core the port on which the main thread answers the calls of the gRPC server
   * @throws as `listenError`
   */
  serveGrpc(options: GrpcEdgeOptions, core: MessagePort): Promise<{ readonly port: number }>;
  close(): Promise<void>;
}

/** What the main thread serves to the blob thread. */
export interface MainThreadCalls {
  /** Writes a line of JSON to the node's log. */
  log(line: string): void;
  readonly releaseNames: ReleaseNames;
  readonly freeIdle: FreeIdle;
  readonly bucketLog: BucketLog;
  readonly readDiscards: ReadDiscards;
}

/** The configuration of the gRPC server. */
export interface GrpcEdgeOptions extends LayerSettings {
  readonly listen: Address;
  readonly tls: TlsConfig | null;
}

/** What an administrator allows clients of other systems. */
export interface LayerSettings {
  /** Hosts from which files may be fetched for clients; empty to disable fetching. */
  readonly fetchHosts: readonly string[];
  /** Platform properties of actions that only separate cache entries. */
  readonly cacheProperties: readonly string[];
  /** Environment variables of clients that are kept in the events of their builds. */
  readonly clientEnv: readonly string[];
}

interface GrpcServer {
  readonly port: number;
  close(): Promise<void>;
}

export type StartGrpc = (
  dependencies: { readonly host: BlobHost; readonly logger: Logger },
  core: MessagePort,
  options: GrpcEdgeOptions,
) => Promise<GrpcServer>;

/** The other parts of a node that run in the blob thread, because they move the bytes of blobs. */
export interface BlobThreadParts {
  readonly openTrees: (blobs: TreeBlobs, options: JobTreesOptions) => Promise<JobTreeStore>;
  readonly startGrpc: StartGrpc;
}

/**
 * Runs the thread in which the bytes of blobs are read, hashed, written and sent, so that this work never delays
 * consensus.
 */
export function runBlobThread({ openTrees, startGrpc }: BlobThreadParts): void {
  const data = workerData as BlobThreadData;
  const main = connectToParent<MainThreadCalls>();
  const logger = pino({ level: data.logLevel, base: null }, { write: (line: string) => main.notify('log', line) });
  main.serveLazily(async (): Promise<BlobThreadCalls> => {
    const host = await BlobHost.open(data, logger);
    const trees = await openTrees(host.treeBlobs, { ...data.trees, outputBytes: data.capacityBytes });
    host.space.releaseNamesWith((...request) => main.remote.releaseNames(...request));
    host.space.freeIdleWith((...request) => main.remote.freeIdle(...request));
    host.bucket.useBucketLog(main.remote.bucketLog);
    host.results.readDiscardsWith((after) => main.remote.readDiscards(after));
    const staged = new StagedNeeds();
    let grpc: GrpcServer | null = null;
    return {
      host,
      trees,
      async ready() {},
      stageNeeds: (from, needs) => staged.add(from, needs),
      needAll(changes) {
        for (const change of changes) host.space.needed.change(staged.resolve(change));
      },
      async missingAt(functions, hashes, sizes) {
        const names = functions.map((by, at): WantedBlob => {
          const hash = hashes[at] ?? '';
          const size = sizes[at] ?? null;
          return size === null ? { function: by, hash } : { function: by, hash, size };
        });
        const missing = new Set(await host.store.missing(names));
        return names.flatMap((name, at) => (missing.has(name) ? [at] : []));
      },
      async serveGrpc(options, core) {
        grpc = await startGrpc({ host, logger }, core, options);
        return { port: grpc.port };
      },
      async close() {
        await grpc?.close();
        await host.close();
      },
    };
  });
}
