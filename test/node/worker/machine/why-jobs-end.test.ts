import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { whyJobsEnd } from '../../../../node/worker/machine/why-jobs-end.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';

/** @param answers of systemctl, by its arguments */
async function why(pid: number, files: Record<string, string>, answers: Record<string, string> = {}) {
  const temp = await makeTempFolder('surroundings');
  onTestFinished(() => temp.remove());
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(temp.path, path)), { recursive: true });
    await writeFile(join(temp.path, path), text);
  }
  return whyJobsEnd({ pid, root: temp.path, systemctl: async (...args) => answers[args.join(' ')] ?? '' });
}

it.each([
  [1, 'node', '', true],
  [7, 'tini', '7 31 ', true],
  [7, 'docker-init', '7 ', true],
  [31, 'tini', '7 31 ', false],
  [7, 'bash', '7 ', false],
])('knows whether the container ends with process %i below %s', async (pid, init, children, ends) => {
  const files = { 'proc/1/comm': `${init}\n`, 'proc/1/task/1/children': children };
  expect(await why(pid, files)).toBe(ends ? 'the container ends with the node' : null);
});

const inGroup = (lines: string) => ({ 'run/systemd/system': '', 'proc/self/cgroup': lines });
const SHOW = 'show --property=KillMode,MainPID,ActiveState -- q.service';

it.each([
  ['KillMode=process\nMainPID=7\nActiveState=deactivating\n', false],
  ['KillMode=control-group\nMainPID=7\nActiveState=active\n', true],
  ['KillMode=mixed\nMainPID=6\nActiveState=deactivating\n', true],
  ['KillMode=control-group\nMainPID=77\nActiveState=active\n', false],
  ['', false],
])('knows whether systemd kills the jobs of a unit with %j', async (shown, ends) => {
  const expected = ends ? 'systemd ends all processes of q.service' : null;
  for (const [manager, groups] of [
    ['--system', '0::/system.slice/q.service/node\n'],
    ['--system', '4:memory:/\n1:name=systemd:/system.slice/q.service\n'],
    ['--user', '0::/user.slice/user-1000.slice/user@1000.service/app.slice/q.service\n'],
  ] as const) {
    expect(await why(7, inGroup(groups), { [`${manager} ${SHOW}`]: shown })).toBe(expected);
  }
});

it('knows that the machine shuts down, and asks only a systemd that runs', async () => {
  const answers = { 'is-system-running': 'stopping\n' };
  expect(await why(7, inGroup('0::/\n'), answers)).toBe('the machine is shutting down');
  expect(await why(7, inGroup('0::/\n'), { 'is-system-running': 'degraded\n' })).toBeNull();
  expect(await why(7, {}, answers)).toBeNull();
});
