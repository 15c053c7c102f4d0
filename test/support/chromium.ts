import { spawnSync } from 'node:child_process';

/** The path of the program, or empty. The build without a user interface needs a quarter less processor time. */
export const CHROMIUM = spawnSync('sh', ['-c', 'command -v chromium-headless-shell || command -v chromium'], {
  encoding: 'utf8',
}).stdout.trim();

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
