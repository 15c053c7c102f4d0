import { describe, expect, it } from 'vitest';
import type { Command } from '../../../../src/state/proposal.ts';
import { LOGS_PER_ARCHIVE } from '../../../../src/state/commands/logs.ts';
import { copiedLogKey, logKey } from '../../../../src/state/tables/records.ts';
import { archiveLogs, jobId, LOCAL, TestReplica } from '../../builders.ts';

const PACK = `sha256:${'a'.repeat(64)}`;

const stored = (replica: TestReplica, n: number) => replica.disk.get(`log ${logKey(jobId(n), 1)}`)?.value;

describe('logs that are archived', () => {
  it('are consecutive in their blob', () => {
    const replica = TestReplica.founded();
    expect(replica.system(archiveLogs(PACK, 5, 1, 2))).toEqual([{ ok: true }]);
    const sizes = { blob: PACK, times: 5, stdout: 5, stderr: 5 };
    expect(stored(replica, 1)).toEqual({ ...sizes, at: 0 });
    expect(stored(replica, 2)).toEqual({ ...sizes, at: 15 });
  });

  it('have the last reported location', () => {
    const replica = TestReplica.founded();
    replica.system(archiveLogs(PACK, 5, 1), archiveLogs(PACK, 7, 1));
    expect(stored(replica, 1)).toMatchObject({ stdout: 7 });
  });

  it('are kept beside the copy of another machine, which may arrive later and be incomplete', () => {
    const replica = TestReplica.founded();
    const copy = { ...archiveLogs(PACK, 5, 1), copied: true } as Command;
    expect(replica.system(archiveLogs(PACK, 7, 1), copy)).toEqual([{ ok: true }, { ok: true }]);
    expect(stored(replica, 1)).toMatchObject({ stdout: 7 });
    expect(replica.disk.get(`log ${copiedLogKey(jobId(1), 1)}`)?.value).toMatchObject({ stdout: 5 });
  });

  it('use no memory and cause no events', () => {
    const replica = TestReplica.founded();
    replica.system(archiveLogs(PACK, 5, 1));
    expect(replica.last.events).toEqual([]);
    replica.reload();
    expect(stored(replica, 1)).toMatchObject({ stdout: 5 });
  });

  it('are reported only by the cluster itself, with a limit per command', () => {
    const replica = TestReplica.founded();
    expect(replica.propose(LOCAL, [archiveLogs(PACK, 1, 1)])).toMatchObject([{ ok: false, code: 'forbidden' }]);
    const tooMany = archiveLogs(PACK, 1, ...Array.from({ length: LOGS_PER_ARCHIVE + 1 }, (_, n) => n));
    expect(replica.system(tooMany)).toMatchObject([{ ok: false, code: 'invalidRequest' }]);
  });
});
