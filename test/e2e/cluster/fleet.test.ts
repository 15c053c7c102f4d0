import { expect, it, onTestFinished } from 'vitest';
import { fleet } from '../../bench/workers/fleet.ts';

/** With this election timeout, a busy test machine does not change the leader. */
const SIZES: Readonly<Record<string, number>> = { real: 2, simulated: 15, jobs: 400, jobMs: 100, electionMs: 3_000 };

it('gives each job one result although the leader is killed, and a third of the workers disappear and return', async () => {
  const progress: string[] = [];
  onTestFinished(({ task }) => {
    if (task.result?.state === 'fail') process.stderr.write(progress.join('\n'));
  });
  const [[, , jobs, , lost] = []] = await fleet.measure({
    rounds: 1,
    scaled: (count) => count,
    size: (name, otherwise) => SIZES[name] ?? otherwise,
    progress: (text) => progress.push(text),
    removeAtTheEnd: (folder) => onTestFinished(() => folder.remove()),
  });
  expect(jobs).toBe('400');
  expect(Number(lost)).toBeGreaterThan(0);
});
