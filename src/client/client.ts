import { type AnswerOf, Calls, type JsonEndpoint, type RequestOf } from './http/calls.ts';
import { findCluster } from './http/find-cluster.ts';
import { Transport, type ClientTransportOptions } from './http/transport.ts';
import { printWarning, unencryptedToken } from './http/unencrypted-token.ts';
import { pickOptions } from './http/unknown-options.ts';
import { JobTreeClient } from './job-tree/job-tree-client.ts';
import { AuditClient, SecretsClient, TokensClient } from './resources/access-clients.ts';
import { BlobsClient } from './resources/blobs-client.ts';
import { EventsClient } from './resources/events-client.ts';
import { GroupsClient } from './resources/groups-client.ts';
import { JobsClient } from './resources/jobs-client.ts';
import { ClusterClient, PoolsClient, RunnersClient } from './resources/machine-clients.ts';
import { NamesClient } from './resources/names-client.ts';
import { PipelinesClient } from './resources/pipelines-client.ts';
import { InvocationsClient, TestRunsClient } from './resources/result-clients.ts';
import { ProjectsClient, QueuesClient, SchedulesClient } from './resources/scheduling-clients.ts';
import { StorageClient } from './resources/storage-client.ts';

export interface ClientOptions extends Omit<ClientTransportOptions, 'urls'> {
  /**
   * The addresses of one or more nodes, as `https://HOST:PORT` or `http://HOST:PORT`, which are tried in turn. By
   * default the client uses QUORATE_URL and QUORATE_TOKEN. Without them, a web page uses its own origin, and a program
   * uses this machine.
   */
  readonly urls?: readonly string[];
  /** How long a wait or a followed log keeps retrying while no node is reachable. */
  readonly reconnectMs?: number;
  /** A connection that follows a log or events is replaced when nothing has arrived for this long. */
  readonly silentMs?: number;
  /**
   * Called when the token would cross a network unencrypted, when an unknown option is ignored, and when background
   * work fails while nothing reads its results. By default, warnings are printed.
   */
  readonly onWarning?: (message: string) => void;
}

const TRANSPORT_OPTIONS: Readonly<Record<keyof ClientTransportOptions, true>> = {
  urls: true,
  token: true,
  fetch: true,
  answerTimeoutMs: true,
  busyMs: true,
  unreachableMs: true,
  onQuorumWait: true,
};

const DEFAULT_RECONNECT_MS = 60_000;
/** Three times the interval at which a node sends something to keep a followed stream alive. */
const DEFAULT_SILENT_MS = 45_000;

/**
 * A client of the HTTP API for Node and browsers. Any node answers for the whole cluster. When one is unreachable,
 * calls that are safe to repeat are sent to the next address.
 *
 * Every method can reject with:
 * - `ApiError`, if a node refuses the request;
 * - `UnreachableError`, if no node answers;
 * - `OutcomeUnknownError`, if the connection was lost after a request that must not be sent twice;
 * - `ProtocolError`, if the response does not come from a node;
 * - the reason of the given signal, if that aborts.
 */
export class QuorateClient {
  readonly jobs: JobsClient;
  readonly groups: GroupsClient;
  readonly queues: QueuesClient;
  readonly projects: ProjectsClient;
  readonly events: EventsClient;
  readonly schedules: SchedulesClient;
  readonly runners: RunnersClient;
  readonly pools: PoolsClient;
  readonly cluster: ClusterClient;
  readonly tokens: TokensClient;
  readonly secrets: SecretsClient;
  readonly pipelines: PipelinesClient;
  readonly invocations: InvocationsClient;
  readonly testRuns: TestRunsClient;
  readonly blobs: BlobsClient;
  readonly names: NamesClient;
  readonly storage: StorageClient;
  readonly audit: AuditClient;
  readonly jobTree: JobTreeClient;
  readonly #calls: Calls;

  /** @throws TypeError when there is no address or one is not a URL */
  constructor({
    urls,
    reconnectMs = DEFAULT_RECONNECT_MS,
    silentMs = DEFAULT_SILENT_MS,
    onWarning,
    ...options
  }: ClientOptions = {}) {
    // A token is sent only to the addresses that it was given for.
    const cluster = urls === undefined ? findCluster() : { urls };
    const connection = { ...cluster, ...options };
    const calls = new Calls(new Transport(connection), { reconnectMs, warn: onWarning ?? console.warn });
    calls.ignoreOptions(options, pickOptions(options, TRANSPORT_OPTIONS));
    const warning = unencryptedToken(connection);
    if (warning !== null) (onWarning ?? printWarning)(warning);
    this.#calls = calls;
    this.jobs = new JobsClient(calls, { silentMs });
    this.queues = new QueuesClient(calls);
    this.projects = new ProjectsClient(calls);
    this.events = new EventsClient(calls, { silentMs });
    this.groups = new GroupsClient(calls, { jobs: this.jobs, events: this.events });
    this.schedules = new SchedulesClient(calls);
    this.runners = new RunnersClient(calls);
    this.pools = new PoolsClient(calls);
    this.cluster = new ClusterClient(calls);
    this.tokens = new TokensClient(calls);
    this.secrets = new SecretsClient(calls);
    this.pipelines = new PipelinesClient(calls);
    this.invocations = new InvocationsClient(calls);
    this.testRuns = new TestRunsClient(calls);
    this.blobs = new BlobsClient(calls);
    this.names = new NamesClient(calls);
    this.storage = new StorageClient(calls);
    this.audit = new AuditClient(calls, { silentMs });
    this.jobTree = new JobTreeClient(this);
  }

  /** The address of the node that answered last. */
  get url(): string {
    return this.#calls.transport.address.url;
  }

  /**
   * Calls any endpoint that answers with JSON or with nothing, including those that have no method in this client.
   * @param name the method and path of the endpoint, such as `POST /v1/groups/:id/close`
   */
  call<Name extends JsonEndpoint>(name: Name, ...request: RequestOf<Name>): Promise<AnswerOf<Name>> {
    return this.#calls.call(name, ...request);
  }
}
