import { readFileSync } from 'node:fs';
import { type Browser, chromium, type Page } from 'playwright-core';
import { CHROMIUM } from '../chromium.ts';

export const WIDE = { width: 1440, height: 900 };
export const NARROW = { width: 360, height: 740 };
/** Generous: it only ends what hangs. */
const PATIENCE_MS = 30_000;
const AXE = readFileSync(new URL(import.meta.resolve('axe-core/axe.min.js')), 'utf8');

/** Playwright's own arguments keep the browser from contacting other hosts. */
export function launchBrowser(): Promise<Browser> {
  return chromium.launch({ executablePath: CHROMIUM, args: ['--disable-gpu', '--disable-quic'] });
}

export interface Tab {
  readonly page: Page;
  /** Errors in its console, exceptions, and dialogs that a script opened. */
  readonly errors: string[];
}

/** A tab with cookies of its own. */
export async function openTab(browser: Browser): Promise<Tab> {
  const page = await browser.newPage({ viewport: WIDE, reducedMotion: 'reduce' });
  page.setDefaultTimeout(PATIENCE_MS);
  const errors: string[] = [];
  page.on('console', (message) => {
    if (message.type() === 'error') errors.push(`${message.text()} (${message.location().url})`);
  });
  page.on('pageerror', (error) => errors.push(error.stack ?? error.message));
  page.on('dialog', (dialog) => {
    errors.push(`a script opened a dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  return { page, errors };
}

export async function logIn(page: Page, url: string, token: string, path = ''): Promise<void> {
  await page.goto(`${url}/ui/${path}`);
  await page.getByLabel('Token', { exact: true }).fill(token);
  await page.getByRole('button', { name: 'Log in', exact: true }).click();
  await page.getByRole('navigation', { name: 'Main' }).waitFor({ state: 'attached' });
}

/** The violations that axe-core finds in the part with this selector, and content that is wider than the window. */
export async function faultsOf(page: Page, part?: string): Promise<string[]> {
  if (!(await page.evaluate<boolean>(`'axe' in window`))) await page.evaluate(AXE);
  const options = { resultTypes: ['violations'], rules: { 'target-size': { enabled: true } } };
  const faults = await page.evaluate<
    string[]
  >(`axe.run(${JSON.stringify(part) ?? 'document'}, ${JSON.stringify(options)}).then(({ violations }) =>
    violations.flatMap(({ id, nodes }) => nodes.slice(0, 3).map((node) => [id, node.html.slice(0, 200), node.failureSummary].join(' | '))))`);
  return [...faults, ...(await overflowOf(page))];
}

export async function overflowOf(page: Page): Promise<string[]> {
  const isTooWide = await page.evaluate<boolean>('document.documentElement.scrollWidth > innerWidth');
  return isTooWide ? ['the page scrolls sideways'] : [];
}
