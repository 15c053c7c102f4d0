import type { MessageInitShape } from '@bufbuild/protobuf';
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { timestampMs } from '@bufbuild/protobuf/wkt';
import { z } from 'zod';
import type { Identity } from '../../../../src/access/auth.ts';
import { allowsIn } from '../../../../src/access/grants.ts';
import { INVOCATION_ID } from '../../../../src/base/ids.ts';
import type { InvocationView } from '../../api/invocation-view.ts';
import { checkInput } from '../../../../src/base/check-input.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { shortText } from '../../../../src/base/fields.ts';
import type { InvocationCalls } from '../../member/invocation-calls.ts';
import { harmlessEvent } from '../../rules/harmless-event.ts';
import { type EventBlob, type InvocationFacts, type StoredBuildEvents, NO_EVENTS } from '../../rules/invocation.ts';
import { DEFAULT_NAME } from '../../../../src/jobs/plan.ts';
import type { ClientBlobs } from '../../../../node/blobs/index.ts';
import {
  type AuthenticatedCall,
  GRPC_LIMITS,
  type Metadata,
  registration,
  type ServiceRegistration,
} from '../../../../node/server/grpc/index.ts';
import {
  type OrderedBuildEvent,
  PublishBuildEvent,
  type PublishBuildToolEventStreamRequest,
  type PublishBuildToolEventStreamResponseSchema,
  type PublishLifecycleEventRequest,
} from '../protocol/gen/google/devtools/build/v1/publish_build_event_pb.js';
import { casStore } from '../remote-execution/cas/cas-store.ts';
import { EventBlobs } from './event-blobs.ts';
import { factsOfEvent } from './facts-of-event.ts';
import { inBatches } from './in-batches.ts';

interface BuildEventsDependencies {
  readonly blobs: Pick<ClientBlobs, 'put' | 'putMany' | 'open' | 'missing' | 'folders'>;
  readonly invocations: InvocationCalls;
  /** The names of the client's environment variables whose values are kept in the stored events. */
  readonly clientEnv: readonly string[];
}

type Acknowledgement = MessageInitShape<typeof PublishBuildToolEventStreamResponseSchema>;

/** The build that events belong to, and the caller who reports them. */
interface ReportedBuild {
  readonly id: string;
  readonly project: string;
  readonly identity: Identity;
}

/**
 * The maximum number of tries for an update. A try fails if another node has stored events of the same build meanwhile.
 */
const TRIES = 10;
const namedProject = z.object({ project_id: shortText });

/** Returns Google's PublishBuildEvent service, which Bazel uses with --bes_backend. */
export function buildEventService(dependencies: BuildEventsDependencies): ServiceRegistration {
  const events = new BuildEvents(dependencies);
  return registration({
    service: PublishBuildEvent,
    scopes: { publishLifecycleEvent: 'jobs:write', publishBuildToolEventStream: 'jobs:write' },
    projects: { publishLifecycleEvent: 'projectId', publishBuildToolEventStream: 'projectId' },
    handlers: {
      async publishLifecycleEvent(request, call) {
        await events.noteLifecycle(request, call);
        return {};
      },
      publishBuildToolEventStream: (requests, call) => events.receive(requests, call),
    },
  });
}

/**
 * Stores the events that build tools send. An event is acknowledged once it is stored in a blob and the cluster state
 * refers to it. After an interruption, the tool resends unacknowledged events to any node; those that are already
 * stored are skipped.
 */
class BuildEvents {
  readonly #dependencies: BuildEventsDependencies;
  readonly #blobs: EventBlobs;
  readonly #harmless: (event: Uint8Array) => Uint8Array | null;

  constructor(dependencies: BuildEventsDependencies) {
    this.#dependencies = dependencies;
    const { blobs } = dependencies;
    this.#blobs = new EventBlobs({ blobs, store: casStore(blobs), now: Date.now });
    this.#harmless = harmlessEvent(dependencies.clientEnv);
  }

  /** Stores the events of one stream in batches, and acknowledges them in order. */
  async *receive(
    requests: AsyncIterable<PublishBuildToolEventStreamRequest>,
    call: AuthenticatedCall,
  ): AsyncGenerator<Acknowledgement, void> {
    const batches = inBatches(requests, {
      sizeOf: ({ orderedBuildEvent }) => bazelPayload(orderedBuildEvent)?.length ?? 0,
      maxSize: GRPC_LIMITS.eventBatchBytes,
      waitMs: GRPC_LIMITS.eventBatchMs,
      isLast: ({ orderedBuildEvent }) => orderedBuildEvent?.event?.event.case === 'componentStreamFinished',
      signal: call.signal,
    });
    // Clients may name the project only in their first request.
    let projectId: string | undefined;
    for await (const batch of batches) {
      const events = batch.map(({ orderedBuildEvent }) => expectEvent(orderedBuildEvent));
      projectId ??= batch[0]?.projectId ?? '';
      await this.#storeEvents(
        { id: commonInvocationId(events), project: checkProject(projectId), identity: call.identity },
        events,
        call,
      );
      for (const { streamId, sequenceNumber } of events) yield { streamId, sequenceNumber };
    }
  }

  /** Handles events outside the stream: the start of a build, or its end without a result. */
  async noteLifecycle(
    { buildEvent, projectId }: PublishLifecycleEventRequest,
    { identity }: AuthenticatedCall,
  ): Promise<void> {
    const { event, streamId } = expectEvent(buildEvent);
    const at = event?.eventTime === undefined ? null : timestampMs(event.eventTime);
    const kind = event?.event.case;
    if (at === null || (kind !== 'invocationAttemptStarted' && kind !== 'invocationAttemptFinished')) return;
    const source = { id: checkId(streamId?.invocationId ?? ''), project: checkProject(projectId), identity };
    await this.#updateInvocation(source, async (known) => {
      const isNew = kind === 'invocationAttemptStarted' ? known === null : known?.finishedAt === null;
      if (!isNew) return null;
      return {
        events: keptEvents(known),
        facts: kind === 'invocationAttemptStarted' ? { startedAt: at } : { finishedAt: at },
      };
    });
  }

  async #storeEvents(
    source: ReportedBuild,
    events: readonly OrderedBuildEvent[],
    { metadata }: AuthenticatedCall,
  ): Promise<void> {
    await this.#updateInvocation(source, async (known) => {
      const { last, packs: blobs } = keptEvents(known);
      const fresh = events.filter(({ sequenceNumber }) => Number(sequenceNumber) > last);
      if (fresh.length === 0) return null;
      expectNoGap(fresh, last);
      const payloads = fresh
        .flatMap((event) => bazelPayload(event) ?? [])
        .map((payload) => withoutToken(this.#harmless(payload) ?? throwMalformed(), metadata));
      const facts: InvocationFacts = Object.assign({}, ...payloads.map(factsOfEvent));
      const bytes = delimited(payloads);
      return {
        events: { last: last + fresh.length, packs: await this.#blobs.add(blobs, bytes, source.project) },
        facts,
      };
    });
  }

  /**
   * Reads an invocation, computes an update and proposes it. Starts again if another node has updated it first.
   * @param change returns what to update, given the current state of the invocation, or null for no change
   */
  async #updateInvocation(
    { id, project, identity }: ReportedBuild,
    change: (
      known: InvocationView | null,
    ) => Promise<{ readonly events: StoredBuildEvents; readonly facts: InvocationFacts } | null>,
  ): Promise<void> {
    for (let tried = 1; ; tried += 1) {
      const known = await this.#dependencies.invocations.find(id, project);
      if (known !== null && !allowsIn(identity, 'jobs:write', known.project)) {
        throw new Rejection('forbidden', 'another client reported this invocation');
      }
      const update = await change(known);
      if (update === null) return;
      try {
        return await this.#dependencies.invocations.note(identity, {
          id,
          project,
          after: keptEvents(known).last,
          ...update,
        });
      } catch (error) {
        if (!(error instanceof Rejection) || error.code !== 'conflict' || tried === TRIES) throw error;
      }
    }
  }
}

function keptEvents(known: InvocationView | null): StoredBuildEvents {
  if (known === null) return NO_EVENTS;
  const blobs = known.events.blobs.map(({ hash, size }): EventBlob => ({ blob: `sha256:${hash}`, bytes: size }));
  return { last: known.events.count, packs: blobs };
}

function expectEvent(event: OrderedBuildEvent | undefined): OrderedBuildEvent {
  if (event !== undefined) return event;
  throw new Rejection('invalidRequest', 'the event is missing', { field: 'ordered_build_event' });
}

function throwMalformed(): never {
  throw new Rejection('invalidRequest', 'the event is not a valid message', { field: 'bazel_event' });
}

function expectNoGap(events: readonly OrderedBuildEvent[], last: number): void {
  const gap = events.findIndex(({ sequenceNumber }, at) => Number(sequenceNumber) !== last + 1 + at);
  if (gap === -1) return;
  throw new Rejection('wrongState', `the event ${last + 1 + gap} is missing`, { field: 'sequence_number' });
}

/** Returns the id of the invocation to which all events of one call must belong. */
function commonInvocationId(events: readonly OrderedBuildEvent[]): string {
  const [id = '', ...others] = new Set(events.map(({ streamId }) => streamId?.invocationId ?? ''));
  if (others.length === 0) return checkId(id);
  throw new Rejection('invalidRequest', 'the events of one call must belong to one invocation', {
    field: 'stream_id.invocation_id',
  });
}

function checkId(id: string): string {
  if (INVOCATION_ID.test(id)) return id;
  throw new Rejection('invalidRequest', 'the invocation id is missing or invalid', {
    field: 'stream_id.invocation_id',
  });
}

/**
 * Returns the project for a `--project_id`. Any short text is accepted, because builds pass the id that they had for
 * other servers.
 */
function checkProject(projectId: string): string {
  checkInput(namedProject, { project_id: projectId });
  return projectId === '' ? DEFAULT_NAME : projectId;
}

/** Returns the encoded Bazel event inside an event, or null for an event about the stream itself. */
function bazelPayload(event: OrderedBuildEvent | undefined): Uint8Array | null {
  const content = event?.event?.event;
  return content?.case === 'bazelEvent' ? content.value.value : null;
}

/** Concatenates payloads, each preceded by its length, as in the files that Bazel writes. */
function delimited(payloads: readonly Uint8Array[]): Uint8Array {
  const writer = new BinaryWriter();
  for (const payload of payloads) writer.bytes(payload);
  return writer.finish();
}

/** Overwrites the token of the call with `*` characters in place, in case it is in a field that the filter keeps. */
function withoutToken(bytes: Uint8Array, metadata: Metadata): Uint8Array {
  const [header = ''] = metadata.get('authorization');
  const token = /^bearer +(.+)$/i.exec(String(header))?.[1];
  if (token === undefined) return bytes;
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = text.indexOf(token); at !== -1; at = text.indexOf(token, at + token.length)) {
    text.fill('*', at, at + Buffer.byteLength(token));
  }
  return bytes;
}
