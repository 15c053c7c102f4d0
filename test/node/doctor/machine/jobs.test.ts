import { chmodSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import {
  checkJobSettings,
  isolationFinding,
  type JobFacts,
  limitsFinding,
} from '../../../../node/doctor/machine/jobs.ts';
import { runnerConfigOf } from '../../../../node/server/config/runner-settings.ts';
import { isolationLabels } from '../../../../node/worker/machine/isolation-here.ts';
import { lineOf } from '../../../support/doctor.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';
import { needs } from '../../../support/needs/needs.ts';

const WORKS = { isolations: ['process', 'sandbox'], missing: {} } as const;
const FAILS = { isolations: ['process'], missing: { sandbox: 'install bubblewrap' } } as const;

function facts(changes: Partial<JobFacts>): JobFacts {
  return {
    start: 'quorate up',
    runner: runnerConfigOf({}),
    tried: WORKS,
    running: null,
    failedAtStart: [],
    canKeepInputs: true,
    has: () => false,
    ...changes,
  };
}
const sandbox = (changes: Partial<JobFacts>): string => lineOf(isolationFinding('sandbox', facts(changes)));
const failing = (reason: string, file = ''): string =>
  sandbox({ tried: { isolations: [], missing: { sandbox: reason } }, has: (path) => path === file });

it('a missing isolation is a problem only if --isolation names it', () => {
  expect(sandbox({ tried: FAILS })).toMatch(/^warning/);
  expect(sandbox({ tried: FAILS, runner: runnerConfigOf({ isolation: ['sandbox'] }) })).toMatch(/^problem/);
  expect(sandbox({ runner: runnerConfigOf({ isolation: ['process'] }) })).toMatch(/^skipped/);
});

it('a file system that cannot keep inputs is a warning', () => {
  expect(sandbox({})).toMatch(/^ok/);
  expect(sandbox({ canKeepInputs: false })).toMatch(/^warning: .*again for each job.*--data FOLDER$/);
});

it('a trial that did not end has not passed', () => {
  expect(sandbox({ tried: { isolations: ['process'], missing: {} } })).toMatch(/^skipped/);
});

it('what a running node offers counts more than a trial in the terminal', () => {
  const offering = { labels: isolationLabels(['sandbox']), unenforced: null };
  const lacking = { labels: {}, unenforced: 'its service needs Delegate=yes' };
  expect(sandbox({ running: lacking })).toMatch(/^warning: .*the running node does not offer/);
  expect(sandbox({ failedAtStart: ['sandbox'], start: 'quorate worker' })).toMatch(/^warning: .*kill quorate-worker$/);
  expect(sandbox({ running: offering, tried: FAILS })).toMatch(/^skipped: the running node offers it/);
  expect(lineOf(limitsFinding(facts({ running: lacking })))).toMatch(/^warning: .*systemctl edit quorate$/);
  expect(limitsFinding(facts({ running: offering, tried: { ...WORKS, unenforced: 'no' } })).status).toBe('ok');
});

it('the repair depends on the system', () => {
  expect(failing('install uidmap or shadow-utils')).toMatch(/apt-get install uidmap$/);
  expect(failing('install uidmap or shadow-utils', '/usr/bin/dnf')).toMatch(/dnf install shadow-utils$/);
  expect(failing('Failed to open tun socket in namespace')).toMatch(/modprobe tun$/);
  expect(failing('Failed to open tun socket in namespace', '/.dockerenv')).toMatch(/--device \/dev\/net\/tun …$/);
  expect(failing("Couldn't create user namespace: No space left on device")).toMatch(/sysctl -w user.max_user/);
  expect(failing('bwrap: No permissions to create new namespace', '/.dockerenv')).toMatch(/--privileged …$/);
});

it('one repair lets the user of jobs reach a data folder in a private home', needs('root'), async () => {
  const home = await makeTempFolder('home');
  onTestFinished(() => home.remove());
  chmodSync(home.path, 0o700);
  const machine = { start: 'quorate up', dataDir: join(home.path, 'state/quorate'), keyFiles: [] } as const;
  const trial = mkdtempSync(join(home.path, 'trial-'));
  const lines = async (settings: { jobUser?: string }): Promise<string[]> =>
    (await checkJobSettings(runnerConfigOf(settings), machine, trial)).map(lineOf);
  const opening = `${home.path} $ install -d -m 755 ${home.path}/state`;
  expect(await lines({})).toEqual([expect.stringContaining(`${opening} $ quorate up … --job-user nobody`)]);
  expect(await lines({ jobUser: 'nobody' })).toEqual([expect.stringContaining(opening)]);
  chmodSync(home.path, 0o701);
  expect(await lines({ jobUser: 'nobody' })).toEqual([expect.stringMatching(/^problem: .* \$ install -d/)]);
});

it('no repair turns off an isolation that works, or makes the default weaker', () => {
  const tried = { isolations: ['process', 'sandbox'], missing: { image: 'an unknown cause' } } as const;
  expect(lineOf(isolationFinding('image', facts({ tried })))).toMatch(/--isolation process --isolation sandbox$/);
  const runner = runnerConfigOf({ isolation: ['sandbox', 'process'] });
  expect(sandbox({ runner, tried: { ...FAILS, missing: { sandbox: 'an unknown cause' } } })).toMatch(/--bundle/);
});
