import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { SYSTEM } from '../../../src/access/auth.ts';
import { PROJECT_SCOPES } from '../../../src/access/grants.ts';
import type { TokenId } from '../../../src/base/ids.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { COMMANDS } from '../../support/state-layers.ts';
import { bearer, createToken, groupId, jobId, LOCAL, TestReplica } from '../builders.ts';

it('applies any proposal to its end, whatever its commands contain', async () => {
  const replica = TestReplica.withRunner();
  const limits = { queues: ['q'], images: ['p/*'], secrets: ['S*'], pools: ['gpu'] };
  const grants = [{ projects: ['p', 'p/*'], scopes: PROJECT_SCOPES, ...limits }];
  replica.local(createToken('limited', []));
  const id = 'limited' as TokenId;
  // At the level from which on a command can do this, unknown commands stop the node.
  replica.state.tokens.set(id, { ...replica.state.tokens.get(id)!, grants });
  const kind = fc.constantFrom(...Object.keys(COMMANDS));
  const anything = fc.anything({ withNullPrototype: true, maxDepth: 3 });
  const fields = fc.dictionary(
    fc.constantFrom(
      'id',
      'job',
      'spec',
      'blob',
      'logs',
      'attempt',
      'victims',
      'placement',
      'record',
      'total',
      'labels',
      'end',
      'scopes',
      'idempotency',
      'node',
      'role',
      'voters',
      'replaceDead',
      'clusterId',
      'keep',
      'name',
      'settings',
      'due',
      'latest',
      'next',
      'missed',
      'revision',
      'takesOverFrom',
      'index',
    ),
    fc.oneof(
      anything,
      fc.constantFrom(jobId(1), groupId(1), 'leave', 3),
      fc.constant({ command: ['x'] }),
      fc.record(
        {
          command: fc.constant(['x']),
          project: fc.oneof(fc.constantFrom('p', 'p/q', 5, null), anything),
          queue: fc.oneof(fc.constant('q'), anything),
          services: anything,
          image: anything,
          constraints: anything,
        },
        { requiredKeys: ['command'] },
      ),
    ),
  );
  const command = fc.oneof(
    anything,
    fc.tuple(kind, fields).map(([name, rest]) => ({ ...rest, kind: name })),
  );
  const principal = fc.constantFrom(SYSTEM, LOCAL, bearer('t'), bearer('limited'));
  await fc.assert(
    fc.property(principal, fc.array(command, { maxLength: 4 }), (by, commands) => {
      const results = replica.propose(by, commands as Command[]);
      expect(results).toHaveLength(commands.length);
    }),
    { numRuns: 2000 },
  );
});
