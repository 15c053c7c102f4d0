import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import type { BuildResult } from './invocation.ts';

/** The numbers of fields and values in this file are those of Bazel's build_event_stream.proto. */

type Outcome = Pick<BuildResult, 'state' | 'text'>;

const PAYLOAD = { progress: 3, aborted: 4, action: 7, completed: 8, testSummary: 9 } as const;
const ID = { pattern: 4, targetCompleted: 5, actionCompleted: 6, testSummary: 7, targetConfigured: 16 } as const;
/**
 * The id fields under which Bazel can report an aborted target: as a pattern, or while loading, analysing or building.
 */
const ABORTED_TARGETS = [ID.pattern, 10, 19, ID.targetConfigured, 21, ID.targetCompleted];

const NO_RESULT: Outcome = { state: 'incomplete', text: 'no result' };

/** The outcome for each value of Bazel's `TestStatus`. */
const TEST_OUTCOMES: Readonly<Record<number, Outcome>> = {
  1: { state: 'succeeded' },
  2: { state: 'flaky' },
  3: { state: 'timedOut' },
  4: { state: 'failed' },
  6: { state: 'failed', text: 'remote execution failed' },
  7: { state: 'failed', text: 'failed to build' },
  8: { state: 'incomplete', text: 'the build stopped before the test' },
};

/** The outcome for each value of Bazel's `AbortReason`. */
const ABORTED_OUTCOMES: Readonly<Record<number, Outcome>> = {
  1: { state: 'incomplete', text: 'interrupted' },
  2: { state: 'timedOut' },
  3: { state: 'failed', text: 'remote execution failed' },
  4: { state: 'failed', text: 'internal error of Bazel' },
  5: { state: 'failed', text: 'loading failed' },
  6: { state: 'failed', text: 'analysis failed' },
  7: { state: 'skipped' },
  8: { state: 'skipped', text: 'analysis was not requested' },
  9: { state: 'skipped', text: 'building was not requested' },
  10: { state: 'incomplete', text: 'the build stopped before it' },
  11: { state: 'failed', text: 'Bazel ran out of memory' },
};

const decoder = new TextDecoder();

/**
 * Returns the result in an event, or null for the many events that have none. Throws if the event is malformed.
 * @param bytes the encoded message `BuildEvent`
 */
export function resultOfEvent(bytes: Uint8Array): BuildResult | null {
  const event = new Message(bytes);
  const id = event.message(1);
  const labelIn = (field: number): string => id.message(field).text(1);
  if (event.has(PAYLOAD.progress)) {
    const progress = event.message(PAYLOAD.progress);
    const text = progress.text(2) + progress.text(1);
    return text === '' ? null : { kind: 'output', text };
  }
  if (event.has(PAYLOAD.completed)) {
    const state = event.message(PAYLOAD.completed).number(1) === 1 ? 'succeeded' : 'failed';
    const aspect = id.message(ID.targetCompleted).text(2);
    return { kind: 'target', label: labelIn(ID.targetCompleted), state, ...(aspect && { text: `aspect ${aspect}` }) };
  }
  if (event.has(PAYLOAD.testSummary)) {
    return { kind: 'test', label: labelIn(ID.testSummary), ...ofTest(event.message(PAYLOAD.testSummary)) };
  }
  if (event.has(PAYLOAD.action)) {
    return {
      kind: 'action',
      label: id.message(ID.actionCompleted).text(2),
      ...ofAction(event.message(PAYLOAD.action)),
    };
  }
  if (!event.has(PAYLOAD.aborted)) return null;
  const outcome = ABORTED_OUTCOMES[event.message(PAYLOAD.aborted).number(1)] ?? NO_RESULT;
  if (id.has(ID.testSummary)) return { kind: 'test', label: labelIn(ID.testSummary), ...outcome };
  const target = ABORTED_TARGETS.find((field) => id.has(field));
  return target === undefined ? null : { kind: 'target', label: labelIn(target), ...outcome };
}

function ofTest(summary: Message): Omit<BuildResult, 'kind'> {
  const duration = summary.message(12);
  // Earlier versions of Bazel report only milliseconds.
  const durationMs = summary.has(12) ? duration.number(1) * 1000 + duration.number(2) / 1e6 : summary.number(9);
  const outcome = TEST_OUTCOMES[summary.number(5)] ?? NO_RESULT;
  return { ...outcome, durationMs, runs: summary.number(1), cachedRuns: summary.number(6) };
}

/**
 * Returns the outcome of an action. It omits the exit code, for which Bazel reports 1 whatever the program returned.
 */
function ofAction(action: Message): Outcome {
  const state = action.number(1) === 1 ? 'succeeded' : 'failed';
  return { state, text: `${action.text(8) || 'an'} action ${state}` };
}

/** The last value of each field of a protobuf message. A field that is absent has its default value. */
class Message {
  readonly #fields = new Map<number, number | Uint8Array>();

  constructor(bytes: Uint8Array) {
    const reader = new BinaryReader(bytes);
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag();
      if (type === WireType.LengthDelimited) this.#fields.set(field, reader.bytes());
      else if (type === WireType.Varint) this.#fields.set(field, Number(reader.int64()));
      else reader.skip(type, field);
    }
  }

  has(field: number): boolean {
    return this.#fields.has(field);
  }

  number(field: number): number {
    const value = this.#fields.get(field);
    return typeof value === 'number' && Number.isSafeInteger(value) ? value : 0;
  }

  text(field: number): string {
    return decoder.decode(this.#bytes(field));
  }

  message(field: number): Message {
    return new Message(this.#bytes(field));
  }

  #bytes(field: number): Uint8Array {
    const value = this.#fields.get(field);
    return value instanceof Uint8Array ? value : new Uint8Array();
  }
}
