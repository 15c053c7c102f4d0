import { AUDIT_CHAINS, type AuditChain, ofEachChain } from './entry.ts';

/** A place in all chains: the number of an entry in each, as text with dots between them, in the order of `AUDIT_CHAINS`. */
export type AuditPosition = Readonly<Record<AuditChain, number>>;

const NUMBER = /^\d{1,15}$/;

export function parseAuditPosition(text: string): AuditPosition | null {
  const numbers = text.split('.');
  if (numbers.length !== AUDIT_CHAINS.length || !numbers.every((number) => NUMBER.test(number))) return null;
  return ofEachChain((chain) => Number(numbers[AUDIT_CHAINS.indexOf(chain)]));
}

export function formatAuditPosition(position: AuditPosition): string {
  return AUDIT_CHAINS.map((chain) => position[chain]).join('.');
}
