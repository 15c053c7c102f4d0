import { describe, expect, it } from 'vitest';
import { EventIntake } from '../../../../layers/gitlab/forges/event-intake.ts';
import { FORGE_TIMES } from '../../../../layers/gitlab/forges/forge-context.ts';
import { readDelivery } from '../../../../layers/gitlab/rules/forges/read-delivery.ts';
import { eventsOfRef } from '../../../../layers/gitlab/state/repository-events.ts';
import { GitlabTables } from '../../../../layers/gitlab/state/tables.ts';
import { ROLES } from '../../../../src/access/grants.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { seeded } from '../../../raft/support/seeded.ts';
import { bearer, createToken, setProject, submit, TestReplica } from '../../../src/builders.ts';
import { commitId, connectRepository, REPOSITORY_COMMANDS } from '../../../src/repository-builders.ts';
import { randomRuns, SEED } from '../../../support/random-runs.ts';

/** The commits before and after a push, by their numbers. 0 stands for no commit. */
type Push = readonly [before: number, after: number];

const numberOf = (commit: string) => Number.parseInt(commit, 16);

/** A leader with a clock, and a forge with one ref at the commit 1. No job that prepares a pipeline ever runs. */
function leader({ ref = 'refs/heads/main', isProtected = false } = {}) {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 6 });
  replica.local(connectRepository('app'));
  replica.system({
    ...REPOSITORY_COMMANDS.noteRepositoryRefs,
    heads: [{ ref, commit: commitId(1), ...(isProtected && { isProtected }) }],
  });
  const parents = new Map<number, number>([[1, 0]]);
  const contains = (commit: number, earlier: number): boolean =>
    commit === earlier || (commit !== 0 && contains(parents.get(commit)!, earlier));
  let current = 1;
  let now = 0;
  let deliveries = 0;
  const digests = new Map<Push, number>();
  const forge = {
    listRefs: async () => ({ commits: new Map(current === 0 ? [] : [[ref, commitId(current)]]), defaultBranch: null }),
    isProtected: async () => isProtected,
    openPullRequests: async () => [],
    openPullRequest: async (number: number) => {
      const side = { sha: commitId(current), repo: { full_name: 'team/app', html_url: '' } };
      return { id: number, number, title: '', head: { ...side, ref: 'main' }, base: { ...side, ref: 'release' } };
    },
    contains: async (commit: string, earlier: string) => contains(numberOf(commit), numberOf(earlier)),
  };
  const context = {
    replica: { state: replica.state, propose: async (_: unknown, commands: Command[]) => replica.system(...commands) },
    monotonicNow: () => now,
    forges: { clientOf: () => forge, noteProblem: async () => undefined },
  };
  const intake = new EventIntake(context as never, 'app');
  const events = () => eventsOfRef(replica.state, { repository: 'app', ref });
  const moveTo = (commit: number): Push => {
    const before = current;
    current = commit;
    return [before, commit];
  };
  return {
    replica,
    events,
    moveTo,
    protect: () => void (forge.isProtected = async () => true),
    /** Pushes a new commit. With `amend`, it replaces the last one. */
    push(mode: 'add' | 'amend' = 'add') {
      parents.set(parents.size + 1, mode === 'add' ? current : parents.get(current)!);
      return moveTo(parents.size);
    },
    deliver(...pushes: readonly Push[]) {
      for (const push of pushes) {
        const [before, after] = push;
        const digest = `digest${digests.getOrInsert(push, digests.size)}`;
        const body = {
          repository: { full_name: 'team/app', id: 7 },
          ref,
          before: commitId(before),
          after: commitId(after),
        };
        const delivery = readDelivery('push', JSON.stringify(body), {
          url: 'https://git.example/team/renamed',
          ownId: '7',
        });
        deliveries += 1;
        replica.at += 1;
        replica.system({
          ...REPOSITORY_COMMANDS.receiveRepositoryEvent,
          event: `delivery${deliveries}`,
          ...delivery,
          digest,
        });
      }
    },
    async work(seconds = 1) {
      for (let second = 0; second < seconds; second += 1) {
        await intake.work(new AbortController().signal);
        now += 1000;
        replica.at += 1000;
      }
    },
    /** The pushes whose pipelines are being prepared, as their jobs learn of them. */
    prepared: () =>
      events()
        .filter(({ stage }) => stage.kind === 'preparing')
        .map(({ job }): Push => {
          const { commit, predefined } = JSON.parse(replica.state.jobs.get(job!)!.spec.stdin!);
          return [numberOf(predefined.CI_COMMIT_BEFORE_SHA), numberOf(commit)];
        }),
  };
}

const UNTIL_COMPARED = (FORGE_TIMES.pollMs + 2 * FORGE_TIMES.deliveryMs) / 1000;

describe.each([false, true])('a branch with the protection %s', (isProtected) => {
  it('gives each push its own pipeline, however its deliveries are delayed, reordered and repeated', async () => {
    for (let seed = SEED; seed < SEED + randomRuns(15); seed += 1) {
      const random = seeded(seed);
      const branch = leader({ isProtected });
      const pushes: Push[] = [branch.push()];
      branch.deliver(...pushes);
      await branch.work();
      const due = new Map<number, Push[]>();
      for (let second = 0; second < 90; second += 1) {
        while (second < 70 && random() < 0.4) {
          const push = branch.push(random() < 0.2 ? 'amend' : 'add');
          pushes.push(push);
          due.getOrInsert(second + Math.floor(random() * 5), []).push(push);
          if (random() < 0.3) due.getOrInsert(second + Math.floor(random() * 20), []).push(push);
        }
        branch.deliver(...(due.get(second) ?? []));
        await branch.work();
      }
      await branch.work(UNTIL_COMPARED);
      branch.deliver(...pushes);
      await branch.work(UNTIL_COMPARED);
      expect(branch.prepared(), `seed ${seed}`).toEqual(pushes);
    }
  });

  it('takes only the pushes for one whose deliveries are lost in a row', async () => {
    const branch = leader({ isProtected });
    const pushes = Array.from({ length: 8 }, () => branch.push());
    branch.deliver(pushes[1]!, pushes[4]!, pushes[5]!);
    await branch.work(UNTIL_COMPARED);
    const expected = [1, 2, 3, 5, 6, 7, 9];
    expect(branch.prepared()).toEqual(expected.slice(1).map((after, at) => [expected[at], after]));
  });

  it.each(['the same', 'another'])('is new if it returns at %s commit right after its deletion', async (which) => {
    const branch = leader({ isProtected });
    const pushes = [branch.push(), branch.moveTo(0), which === 'the same' ? branch.moveTo(2) : branch.push()];
    branch.deliver(...pushes, pushes[2]!);
    await branch.work(UNTIL_COMPARED);
    expect(branch.prepared().at(-1)).toEqual(pushes[2]);
    expect(branch.prepared().filter(([before]) => before === 0)).toHaveLength(1);
  });

  it('runs no commit again that a force push has removed', async () => {
    const branch = leader({ isProtected });
    const pushes = [];
    for (const move of [() => branch.push(), () => branch.moveTo(1)]) {
      pushes.push(move());
      branch.deliver(pushes.at(-1)!);
      await branch.work();
    }
    branch.deliver(...pushes);
    await branch.work(UNTIL_COMPARED);
    expect(branch.prepared()).toEqual(pushes);
  });
});

it('leaves out no change, whichever deliveries are lost, late or repeated', async () => {
  for (let seed = SEED; seed < SEED + randomRuns(150); seed += 1) {
    const random = seeded(seed);
    const below = (count: number) => Math.floor(random() * count);
    const isLastDelivered = random() < 0.5;
    const branch = leader();
    const pushes = [branch.push()];
    const earlier = () => pushes.map(([before]) => before).filter(Boolean)[below(pushes.length)] ?? 1;
    const due = new Map<number, Push[]>();
    for (let second = 0, count = 0; second < 60; second += 1) {
      while (pushes.length < 6 && random() < 0.5) {
        const [, current] = pushes.at(-1)!;
        const target = earlier();
        if (current === 0 || (target !== current && random() < 0.2)) pushes.push(branch.moveTo(target));
        else pushes.push(pushes.length < 5 && random() < 0.25 ? branch.moveTo(0) : branch.push());
      }
      for (; count < pushes.length; count += 1) {
        const copies = count === 5 && isLastDelivered ? 1 : below(3);
        for (let copy = 0; copy < copies; copy += 1) due.getOrInsert(second + below(25), []).push(pushes[count]!);
      }
      branch.deliver(...(due.get(second) ?? []));
      await branch.work();
    }
    await branch.work(UNTIL_COMPARED);
    const accepted = branch.events().flatMap(({ before, commit }) => (before ? [[before, commit!].map(numberOf)] : []));
    const story = `seed ${seed}: ${JSON.stringify({ pushes, accepted, due: [...due].toSorted(([a], [b]) => a - b) })}`;
    const [, last] = pushes[5]!;
    if (isLastDelivered) expect(accepted, story).toContainEqual(pushes[5]);
    expect(accepted.at(-1)?.[1] ?? 1, story).toBe(last);
    // Pipelines lead from the first commit, or from nothing, to the last one.
    const reached = new Set([0, 1]);
    for (const from of reached) for (const [before, after] of accepted) if (before === from) reached.add(after!);
    expect(reached, story).toContain(last);
    expect(branch.events().filter(({ stage }) => stage.kind === 'received')).toEqual([]);
  }
});

it.each([
  ['its head', 2, 0],
  ['an older commit', 1, 0],
  ['an older commit without the delivery of its deletion', 1, 1],
])('runs all jobs for a branch that has returned at %s and gone on', async (_, commit, lost) => {
  const branch = leader();
  const first = branch.push();
  branch.deliver(first);
  await branch.work();
  const pushes = [branch.moveTo(0), branch.moveTo(commit), branch.push()];
  branch.deliver(...pushes.slice(lost));
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual([first, ...pushes.slice(1)]);
});

it('counts all files of a branch as changed if only the delivery of its return is lost', async () => {
  const branch = leader();
  branch.push();
  const deletion = branch.moveTo(0);
  branch.moveTo(2);
  branch.deliver(deletion);
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual([[0, 2]]);
});

it('keeps a push that waits for room although its branch leaves its commit and returns', async () => {
  const branch = leader();
  branch.replica.local(setProject('default', { limits: { queued: 1 } }), submit(1));
  const pushes = [];
  for (const move of [() => branch.push(), () => branch.push(), () => branch.moveTo(2)]) {
    pushes.push(move());
    branch.deliver(pushes.at(-1)!);
    await branch.work(UNTIL_COMPARED);
  }
  branch.replica.local(setProject('default', { limits: { queued: 10 } }));
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual(pushes);
});

it('asks for approval if a protected branch has lost commits without a delivery, although the next push has one', async () => {
  const branch = leader({ isProtected: true });
  branch.deliver(branch.push());
  await branch.work();
  branch.push('amend');
  branch.deliver(branch.push());
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual([[1, 2]]);
  expect(branch.events().at(-1)).toMatchObject({
    before: commitId(2),
    commit: commitId(4),
    stage: { kind: 'needsApproval' },
  });
});

it('counts a push from where it has begun, although the force push before it has no delivery', async () => {
  const branch = leader();
  const first = branch.push();
  branch.deliver(first);
  await branch.work();
  const pushes = [first, branch.moveTo(1), branch.push()];
  branch.deliver(pushes[2]!);
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual(pushes);
});

it('takes the repeated deliveries of a deletion and a creation for no push that a branch has left behind', async () => {
  const branch = leader({ isProtected: true });
  const pushes = [branch.moveTo(0), branch.moveTo(1)].slice(1);
  branch.deliver([1, 0], ...pushes);
  await branch.work();
  pushes.push(branch.push());
  branch.deliver(pushes[1]!, [1, 0]);
  await branch.work();
  pushes.push(branch.push());
  branch.deliver(pushes[0]!, pushes[2]!);
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual(pushes);
});

it.each([true, false])(
  'orders a manual run after the pushes before its commit (delivered: %s)',
  async (isDelivered) => {
    const branch = leader();
    const pushes = [branch.push(), branch.push()];
    branch.replica.local(REPOSITORY_COMMANDS.runRepository);
    await branch.work(3);
    if (isDelivered) branch.deliver(...pushes);
    await branch.work(UNTIL_COMPARED);
    const run = branch.replica.state.of(GitlabTables).repositoryEvents.get(REPOSITORY_COMMANDS.runRepository.event)!;
    expect(run.stage.kind).toBe('preparing');
    expect(branch.replica.state.jobs.get(run.job!)?.spec.dependsOn).toHaveLength(isDelivered ? 2 : 1);
    const accepted = branch.events().filter(({ stage }) => stage.kind === 'preparing');
    expect(accepted.map(({ sequence }) => sequence < run.sequence)).toEqual(isDelivered ? [true, true] : [true]);
  },
);

it('runs a tag once that the comparison of refs has found before the deliveries of its deletion and return', async () => {
  const tag = leader({ ref: 'refs/tags/v1' });
  const pushes = [tag.moveTo(0), tag.push()];
  await tag.work();
  tag.deliver(...pushes);
  await tag.work();
  expect(tag.events().map(({ stage }) => stage.kind)).toEqual(['preparing', 'ignored', 'ignored']);
});

it('runs a tag again that was deleted and pushed again at once', async () => {
  const tag = leader({ ref: 'refs/tags/v1' });
  tag.deliver([0, 1]);
  await tag.work();
  expect(tag.prepared()).toEqual([]);
  tag.deliver(tag.moveTo(0), tag.moveTo(1));
  await tag.work();
  expect(tag.prepared()).toEqual([[0, 1]]);
});

it('prepares the pushes of a branch one after the other, also for a new owner', async () => {
  const branch = leader();
  const pushes = [branch.push(), branch.push(), branch.push()];
  branch.deliver(...pushes);
  await branch.work();
  branch.replica.local(createToken('next', ROLES.maintainer));
  branch.replica.propose(bearer('next'), [connectRepository('app')]);
  pushes.push(branch.push());
  branch.deliver(pushes[3]!);
  await branch.work();
  expect(branch.prepared()).toEqual(pushes);
  const jobs = branch.events().map(({ job }) => branch.replica.state.jobs.get(job!)!);
  const positionOf = (job: string) => jobs.findIndex(({ id }) => id === job);
  expect(jobs.map(({ spec }) => spec.dependsOn?.map(({ job }) => positionOf(job)))).toEqual([
    undefined,
    [0],
    [0, 1],
    [0, 2],
  ]);
});

it.each([false, true])('keeps the pushes pending and in order while the queue is full (%s)', async (isProtected) => {
  const branch = leader({ isProtected });
  branch.replica.local(setProject('default', { limits: { queued: 1 } }), submit(1));
  const pushes = [];
  for (let round = 0; round < 3; round += 1) {
    pushes.push(branch.push(round === 1 ? 'amend' : 'add'));
    // The last delivery is lost.
    if (round < 2) branch.deliver(pushes.at(-1)!);
    await branch.work(UNTIL_COMPARED);
  }
  const { repositoryEvents } = branch.replica.state.of(GitlabTables);
  expect(repositoryEvents.by.unreported.of('app').size).toBe(3);
  expect(branch.prepared()).toEqual([]);
  branch.replica.local(setProject('default', { limits: { queued: 10 } }));
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual(pushes);
});

it('gives no protected pipeline to a push that has waited since before the protection of its branch', async () => {
  const branch = leader();
  branch.replica.local(setProject('default', { limits: { queued: 1 } }), submit(1));
  branch.deliver(branch.push(), branch.push());
  await branch.work(UNTIL_COMPARED);
  branch.protect();
  branch.replica.local(setProject('default', { limits: { queued: 10 } }));
  await branch.work(UNTIL_COMPARED);
  expect(branch.events().map(({ stage }) => stage)).toMatchObject([{ trust: 'unprotected' }, { trust: 'protected' }]);
});

it.each([
  ['in order', [0, 1, 2, 3, 4]],
  ['swapped', [1, 0, 2, 3, 4]],
])('runs each push of a branch that goes back and forth, with deliveries %s', async (_, order) => {
  const branch = leader();
  const pushes = [branch.push(), branch.moveTo(1), branch.moveTo(2), branch.moveTo(1), branch.push()];
  for (const at of order) {
    branch.deliver(pushes[at]!);
    await branch.work();
  }
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual(pushes);
});

it.each([true, false])('runs no commit that was removed before the protection (known: %s)', async (isKnown) => {
  const branch = leader();
  if (isKnown) branch.deliver(branch.push());
  await branch.work();
  const earlier = branch.prepared();
  const pushes = [branch.push(), branch.push('amend'), branch.push()];
  branch.deliver(...pushes);
  branch.protect();
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual([...earlier, [pushes[0]![0], pushes[2]![1]]]);
  expect(branch.events().at(-1)?.stage).toMatchObject({ trust: 'protected' });
});

it('runs no commit that was reverted before the protection of a branch without a pipeline', async () => {
  const branch = leader();
  branch.deliver(branch.push(), branch.push());
  branch.protect();
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual([[1, 3]]);
});

it('keeps the delivered pushes that wait for room if a later one is doubted', async () => {
  const branch = leader({ isProtected: true });
  const pushes = [branch.push()];
  branch.deliver(...pushes);
  await branch.work();
  branch.replica.local(setProject('default', { limits: { queued: 1 } }));
  pushes.push(branch.push(), branch.push());
  branch.deliver(...pushes.slice(1));
  await branch.work();
  expect(branch.prepared()).toHaveLength(1);
  branch.push('amend');
  await branch.work(UNTIL_COMPARED);
  branch.replica.local(setProject('default', { limits: { queued: 10 } }));
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual(pushes);
  expect(branch.events().at(-1)?.stage.kind).toBe('needsApproval');
});

it('does not run an inferred push again for its late delivery while a later push waits for room', async () => {
  const branch = leader();
  branch.replica.local(setProject('default', { limits: { queued: 1 } }), submit(1));
  const pushes = [branch.push(), branch.push()];
  branch.deliver(pushes[1]!);
  await branch.work(UNTIL_COMPARED);
  pushes.push(branch.push());
  branch.deliver(pushes[0]!);
  await branch.work(UNTIL_COMPARED);
  branch.replica.local(setProject('default', { limits: { queued: 10 } }));
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual(pushes);
});

it('asks for approval if a protected branch is back after its deletion without a delivery', async () => {
  const branch = leader({ isProtected: true });
  const last = branch.push();
  branch.push();
  // The deletion has overtaken the last push.
  branch.deliver([2, 0], last);
  await branch.work(UNTIL_COMPARED);
  expect(branch.events().at(-1)?.stage.kind).toBe('needsApproval');
});

it('runs a push without a delivery before a push that follows it and is undone', async () => {
  const branch = leader();
  const pushes = [branch.push(), branch.push(), branch.moveTo(2)];
  branch.deliver(...pushes.slice(1));
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual([pushes[0], pushes[2]]);
});

it('runs no removed commit whose delivery comes while the branch is ahead of its head', async () => {
  const branch = leader();
  const late = branch.push();
  branch.push('amend');
  await branch.work(UNTIL_COMPARED);
  branch.push();
  branch.deliver(late);
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual([
    [1, 3],
    [3, 4],
  ]);
});

it('puts a manual run before the pushes that it has not waited for', async () => {
  const branch = leader();
  let last = branch.push();
  branch.replica.local(REPOSITORY_COMMANDS.runRepository);
  for (let round = 0; round < 8; round += 1) {
    await branch.work();
    branch.deliver(last);
    last = branch.push();
  }
  const run = branch.replica.state.of(GitlabTables).repositoryEvents.get(REPOSITORY_COMMANDS.runRepository.event)!;
  expect(run.stage.kind).toBe('preparing');
  const later = branch.events().filter(({ before, sequence }) => before !== undefined && sequence > run.sequence);
  expect(later[0]?.before).toBe(run.commit);
});

it('starts no manual run that is cancelled while it waits', async () => {
  const branch = leader();
  const push = branch.push();
  branch.replica.local(REPOSITORY_COMMANDS.runRepository);
  await branch.work();
  expect(branch.replica.local(REPOSITORY_COMMANDS.cancelRepositoryEvent)).toMatchObject([{ ok: true }]);
  await branch.work(UNTIL_COMPARED);
  expect(branch.prepared()).toEqual([push]);
  expect(branch.replica.state.jobs.size).toBe(1);
});

it('cancels the job that prepares a manual run with it, which is no failure', async () => {
  const { replica, work } = leader();
  replica.local(REPOSITORY_COMMANDS.runRepository);
  await work();
  expect(replica.state.jobs.size).toBe(1);
  expect(replica.local(REPOSITORY_COMMANDS.cancelRepositoryEvent)).toMatchObject([{ ok: true }]);
  await work();
  expect(replica.state.jobs.size).toBe(0);
  const { repositoryEvents } = replica.state.of(GitlabTables);
  expect(repositoryEvents.get(REPOSITORY_COMMANDS.runRepository.event)!.stage.kind).toBe('ignored');
});

it.each(['before', 'after'])('names a pull request only to later pushes, with deliveries %s its own', async (when) => {
  const branch = leader();
  const earlier = [branch.push(), branch.push(), branch.push()];
  if (when === 'before') branch.deliver(earlier[1]!);
  branch.replica.at += 1;
  const request = { event: 'opened', ref: 'refs/pull/1/head', commit: commitId(4) };
  branch.replica.system({ ...REPOSITORY_COMMANDS.receiveRepositoryEvent, ...request });
  await branch.work(2);
  branch.deliver(...earlier);
  await branch.work();
  branch.deliver(branch.push(), branch.moveTo(4));
  branch.deliver(branch.push());
  await branch.work();
  const jobs = branch.events().flatMap(({ job }) => (job ? branch.replica.state.jobs.get(job)! : []));
  const named = jobs.map(({ spec }) => JSON.parse(spec.stdin!).predefined.CI_OPEN_MERGE_REQUESTS);
  expect(named).toEqual([undefined, undefined, undefined, ...Array(3).fill(expect.stringMatching(/!1$/))]);
});

it('names no pull request to a push while it was closed, although it is open again', async () => {
  const branch = leader();
  const deliver = (event: string, commit: string | null) =>
    branch.replica.system({ ...REPOSITORY_COMMANDS.receiveRepositoryEvent, event, ref: 'refs/pull/1/head', commit });
  branch.deliver(branch.push());
  deliver('opened', commitId(2));
  await branch.work();
  const push = branch.push();
  deliver('closed', null);
  await branch.work();
  branch.deliver(push);
  await branch.work();
  const { spec } = branch.replica.state.jobs.get(branch.events().findLast(({ job }) => job)!.job!)!;
  expect(JSON.parse(spec.stdin!)).toMatchObject({ commit: commitId(3) });
  expect(spec.stdin).not.toContain('CI_OPEN_MERGE_REQUESTS');
});

it('gives each pipeline a higher CI_PIPELINE_IID, also after a new connection', async () => {
  const branch = leader();
  for (let round = 0; round < 3; round += 1) {
    branch.deliver(branch.push(), branch.push());
    await branch.work();
    branch.replica.local(connectRepository('app'));
  }
  const jobs = branch.events().map(({ job }) => branch.replica.state.jobs.get(job!)!);
  const numbers = jobs.map(({ spec }) => Number(JSON.parse(spec.stdin!).predefined.CI_PIPELINE_IID));
  expect([...new Set(numbers)].toSorted((a, b) => a - b)).toEqual(numbers);
  expect(numbers).toHaveLength(6);
});

it('ends all waiting pushes of a deleted branch', async () => {
  const branch = leader();
  branch.deliver(branch.push(), branch.push());
  await branch.work();
  branch.deliver(branch.moveTo(0));
  await branch.work();
  expect(branch.events().map(({ stage }) => stage.kind)).toEqual(['superseded', 'superseded', 'ignored']);
});
