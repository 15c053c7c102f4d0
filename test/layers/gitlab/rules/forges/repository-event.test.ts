import { expect, it } from 'vitest';
import { baseOfPush, type RepositoryEvent } from '../../../../../layers/gitlab/rules/forges/repository-event.ts';

it.each([
  ['preparing', 'first'],
  ['needsApproval', 'first'],
  ['failed', 'first'],
  ['superseded', 'first'],
  ['noJobs', 'second'],
  ['started', 'second'],
])('a push after one whose event is %s is compared with the %s commit', (kind, base) => {
  const previous = { before: 'first', stage: { kind } } as RepositoryEvent;
  expect(baseOfPush({}, { commit: 'second' }, previous, { commit: 'third' })).toBe(base);
});
