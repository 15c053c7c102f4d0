import { spawnSync } from 'node:child_process';
import { delimiter, dirname, join } from 'node:path';
import type { TestProject } from 'vitest/node';
import { describeNeed, isMet } from '../support/needs/requirements.ts';
import { PYTHON, TOOLS, TOOLS_PATH } from '../support/needs/tools-folder.ts';
import { LONG_LEASE, TestCluster } from '../support/nodes/cluster.ts';

/** These have Node.js and the frameworks, and a sandbox would hide them. */
const FRAMEWORK_FOLDERS = [TOOLS, join(import.meta.dirname, '../../node_modules')];

/** The workers of tests that run side by side must all fit, also on a small machine. */
const PROCESSORS = 16;

/**
 * The global setup of the project `sandboxes`. All files share one node, because uploading the virtual environment to
 * a new one takes most of a minute.
 * @returns what ends the cluster
 */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  if (!isMet('sandboxes')) throw new Error(`this machine has no sandboxes, which need ${describeNeed('sandboxes')}`);
  const rust = rustupPrograms();
  // Jobs inherit the PATH of their node.
  process.env['PATH'] = [...TOOLS_PATH, ...rust, process.env['PATH']].join(delimiter);
  const folders = [...FRAMEWORK_FOLDERS, ...rust.map(dirname), ...hiddenPython()];
  const shown = folders.flatMap((folder) => ['--sandbox-path', folder]);
  const cluster = await TestCluster.start({ size: 1, flags: [...LONG_LEASE, '--cpu', String(PROCESSORS), ...shown] });
  await cluster.settled();
  await cluster.untilOffered('sandbox');
  project.provide('sandboxCluster', { url: (await cluster.urls()).join(), token: await cluster.adminToken() });
  return () => cluster.close();
}

/** The folder `bin` of the active toolchain, if there is one. The proxies of rustup need the user's home folder. */
function rustupPrograms(): readonly string[] {
  const { status, stdout } = spawnSync('rustup', ['which', 'cargo'], { encoding: 'utf8' });
  return status === 0 ? [dirname(stdout.trim())] : [];
}

/** The installation of Python that tox and nox run on, unless it is the system's, which every sandbox sees. */
function hiddenPython(): readonly string[] {
  const { status, stdout } = spawnSync(PYTHON, ['-c', 'import sys; print(sys.base_prefix)'], { encoding: 'utf8' });
  return status === 0 && !stdout.startsWith('/usr') ? [stdout.trim()] : [];
}
