import { navigate, pathTo } from '../routing/location.ts';
import type { Area } from './pages.ts';

/** The key that opens an area after `g`, by the path of the area. */
export const AREA_KEYS: Readonly<Record<string, string>> = {
  '': 'o',
  jobs: 'j',
  pipelines: 'p',
  tests: 't',
  builds: 'b',
  groups: 'g',
  schedules: 's',
  machines: 'm',
  pools: 'l',
  queues: 'q',
  audit: 'a',
};

const SECOND_KEY_MS = 1500;
const KEYS_OFF = 'quorate.keysOff';

/**
 * Returns whether shortcuts without a modifier are on. They disturb speech input, so they can be turned off (WCAG
 * 2.1.4).
 */
export function areKeysOn(): boolean {
  return localStorage.getItem(KEYS_OFF) === null;
}

export function toggleKeys(): void {
  if (areKeysOn()) localStorage.setItem(KEYS_OFF, 'true');
  else localStorage.removeItem(KEYS_OFF);
}

/** Listens for keyboard shortcuts. Returns a function that stops listening. */
export function listenForShortcuts(areas: readonly Area[], open: (dialog: 'jump' | 'keys') => void): () => void {
  let prefixAt = -Infinity;
  const actionOf = ({ key, timeStamp }: KeyboardEvent): (() => void) | undefined => {
    const area = timeStamp - prefixAt < SECOND_KEY_MS ? areas.find(({ path }) => AREA_KEYS[path] === key) : undefined;
    prefixAt = area === undefined && key === 'g' ? timeStamp : -Infinity;
    if (area !== undefined) return () => navigate(pathTo([area.path]));
    const search = document.querySelector<HTMLElement>('main input[type=search]');
    if (key === '/') return () => (search === null ? open('jump') : search.focus());
    if (key === '?') return () => open('keys');
    return key === 'j' || key === 'k' ? () => moveByRows(key === 'j' ? 1 : -1) : undefined;
  };
  const listener = (event: KeyboardEvent): void => {
    const { ctrlKey, metaKey, altKey, key, target } = event;
    const isTyping = target instanceof Element && target.closest('input, textarea, select, dialog') !== null;
    if (event.defaultPrevented || isTyping || altKey) return;
    let action: (() => void) | undefined;
    if (ctrlKey || metaKey) action = key === 'k' ? (): void => open('jump') : undefined;
    else if (areKeysOn()) action = actionOf(event);
    if (action === undefined) return;
    event.preventDefault();
    action();
  };
  addEventListener('keydown', listener);
  return () => removeEventListener('keydown', listener);
}

function moveByRows(step: 1 | -1): void {
  const targetOf = (row: Element): HTMLElement | null => row.querySelector('a') ?? row.querySelector('button');
  const rows = [...document.querySelectorAll('main tbody tr')].filter((row) => targetOf(row) !== null);
  const current = rows.findIndex((row) => row.contains(document.activeElement));
  const next = rows[current === -1 ? 0 : current + step];
  if (next !== undefined) targetOf(next)?.focus();
}
