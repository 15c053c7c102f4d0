import { it } from 'vitest';
import { runLocalScenario } from '../../support/pools/local-scenario.ts';
import { SCENARIO } from '../../support/pools/scenario.ts';

it('runs a pipeline that distributes its tests in a local pool', SCENARIO, () => runLocalScenario({}));
