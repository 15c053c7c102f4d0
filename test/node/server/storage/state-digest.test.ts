import { describe, expect, it } from 'vitest';
import { digestRows } from '../../../../node/server/storage/state-digest.ts';
import type { DatabaseRow } from '../../../../node/server/storage/state-database.ts';
import { encodeRecord } from '../../../../src/state/codec.ts';
import type { QueueRecord } from '../../../../src/state/tables/records.ts';
import { DEFAULT_QUEUE } from '../../../../src/jobs/queue-settings.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { job, jobId } from './state-builders.ts';

const QUEUE: QueueRecord = { ...DEFAULT_QUEUE, index: 7 };

async function digestOf(rows: readonly DatabaseRow[], limit?: number) {
  async function* read() {
    yield* rows;
  }
  return digestRows(read(), async () => undefined, limit);
}

function jobRow(n: number): DatabaseRow {
  return [`f${jobId(n)}`, encodeRecord('job', job(jobId(n), 'failed'))];
}

describe('the digest of records', () => {
  it('does not depend on the order of fields, on absent ones, or on the version that wrote them', async () => {
    const { index, ...settings } = QUEUE;
    const { preemption: _, ...older } = QUEUE;
    const forms = [QUEUE, { index, ...settings }, { ...QUEUE, other: undefined }, older as QueueRecord];
    const digests = await Promise.all(forms.map((form) => digestOf([['qa', encodeRecord('queue', form)]])));
    expect(new Set(digests.map(({ tables }) => tables['queue'])).size).toBe(1);
  });

  it('names the table that differs', async () => {
    const node = { id: 'a' as NodeId, addresses: ['x'], http: null, version: '1' };
    const nodeRow: DatabaseRow = ['na', encodeRecord('node', node)];
    const one = await digestOf([jobRow(1), nodeRow]);
    const other = await digestOf([jobRow(2), nodeRow]);
    expect(other.tables['node']).toBe(one.tables['node']);
    expect(other.tables['job']).not.toBe(one.tables['job']);
  });

  it('covers a limited part of the records, and returns where the next part begins', async () => {
    const rows = [1, 2, 3].map(jobRow);
    const first = await digestOf(rows, 1);
    expect(first).toEqual({ ...(await digestOf(rows.slice(0, 1))), next: rows[1]?.[0] });
    expect((await digestOf(rows.slice(2), 1)).next).toBe('');
  });
});
