import type { Page } from 'playwright-core';

/** Makes a change after the page has sent its next conditional request, and before the node gets it. */
export async function beforeSave(page: Page, change: () => Promise<unknown>): Promise<void> {
  await page.route(/ifIndex=/, (route) => change().then(() => route.continue()), { times: 1 });
}
