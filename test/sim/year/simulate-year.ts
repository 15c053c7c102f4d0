import { BLOB_LIMITS, type BlobLimits } from '../../../node/blobs/bytes/limits.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { START } from '../../src/builders.ts';
import type { RunOptions, RunReport } from '../simulation.ts';
import { Chance } from '../support/chance.ts';
import { EventLoop } from '../support/event-loop.ts';
import { Tally } from '../support/tally.ts';
import { Trace } from '../support/trace.ts';
import { asViolation, Violation } from '../support/violation.ts';
import { useVirtualClocks, useVirtualTimers } from '../support/virtual-timers.ts';
import { DAY, HOUR, MB, type ReplacedImages, STORE_BYTES, TEAMS, useScaledLimits } from './company.ts';
import { Member, type MemberOptions } from './member.ts';
import { Pipelines } from './pipelines.ts';
import { Team, type World } from './team.ts';
import { Workers } from './workers.ts';
import type { YearBucket } from './year-bucket.ts';
import { HISTORY_MS, YearRules } from './year-rules.ts';

/** A team that is refused needs this long to follow the advice. */
const REACTION_MS = 3 * DAY;
const MONTH_MS = 30 * DAY;
const YEAR_DAYS = 365;
const RECOUNT_EVERY_MS = 3 * DAY;
/** The longest outages outlast the time for an upload and the grace of a condemned blob. */
const OUTAGES_MS = [HOUR, 6 * HOUR, 36 * HOUR];

/** Each round reads the whole catalog, so longer pauses than usual make a year affordable. */
const BUCKET_PAUSES: Partial<BlobLimits> = {
  bucketTickMs: HOUR,
  retryMs: HOUR,
  bucketCollectEveryMs: HOUR,
  bucketRoundMs: 12 * HOUR,
  bucketFullSweepMs: DAY,
};

export interface YearOptions extends RunOptions {
  readonly days?: number;
  readonly storage?: MemberOptions['storage'];
}

/**
 * One run of the company. With an odd seed, the store counts its blobs in the background, as large stores do. With
 * every third seed, replaced images pile up.
 */
export async function simulateYear(options: YearOptions): Promise<RunReport> {
  const { seed, print, days = YEAR_DAYS, storage = 'disk' } = options;
  const chance = new Chance(seed).fork();
  const loop = new EventLoop(() => {});
  const trace = new Trace(() => loop.now / DAY, print ?? null);
  const tally = new Tally();
  const faults = new Tally();
  using _timers = useVirtualTimers(loop);
  using _clocks = useVirtualClocks(loop, START);
  using _limits = useScaledLimits();
  const member: Member = new Member(
    {
      onEvicted(blob) {
        // The collector would catch a thrown violation, and retry its round as after any failure.
        try {
          rules.noteEviction(blob);
        } catch (error) {
          loop.fail(error);
        }
      },
      onCatalogChanged: (changes) => rules.bucket?.noteChanges(changes),
    },
    { storage, limits: blobLimitsFor(seed) },
  );
  const replacedImages: ReplacedImages = seed % 3 === 0 ? 'pileUp' : 'deleted';
  const rules = new YearRules(member, tally, replacedImages);
  const workers = new Workers(member);
  let lastNumber = 0;
  const world: World = { member, workers, tally, sleep: (ms) => loop.sleep(ms), nextNumber: () => (lastNumber += 1) };
  const spawn = (work: () => Promise<unknown>): void => void work().catch((error: unknown) => loop.fail(error));

  /** A turn does not wait for the previous one. */
  function repeat(pauseMs: () => number, work: () => Promise<unknown>): void {
    loop.in(pauseMs(), null, () => {
      repeat(pauseMs, work);
      spawn(work);
    });
  }

  async function runPipeline({ project }: Team, pipelines: Pipelines): Promise<void> {
    try {
      const history = await pipelines.run();
      trace.note(`${project} has run a pipeline`);
      await rules.reviewWarnings();
      loop.in(history.createdAt + HISTORY_MS - Date.now(), null, () => rules.checkHistory(project, history));
    } catch (error) {
      if (error instanceof Fault) throw new Violation('the store has room', `${project}: ${error.message}`);
      if (!(error instanceof Rejection)) throw error;
      trace.note(`${project} is refused: ${error.message}`);
      rules.checkRefusal(project, pipelines.images.hoardedBytes, error);
      await loop.sleep(REACTION_MS);
      await pipelines.images.letExpire();
    }
  }

  async function foundTeam(team: Team): Promise<Pipelines> {
    const { tags, imageBytes, pipelinesPerDay } = team.habits;
    const pipelines = new Pipelines(team);
    await team.found();
    if (tags === 'expiring') spawn(() => pipelines.images.letExpire());
    if (tags === 'one' && imageBytes > MB && replacedImages === 'deleted') pipelines.images.deleteReplaced();
    repeat(
      () => team.chance.between(0, (2 * DAY) / pipelinesPerDay),
      () => runPipeline(team, pipelines),
    );
    return pipelines;
  }

  async function causeOutages({ service: { memory } }: YearBucket, own: Chance): Promise<never> {
    for (;;) {
      await loop.sleep(own.between(3 * DAY, 10 * DAY));
      trace.note('the bucket is gone');
      faults.add('outages of the bucket');
      memory.isDown = true;
      await loop.sleep(own.pick(OUTAGES_MS));
      memory.isDown = false;
    }
  }

  async function runCompany(): Promise<void> {
    await member.start();
    await workers.start();
    const { bucket } = member;
    if (bucket !== null) spawn(() => Promise.all([bucket.run(), causeOutages(bucket, chance.fork())]));
    const all: Pipelines[] = [];
    for (const habits of TEAMS) all.push(await foundTeam(new Team(world, habits, chance.fork())));
    const every = (ms: number, work: () => Promise<unknown>): void => repeat(() => ms, work);
    every(HOUR, () => workers.replace());
    every(HOUR, () => member.expire());
    every(DAY, () => rules.sample());
    every(RECOUNT_EVERY_MS, async () => member.recount());
    every(MONTH_MS, async () => rules.checkMonth());
    every(MONTH_MS, () => chance.pick(all).builds.runFullDay());
    await loop.sleep(days * DAY);
    if (days >= YEAR_DAYS) rules.checkYear();
    loop.stop();
  }

  loop.in(0, null, () => spawn(runCompany));
  const violation = await loop.run().then(() => null, asViolation);
  trace.mix(member.store.eviction.evicted);
  const acknowledged = tally.of('pipelines');
  const counts = { events: loop.count, entries: member.replica.applier.applied, acknowledged };
  const outcome = { violation, hash: trace.hash, faults, tally, summary: rules.summary() };
  return { seed, virtualMs: loop.now, operations: acknowledged + tally.of('refusals'), ...counts, ...outcome };
}

/** Each eviction counts the store, so larger steps than usual make a year affordable. */
function blobLimitsFor(seed: number): BlobLimits {
  const steps = { evictedPart: 1 / 32, evictedBytes: STORE_BYTES };
  const quickSurveyBlobs = seed % 2 === 1 ? BLOB_LIMITS.surveyBatch : Infinity;
  return { ...BLOB_LIMITS, ...BUCKET_PAUSES, ...steps, quickSurveyBlobs, neededMarksBytes: 2 ** 20 };
}
