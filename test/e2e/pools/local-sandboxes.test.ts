import { it } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { runLocalScenario } from '../../support/pools/local-scenario.ts';
import { SCENARIO } from '../../support/pools/scenario.ts';

it("runs a team's pipeline in the sandboxes of a local pool", { ...SCENARIO, ...needs('sandboxes') }, () =>
  runLocalScenario({ isolation: ['process', 'sandbox'] }),
);
