import { pino } from 'pino';
import { expect, it } from 'vitest';
import { NodeWarnings } from '../../../../node/platform/node-warnings.ts';
import { checkBulkPort } from '../../../../node/server/blobs/check-bulk-port.ts';

it.each([
  [8753, 8753, []],
  [0, 40_000, []],
  [8753, 40_000, ['bulkPortInUse']],
])('a node with the port %i for blobs that listens on %i has the warnings %j', async (port, used, codes) => {
  const warnings = new NodeWarnings(pino({ level: 'silent' }));
  const blobs = { bulkAddresses: async () => ({ addresses: [`/ip4/127.0.0.1/tcp/${used}`], store: 's' }) };
  await checkBulkPort({ blobs, warnings }, port);
  expect(warnings.list().map(({ code }) => code)).toEqual(codes);
});
