import { spawnSync } from 'node:child_process';

/** Tests in a browser are skipped where Chromium is not installed. In CI they fail instead. */
export const SKIP_BROWSER_TESTS =
  process.env['TEST_REQUIRE_BROWSER'] === undefined && spawnSync('chromium', ['--version']).status !== 0;

/** The arguments that open a page without a window and without contacting other hosts. */
export function chromiumArguments(profileFolder: string, url: string): string[] {
  return [
    '--headless',
    '--disable-gpu',
    '--disable-quic',
    '--disable-background-networking',
    '--disable-component-update',
    '--disable-sync',
    '--no-first-run',
    // Chromium refuses to start as root with its sandbox.
    ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
    `--user-data-dir=${profileFolder}`,
    url,
  ];
}
