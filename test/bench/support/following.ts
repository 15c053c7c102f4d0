import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { type IncomingMessage, request } from 'node:http';
import { crc32 } from 'node:zlib';
import type { Target } from './raw-connection.ts';

/** A log that is read to its end. */
export interface FollowedLog {
  readonly target: Target;
  readonly job: string;
}

export interface Crowd {
  /** Each follower at the next of them. */
  readonly targets: readonly Target[];
  readonly job: string;
  readonly count: number;
  /** The file that is created once each follower has the first bytes. The job then writes the rest. */
  readonly go: string;
  /** The checksum of everything that the job writes. */
  readonly checksum: number;
}

/**
 * @param source a log, or a command of which the output is read through a pipe. Each line is the nanosecond, by the
 *   machine's clock that does not jump, at which it was written
 * @returns how many milliseconds later each was here
 */
export async function delaysOf(source: FollowedLog | readonly string[]): Promise<readonly number[]> {
  const delays: number[] = [];
  let begun = '';
  for await (const chunk of 'job' in source ? await follow(source) : outputOf(source)) {
    const now = process.hrtime.bigint();
    const lines = `${begun}${String(chunk)}`.split('\n');
    begun = lines.pop() ?? '';
    for (const line of lines) delays.push(Number(now - BigInt(line)) / 1e6);
  }
  return delays;
}

/** @returns after how many milliseconds each follower had all, from when the job was let go on */
export async function followTogether({ targets, job, count, go, checksum }: Crowd): Promise<readonly number[]> {
  let begun = 0;
  let goneOnAt = Number.NaN;
  const onFirst = async (): Promise<void> => {
    begun += 1;
    if (begun < count) return;
    goneOnAt = performance.now();
    await writeFile(go, '');
  };
  const one = async (target: Target): Promise<number> => {
    let sum: number | null = null;
    for await (const chunk of await follow({ target, job })) {
      if (sum === null) await onFirst();
      sum = crc32(chunk as Buffer, sum ?? 0);
    }
    if (sum !== checksum) throw new Error('a follower received other output than the job wrote');
    return performance.now() - goneOnAt;
  };
  const places = Array.from({ length: count }, (_, at) => targets[at % targets.length]);
  return await Promise.all(places.flatMap((target) => (target === undefined ? [] : [one(target)])));
}

function follow({ target: { host, port, token }, job }: FollowedLog): Promise<IncomingMessage> {
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  const path = `/v1/jobs/${job}/logs?follow=true`;
  const call = request({ host, port, path, agent: false, headers: { authorization: `Bearer ${token}` } });
  call.once('error', reject);
  call.once('response', (response) => {
    if (response.statusCode === 200) resolve(response);
    else reject(new Error(`the log was answered with ${response.statusCode}`));
  });
  call.end();
  return promise;
}

function outputOf([program = '', ...args]: readonly string[]) {
  return spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] }).stdout;
}
