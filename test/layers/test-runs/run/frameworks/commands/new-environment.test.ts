import { describe, expect, test } from 'vitest';
import { needs } from '../../../../../support/needs/needs.ts';
import { suiteOf } from '../suite-of.ts';

const NOTICE = 'creates a new virtual environment on each worker';
const OUTSIDE = /lacks the framework, so the tests run with \/.*python/;
/** Like Poetry, the launcher creates its environment if that is missing, and may start a program outside of it. */
const FILES = {
  launch: '[ -d env ] || { sleep 0.1 && mkdir env && : >env/pyvenv.cfg; }\nVIRTUAL_ENV=$PWD/env python3 -m unittest',
  'test_a.py': 'import unittest\nclass A(unittest.TestCase):\n    def test_a(self): pass',
};

describe('an environment that a launcher creates on a worker', needs('python'), () => {
  test('is noticed by the listing that has created it', async () => {
    const { framework, list } = await suiteOf(FILES, ['env', 'sh', 'launch', '-m', 'unittest'], { name: 'unittest' });
    await list();
    expect(framework.configured?.().notices).toEqual([expect.stringContaining(NOTICE), expect.stringMatching(OUTSIDE)]);
    await list();
    expect(framework.configured?.().notices).toBeUndefined();
  });

  test('is named after the output of a command that runs whole', async () => {
    const { run } = await suiteOf(FILES, ['sh', 'launch']);
    const { output } = await run();
    expect(output).toContain(NOTICE);
    expect(output).toMatch(OUTSIDE);
    expect((await run()).output).not.toContain(NOTICE);
  });
});
