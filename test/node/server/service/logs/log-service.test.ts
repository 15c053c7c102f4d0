import { describe, expect, it } from 'vitest';
import { encodeLogPiece, OPEN } from '../../../../../node/server/p2p/open-messages.ts';
import { JobWatch } from '../../../../../node/server/service/jobs/job-watch.ts';
import {
  type JobLogQuery,
  LogService,
  type LogServiceDependencies,
} from '../../../../../node/server/service/logs/log-service.ts';
import { Fault } from '../../../../../src/base/errors.ts';
import type { NodeId } from '../../../../../src/base/ids.ts';
import type { Job } from '../../../../../src/jobs/job.ts';
import { jobId, R1 } from '../../../../src/builders.ts';
import { testMember } from '../../../../support/test-member.ts';

const ID = jobId(1);
const FROM_FIRST: JobLogQuery = {
  stream: 'both',
  follow: true,
  tail: null,
  attempt: null,
  from: { attempt: 1, stdout: 0, stderr: 0 },
};

/** A job with so many attempts at another machine, which has the log of the second alone. */
function serviceFor(attempts: number): LogService {
  const past = Array.from({ length: attempts }, (_, at) => ({
    attempt: at + 1,
    runner: R1,
    state: 'ended',
    startedAt: 1,
    endedAt: 2,
  }));
  const job = { id: ID, state: 'succeeded', finalAt: 3, past } as unknown as Job;
  const network = {
    async *open(_to: NodeId, body: Uint8Array) {
      const request = OPEN.decode(body);
      if (request.kind !== 'log' || request.attempt !== 2) throw new Fault('logUnavailable', 'it is gone');
      if (request.from.stdout > 0) return;
      yield encodeLogPiece({ stream: 'stdout', at: new Date(0).toISOString(), data: Buffer.from('second'), offset: 0 });
    },
  };
  return new LogService(
    testMember({
      self: 'self' as NodeId,
      replica: { barrier: async () => undefined, state: { jobs: new Map() } },
      network,
    }),
    {
      jobs: { get: async () => job, findLog: async () => null },
      watch: new JobWatch(),
    } as unknown as LogServiceDependencies,
  );
}

async function read(service: LogService, query: JobLogQuery): Promise<string> {
  let text = '';
  for await (const { data } of await service.read(ID, query, new AbortController().signal)) {
    text += Buffer.from(data).toString();
  }
  return text;
}

describe('a reader that follows a job', () => {
  it('reads its next attempt when the log of one is lost with its machine', async () => {
    expect(await read(serviceFor(2), FROM_FIRST)).toBe('second');
  });

  it('gets an error for a lost log if no attempt follows, or if it asked for that attempt', async () => {
    const lost = { code: 'logUnavailable' };
    await expect(read(serviceFor(1), FROM_FIRST)).rejects.toMatchObject(lost);
    await expect(read(serviceFor(2), { ...FROM_FIRST, attempt: 1 })).rejects.toMatchObject(lost);
  });
});
