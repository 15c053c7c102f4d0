import { expect, it } from 'vitest';
import { decodeDispatchRequest, encodeDispatchRequest } from '../../../../node/server/p2p/dispatch-messages.ts';
import { encodeVersioned } from '../../../../node/platform/messages/versioned.ts';

it.each([
  ['getPosition', 'tellPosition'],
  ['getBulkAddresses', 'tellWhereabouts'],
  ['reportMembers', 'reportMembers'],
] as const)('sends %s under the name that released versions know: %s', (kind, sent) => {
  const bytes = encodeDispatchRequest({ kind });
  expect(bytes).toEqual(encodeVersioned({ kind: sent }));
  expect(decodeDispatchRequest(bytes)).toEqual({ kind });
});
