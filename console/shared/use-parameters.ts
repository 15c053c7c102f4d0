import { useLocation } from '../routing/location.ts';

/** The parameters of the address that have a value. */
export function useParameters(): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries([...useLocation().searchParams].filter(([, value]) => value !== ''));
}
