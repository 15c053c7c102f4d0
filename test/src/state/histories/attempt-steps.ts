import type { Incarnation } from '../../../../src/base/ids.ts';
import { attemptOf } from '../../../../src/jobs/lifecycle.ts';
import { followOn } from '../../../../src/scheduling/follow-on.ts';
import { jobsForHosted } from '../../../../src/scheduling/jobs-for-hosted.ts';
import { scheduleRound } from '../../../../src/scheduling/place.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { ended, ending, started } from '../../builders.ts';
import { type Draw, numberOf, pick, type StepKind, type World } from './world.ts';

const CANCELLED = ending({ outcome: 'cancelled', exitCode: null });
const OUTCOMES = [
  ending({ logBytes: 3, outputs: { rootDigest: 'sha256:a', entries: 1, bytes: 10 } }),
  ending({ outcome: 'failed', exitCode: 1, logBytes: 5 }),
  ending({ outcome: 'timedOut', exitCode: null, signal: 'SIGKILL' }),
  CANCELLED,
  ending({ outcome: 'lost', exitCode: null }),
];

/** What the leader and the runners do with attempts. */
export const ATTEMPT_STEPS = {
  schedule: {
    by: 'cluster',
    weight: 4,
    commands: ({ replica }, { n, m }) =>
      scheduleRound(replica.state, { limit: 1 + (n % 5), random: () => (m % 97) / 97 }).commands,
  },
  ahead: { by: 'cluster', weight: 2, commands: assignAhead },
  ask: {
    by: 'cluster',
    weight: 2,
    commands: (world, draw) => {
      const options = { random: () => (draw.m % 97) / 97, limit: 1 };
      const [next = null] = jobsForHosted(world.replica.state, world.hosted(draw).runner, options);
      return next === null ? [] : [next];
    },
  },
  handBack: {
    by: 'cluster',
    weight: 1,
    commands: (world, draw) => {
      const job = world.liveJob(draw);
      if (job === undefined) return [];
      return [{ kind: 'handBack', job: job.id, index: job.index - (draw.m % 5 === 0 ? 1 : 0) }];
    },
  },
  start: {
    by: 'cluster',
    weight: 2,
    commands: (world, draw) => {
      const job = world.liveJob(draw);
      return job === undefined ? [] : [started(numberOf(job), attemptOf(job), job.current.incarnation)];
    },
  },
  end: { by: 'cluster', weight: 5, commands: end },
  lateEnd: {
    by: 'cluster',
    weight: 1,
    commands: (world, draw) => {
      const late = pick(world.ended, draw.n);
      return late === undefined ? end(world, draw) : [late];
    },
  },
} satisfies Record<string, StepKind>;

function end(world: World, draw: Draw): Command[] {
  const { m } = draw;
  const job = world.liveJob(draw);
  if (job === undefined) return [];
  const attempt = attemptOf(job) - (m % 7 === 0 ? 1 : 0);
  if (attempt === 0) return [];
  const incarnation = m % 6 === 0 ? ('other' as Incarnation) : job.current.incarnation;
  const outcome = job.preempt !== undefined && m % 2 === 0 ? CANCELLED : pick(OUTCOMES, m);
  const command = ended(numberOf(job), attempt, outcome, incarnation, world.replica.at);
  world.ended.push(command);
  return [command];
}

/** As a runner that is about to report the end of this job, and as one that is wrong about who waits for whom. */
function assignAhead(world: World, draw: Draw): readonly Command[] {
  const { m } = draw;
  const { state } = world.replica;
  const job = world.liveJob(draw);
  if (job === undefined) return [];
  const { runner, incarnation } = job.current;
  const random = () => (m % 97) / 97;
  if (m % 3 !== 0) return followOn(state, runner, m % 2 === 0 ? [job.id] : [], { random, ahead: 'some' });
  const queued = pick([...state.queue.all()], m);
  if (queued === undefined) return [];
  const placement = { runner, incarnation };
  return [{ kind: 'assign', job: queued.id, attempt: attemptOf(queued), placement, takesOverFrom: job.id }];
}
