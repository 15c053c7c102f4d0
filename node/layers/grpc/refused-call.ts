import type { DescMethod } from '@bufbuild/protobuf';
import { isDenial } from '../../../src/access/audit/entry.ts';
import type { Principal } from '../../../src/access/auth.ts';
import type { RefusedRequest } from '../../server/identity/access-notes.ts';

/** The audit entry for a failed call; null if it was not refused for lack of permission. */
export function refusedCall(
  error: unknown,
  { parent, name }: DescMethod,
  { principal, address }: { readonly principal: Principal | null; readonly address: string | null },
): RefusedRequest | null {
  if (!isDenial(error)) return null;
  const action = `${parent.name}.${name}`;
  return { principal, address, action, kind: 'service', object: parent.typeName, code: error.code };
}
