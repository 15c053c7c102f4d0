import { z } from 'zod';
import type { Wire } from '../fields/wire.ts';

export const problemSchema = z
  .object({
    type: z.string(),
    title: z.string(),
    status: z.int(),
    code: z.string().describe('A stable error code that programs can rely on.'),
    detail: z.string(),
    field: z.exactOptional(z.string()),
    limit: z.exactOptional(z.object({ name: z.string(), value: z.number() })),
  })
  .meta({ id: 'Problem' });
/** RFC 9457 problem details. */
export type Problem = Wire<typeof problemSchema>;

export const batchLine = z
  .union([z.object({ id: z.string() }), z.object({ error: problemSchema })])
  .meta({ title: 'BatchLine' });
/** One line of the answer to a batch, in the order of the request. */
export type BatchLine = Wire<typeof batchLine>;
