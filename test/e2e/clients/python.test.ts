import { describe, it } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { expectPythonTestsToPass } from './python-tests.ts';

const cluster = useSharedCluster({ size: 1 });

describe('the installed Python client', needs('pytest', 'pythonTools', 'pythonLibraries', 'sandboxes'), () => {
  it('passes its tests with a cluster', () => expectPythonTestsToPass(cluster(), 'test_cluster.py'));

  it('lets no call see what another has done', () => expectPythonTestsToPass(cluster(), 'test_cluster_isolation.py'));

  it('behaves like ProcessPoolExecutor', () =>
    expectPythonTestsToPass(cluster(), 'test_cluster_differential.py::test_a_program_observes_the_same[default]'));
});
