import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { harmlessEvent } from '../../../../layers/bazel/rules/harmless-event.ts';
import { at, bytesOf, eventsWith, type Field } from './event-bytes.ts';

const harmless = harmlessEvent(['HOME']);
const textOf = (bytes: Uint8Array | null): string => Buffer.from(bytes ?? []).toString();
const expectKept = (given: Field, kept: Field = given): void =>
  expect(textOf(harmless(bytesOf(given)))).toBe(textOf(bytesOf(kept)));

describe('the harmless part of a build event', () => {
  it.each(['hunter2-hunter2', 'qt_0123_AbC-d', '//AbC+dE/f9', 'QWxhZGRpbg=='])('never contains %s', (secret) => {
    for (const event of eventsWith(secret)) {
      const kept = harmless(bytesOf(event));
      expect(kept).not.toBeNull();
      expect(textOf(kept), JSON.stringify(event)).not.toContain(secret.replaceAll('=', ''));
    }
  });

  it.each([
    ['build', 'build'],
    ['//src/...', '//src/...'],
    ['@zlib//:Z', '@zlib//:Z'],
    ['--nobuild', '--nobuild'],
    ['--unknown_switch=true', '--unknown_switch=true'],
    ['--config=ci', '--config=ci'],
    ['--client_env=HOME=/root', '--client_env=HOME=/root'],
    ['--test_env=KEY=value', '--test_env=KEY=***'],
    ['--copt=-DKEY=value', '--copt=***'],
    ['--default_override=1:build:ci=--jobs=50', '--default_override=1:build:ci=--jobs=50'],
    ['--remote_cache=grpcs://me:pw@cache.example:443', '--remote_cache=grpcs://cache.example:443'],
    ['--remote_cache=https://me:12/34@cache.example', '--remote_cache=***'],
    ['--remote_executor=[::1]:8752', '--remote_executor=[::1]:8752'],
  ])('shows the argument %s as %s', (word, kept) => {
    expectKept(at([12, 1], word), at([12, 1], kept));
  });

  it('has no variables of the client', () => {
    expectKept(at([12, 1], '--client_env=PATH=/bin'), [12, []]);
    expectKept(at([5, 4], "--jobs=4 --client_env=A='a b' --config='ci'"), at([5, 4], '--jobs=4 *** --config=ci'));
  });

  it('has both forms of an option', () => {
    const option = (value: string): Field =>
      at(
        [22, 2, 3, 1],
        [
          [1, `--define=${value}`],
          [2, 'define'],
          [3, value],
          [4, 7],
        ],
      );
    expectKept(option('key=value'), option('key=***'));
  });

  it('has the summary of what Bazel printed', () => {
    const summary = '//a:test     PASSED in 0.1s\nINFO: 3 processes: 2 remote cache hit, 1 internal.\n';
    const printed = `DEBUG: rules.bzl:1:1: anything\n${summary.replace('INFO: ', '\u001B[32mINFO: \u001B[0m')}`;
    expectKept(at([3, 2], printed), at([3, 2], summary));
  });

  it.each<[string, Field]>([
    ['the end of the stream', [20, 1]],
    [
      'patterns',
      at(
        [2, 4],
        [
          [1, ':all'],
          [1, 'src/...'],
          [1, '-//third_party:slow'],
        ],
      ),
    ],
    [
      'the user',
      at(
        [16, 1],
        [
          [1, 'BUILD_USER'],
          [2, 'me'],
        ],
      ),
    ],
    [
      'statistics',
      at(
        [23, 1],
        [
          [1, 'process stats'],
          [3, '1 process: 1 internal.'],
        ],
      ),
    ],
    [
      'an output',
      at(
        [15, 1],
        [
          [1, 'a.out'],
          [2, `bytestream://host:1/blobs/${'a'.repeat(64)}/3`],
          [6, 3],
        ],
      ),
    ],
    ['the result of a test', [10, [[5, 1], at([8, 2], 'remote'), at([2, 2], 'file:///out/@a/test.log')]]],
    ['the code of a failure', at([14, 6, 123, 1], 4)],
  ])('has %s', (_, event) => expectKept(event));

  it('is found for any bytes, and is not changed by a second pass', async () => {
    const samples = eventsWith('hunter2-hunter2').map((event) => bytesOf(event));
    const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 });
    const mutated = fc.tuple(fc.constantFrom(...samples), changes).map(([sample, bytes]) => {
      return bytes.reduce((event, [place, byte]) => event.with(place % event.length, byte), sample);
    });
    await fc.assert(
      fc.property(fc.oneof(fc.uint8Array(), mutated), (event) => {
        const kept = harmless(event);
        if (kept !== null) expect(harmless(kept)).toEqual(kept);
      }),
    );
  });
});
