import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { createTryEnclosure } from '../../../../node/runner/attempts/try-enclosure.ts';
import { plainProcess } from '../../../../node/runner/isolation/plain-process.ts';
import { chooseLauncher } from '../../../../node/runner/launch/choose-launcher.ts';
import { searchProcesses } from '../../../../node/runner/processes/process-search.ts';
import { chooseMakePipe } from '../../../../node/runner/system/make-pipe.ts';
import { silent as logger, tempDataDir } from '../support.ts';

async function openTrials(root: string) {
  const launcher = await chooseLauncher({ logger }, { prefer: 'node' });
  const remover = { remove: () => expect.fail('its files are those of this user') };
  const dependencies = {
    logger,
    launcher,
    remover,
    processes: searchProcesses({ launcher }),
    makePipe: await chooseMakePipe(),
  };
  const tryEnclosure = createTryEnclosure(dependencies, root);
  return (name: string, command: string[]) =>
    tryEnclosure(name, plainProcess, () => ({ isolation: 'process', spec: { command }, env: {} }));
}

it.each([
  [['sh', '-c', 'echo seen | tee $QUORATE_OUTPUTS/file'], null],
  [['sh', '-c', 'echo no mounts >&2; exit 1'], 'no mounts'],
  [['sh', '-c', 'kill -KILL $$'], 'it ended with SIGKILL'],
  [['no-such-program'], 'command not found: no-such-program'],
])('a trial of %j has the problem %j, and leaves no files', async (command, problem) => {
  const root = tempDataDir();
  const tryCommand = await openTrials(root);
  expect(await tryCommand('plain', command)).toEqual(
    problem === null ? { kind: 'succeeded', output: 'seen\n' } : { kind: 'failed', problem },
  );
  expect(readdirSync(root)).toEqual([]);
});

it('trials that run at the same time are different attempts', async () => {
  const tryCommand = await openTrials(tempDataDir());
  const printKey = ['sh', '-c', 'echo $QUORATE_JOB_ID $QUORATE_ATTEMPT'];
  const [one, other] = await Promise.all([tryCommand('one', printKey), tryCommand('other', printKey)]);
  expect(one.kind).toBe('succeeded');
  expect(other.kind).toBe('succeeded');
  expect(one).not.toEqual(other);
});
