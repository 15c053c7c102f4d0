import { describe, it } from 'vitest';
import { delay } from '../support/lab/links.ts';
import { useFaultCluster } from '../support/lab/use-fault-cluster.ts';
import { needs } from '../support/needs/needs.ts';

describe('three nodes whose packets are late, reordered and lost', needs('networks', 'netem'), () => {
  const faults = useFaultCluster({ size: 3 });

  it('stay available', () => faults().run('netem', (run) => run.servesWithLinks(delay)));
});
