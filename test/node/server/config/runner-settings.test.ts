import { expect, it, onTestFinished, vi } from 'vitest';
import { runnerConfigOf } from '../../../../node/server/config/runner-settings.ts';
import { privilegeObstacle } from '../../../../node/worker/machine/isolation-here.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';

it('a machine runs privileged services only with --privileged, images and root', () => {
  const spec: JobSpec = { command: [], image: 'docker', services: [{ image: 'docker', privileged: true }] };
  const uid = vi.spyOn(process, 'getuid').mockReturnValue(0);
  onTestFinished(() => uid.mockRestore());
  expect(privilegeObstacle(spec, runnerConfigOf({ privileged: true }))).toBeNull();
  expect(privilegeObstacle(spec, runnerConfigOf({}))).toMatchObject({ kind: 'missing' });
  expect(() => runnerConfigOf({ labels: { 'isolation.privileged': 'yes' } })).toThrow('only --privileged');
  expect(() => runnerConfigOf({ privileged: true, isolation: ['sandbox'] })).toThrow('--isolation image');
  uid.mockReturnValue(1000);
  expect(() => runnerConfigOf({ privileged: true })).toThrow('as root');
});
