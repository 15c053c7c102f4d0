import type { UsageKind } from '../../../../src/space/kinds.ts';

const KEPT_KINDS: readonly string[] = ['work', 'lasting'] satisfies UsageKind[];

/** Returns the bytes of those parts of a store that never give way. */
export function keptBytesOf(parts: readonly { readonly kind: string; readonly bytes: number }[]): number {
  return parts.reduce((sum, { kind, bytes }) => (KEPT_KINDS.includes(kind) ? sum + bytes : sum), 0);
}
