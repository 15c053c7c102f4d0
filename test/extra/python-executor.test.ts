import { describe, it } from 'vitest';
import { expectPythonTestsToPass } from '../e2e/clients/python-tests.ts';
import { needs } from '../support/needs/needs.ts';
import { useSharedCluster } from '../support/nodes/use-cluster.ts';

const cluster = useSharedCluster({ size: 1 });

describe('the Python executor', needs('pytest', 'pythonTools'), () => {
  it.each(['reuse', 'jobs'])('behaves like ProcessPoolExecutor in the mode %s', (mode) =>
    expectPythonTestsToPass(cluster(), `test_cluster_differential.py::test_a_program_observes_the_same[${mode}]`),
  );

  it('outlives its default lease', () => expectPythonTestsToPass(cluster(), 'test_cluster_leases.py'));
});
