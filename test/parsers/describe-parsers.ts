import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { UsageError } from '../../node/client/usage-error.ts';
import { InvalidConfig } from '../../layers/gitlab/pipelines/config/problem.ts';
import { Fault, Rejection } from '../../src/base/errors.ts';
import { randomRuns } from '../support/random-runs.ts';
import { mutated, randomBytes, type Repetition, repeat, repetitions } from './inputs.ts';

export interface Parser {
  readonly name: string;
  /** Valid input, which shows as much of the grammar as possible. */
  readonly samples: readonly (string | Uint8Array)[];
  /** May return null for input that is not in its format. */
  parse(input: Buffer): unknown;
  /** Repairs the checksum, so that the code after its check is reached. */
  repair?(input: Buffer): Uint8Array;
  /** The limit that all callers apply first, if it is below `LARGE_BYTES`. */
  readonly maxBytes?: number;
  /** The parser's own class of errors for refused input, which all callers handle. */
  readonly refusal?: abstract new (...args: never[]) => Error;
}

const RUNS = randomRuns(100);
const REPETITIONS = randomRuns(30);
const PROBE_BYTES = 2 * 1024;
const LARGE_BYTES = 48 * 1024;
/** The slowest linear parser needs about a second of the thread's processor time for the large input. */
const SUSPECT_CPU_MS = 1500;
/** A parser that is slower gets this many times the input. If it is quadratic, it then hangs for at least 96 s. */
const SUSPECT_FACTOR = 8;
const HANG_MS = 60_000;
/** Far below what a length field could ask for. */
const BUFFER_BYTES_MAX = 16 * 1024 * 1024;

/** Checks that each parser answers any input with a result or a refusal, and neither hangs nor allocates too much. */
export function describeParsers(parsers: readonly Parser[]): void {
  describe.each(parsers)('the parser of $name', (parser) => {
    const samples = parser.samples.map((sample) => Buffer.from(sample));

    test('accepts its samples', async () => {
      for (const sample of samples) expect(await parser.parse(sample), sample.toString()).not.toBeNull();
    });

    test('parses or refuses random and mutated input', async () => {
      const changed = mutated(samples);
      const repaired = changed.map((input) => Buffer.from(parser.repair?.(input) ?? input));
      const inputs = fc.oneof(randomBytes, changed, repaired);
      const before = process.memoryUsage().arrayBuffers;
      const property = fc.property(inputs, (input) => parseOrRefuse(parser, input));
      await fc.assert(property, { numRuns: RUNS });
      expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(RUNS * 1024 * 1024 + BUFFER_BYTES_MAX);
    });

    test('does not hang on long repetitions', async () => {
      const large = Math.min(parser.maxBytes ?? Infinity, LARGE_BYTES);
      const probes: { repetition: Repetition; cpuMs: number }[] = [];
      for (const repetition of await fc.sample(repetitions(samples), { numRuns: REPETITIONS })) {
        const { cpuMs } = await measure(parser, repetition, Math.min(large, PROBE_BYTES));
        probes.push({ repetition, cpuMs });
      }
      // Trying all of them in full size would take minutes. If any is not linear, it is among the slowest.
      const slowest = probes.toSorted((a, b) => b.cpuMs - a.cpuMs).slice(0, randomRuns(1));
      for (const { repetition } of slowest) {
        const { cpuMs, bufferBytes } = await measure(parser, repetition, large);
        expect(bufferBytes, describeRepetition(repetition)).toBeLessThan(BUFFER_BYTES_MAX);
        if (cpuMs > SUSPECT_CPU_MS) await measure(parser, repetition, SUSPECT_FACTOR * large);
      }
    });
  });
}

/** For parsers of text. */
export function text(parse: (input: string) => unknown): Parser['parse'] {
  return (input) => parse(input.toString());
}

/** Cut anywhere, as a network does. */
export async function* inPieces(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  const length = Math.max(7, bytes.length >> 6);
  for (let at = 0; at < bytes.length; at += length) yield bytes.subarray(at, at + length);
}

async function parseOrRefuse(parser: Parser, input: Buffer): Promise<void> {
  try {
    await parser.parse(input);
  } catch (error) {
    const kinds = [Rejection, Fault, UsageError, InvalidConfig, ...(parser.refusal ? [parser.refusal] : [])];
    if (kinds.some((kind) => error instanceof kind) && (error as Error).message !== '') return;
    throw new Error(`${String(error)} for ${JSON.stringify(input.toString('latin1', 0, 300))}`, { cause: error });
  }
}

const watched = { run: (): unknown => null };

/** The time only chooses the inputs to try. @throws if the parser hangs */
async function measure(parser: Parser, repetition: Repetition, bytes: number) {
  const input = repeat(repetition, bytes);
  const buffersBefore = process.memoryUsage().arrayBuffers;
  const cpuBefore = process.threadCpuUsage();
  watched.run = () => parseOrRefuse(parser, input);
  try {
    await (bytes > PROBE_BYTES ? runInNewContext('run()', watched, { timeout: HANG_MS }) : watched.run());
  } catch (error) {
    throw new Error(`failed on ${describeRepetition(repetition)}`, { cause: error });
  }
  const { user, system } = process.threadCpuUsage(cpuBefore);
  return { cpuMs: (user + system) / 1000, bufferBytes: process.memoryUsage().arrayBuffers - buffersBefore };
}

function describeRepetition({ before, unit, after }: Repetition): string {
  const [head, middle, tail] = [before.subarray(-40), unit, after.subarray(0, 40)].map((part) =>
    JSON.stringify(part.toString('latin1')),
  );
  return `${middle} repeated between ${head} and ${tail}`;
}
