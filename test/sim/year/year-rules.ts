import { GitlabTables } from '../../../layers/gitlab/state/tables.ts';
import { TestRunTables } from '../../../layers/test-runs/state/tables.ts';
import { BLOB_LIMITS } from '../../../node/blobs/bytes/limits.ts';
import type { Rejection } from '../../../src/base/errors.ts';
import { checkInvariants } from '../../../src/state/invariants.ts';
import { median, sum } from '../../bench/support/statistics.ts';
import type { Tally } from '../support/tally.ts';
import { ensure } from '../support/violation.ts';
import { BucketRules } from './bucket-rules.ts';
import { DAY, HOUR, type ReplacedImages, STORE_BYTES, TEAMS } from './company.ts';
import type { Purpose } from './content.ts';
import type { Member } from './member.ts';
import type { StoredBlob } from './memory-store.ts';
import { EXPIRE_IN_MS, type History } from './pipelines.ts';

/** The manual promises 30 days. */
export const HISTORY_MS = 30 * DAY - HOUR;

/** The pipelines of a team need at most this much of its share, with the images that they are pushing. */
const WORK_BYTES = STORE_BYTES / 10;
const LEAST_HIT_RATE = 0.8;
/** The most of the store that expired artifacts may take, on average. */
const EXPIRED_PART = 0.03;
/** From the second quarter to the last. Steady growth from nothing would be a factor of 2.3. */
const LEVEL_FACTOR = 1.25;
/** Smaller counts vary too much for a factor. */
const LEVEL_SLACK = 10;

/** What must hold for the company, and the figures that show how well it does. */
export class YearRules {
  readonly bucket: BucketRules | null;
  readonly #member: Member;
  readonly #tally: Tally;
  /** Whether images leave enough room for the logs and test results of 30 days, and for the build cache. */
  readonly #hasRoom: boolean;
  /** Since when each present warning has been shown, by its limit and project. */
  #warnedSince = new Map<string, number>();
  readonly #warnings = new Set<string>();
  #leadMs: number | null = null;
  /** A value for each day, by what is counted. */
  readonly #sizes = new Map<string, number[]>();
  /** For each day on which the store was full, the part of it that expired artifacts took. */
  readonly #expiredParts: number[] = [];
  /** For how long the evicted files had not been used. */
  readonly #idleMs = new Map<Purpose, number[]>();

  constructor(member: Member, tally: Tally, replacedImages: ReplacedImages) {
    this.#member = member;
    this.#hasRoom = replacedImages === 'deleted';
    this.#tally = tally;
    this.bucket = member.bucket && new BucketRules(member.bucket, member.replica.state, tally);
  }

  noteEviction(blob: StoredBlob): void {
    const { purpose, folder, touchedAt } = blob;
    this.bucket?.checkLoss(blob);
    if (folder === null) this.#idleMs.getOrInsert(purpose, []).push(Date.now() - touchedAt);
  }

  async reviewWarnings(): Promise<void> {
    const keys = (await this.#member.warnings()).map(({ limit, project }) => warningKey(limit, project));
    this.#warnedSince = new Map(keys.map((key) => [key, this.#warnedSince.get(key) ?? Date.now()]));
    for (const key of keys) this.#warnings.add(key);
  }

  /** @param hoardedBytes of the images that the team keeps for ever, by its own count */
  checkRefusal(project: string, hoardedBytes: number, { message, details: { limit } }: Rejection): void {
    const describe = (): string => `${project}: ${message}`;
    const shareBytes = this.#member.spaceBytes * BLOB_LIMITS.projectPart;
    ensure(hoardedBytes + WORK_BYTES > shareBytes, 'no team within its share is refused', describe);
    const since = this.#warnedSince.get(warningKey(limit?.name ?? '', project));
    ensure(since !== undefined, 'a warning precedes each refusal', describe);
    this.#leadMs ??= Date.now() - (since ?? 0);
    this.#tally.add('refusals');
  }

  /** To be called when the pipeline is `HISTORY_MS` old. */
  checkHistory(project: string, { id, jobs, testRun, records }: History): void {
    const { replica, store } = this.#member;
    const expectKept = (what: string, isKept: boolean): void =>
      ensure(isKept, 'history lasts 30 days', () => `${project} has lost ${what}`);
    expectKept('a pipeline', replica.state.of(GitlabTables).pipelines.has(id));
    expectKept('a job', replica.jobsOfGroup(id).length === jobs);
    expectKept('a test run', replica.state.of(TestRunTables).testRuns.has(testRun));
    if (!this.#hasRoom) return;
    for (const record of records) expectKept(record.root.purpose, store.findMissing(record) === null);
    this.#tally.add('pipelines that were complete after 30 days');
  }

  /** To be called once a day. */
  async sample(): Promise<void> {
    const { replica, store } = this.#member;
    checkInvariants(replica.state);
    const kept = await store.needed.measureAll('exactShare');
    const sizes: readonly (readonly [string, number])[] = [
      ...Array.from(replica.state.tables, ([name, table]) => [`records of the table ${name}`, table.size] as const),
      ['final jobs', replica.finalJobs],
      ['blobs', store.blobs.size],
      ['MB that cannot be evicted', sum(Array.from(kept?.shares.values() ?? [], ({ used }) => used)) / 1e6],
      ...(this.bucket?.sample() ?? []),
    ];
    for (const [name, size] of sizes) this.#sizes.getOrInsert(name, []).push(size);
    // A bucket keeps expired artifacts for a week, and the disk is only its cache.
    if (this.#idleMs.size > 0 && this.bucket === null)
      this.#expiredParts.push(sum(Array.from(store.blobs.values(), expiredBytes)) / STORE_BYTES);
  }

  /** To be called once a month, because the figures of a shorter time vary too much. */
  checkMonth(): void {
    const hitRate = this.#hitRate();
    ensure(
      !this.#hasRoom || hitRate >= LEAST_HIT_RATE,
      'the build cache lasts',
      () => `it has ${percent(hitRate)} of recent results`,
    );
    const expired = mean(this.#expiredParts);
    ensure(expired <= EXPIRED_PART, 'expired artifacts go first', () => `they take ${percent(expired)} of the store`);
    const hoarders = TEAMS.filter(({ tags }) => tags === 'hoarded').map(({ project }) => project);
    // A team that uses up its share takes half of the store, so the members may warn of that too.
    const expected = new Set([warningKey('store', null), ...hoarders.map((one) => warningKey('blobSpaceBytes', one))]);
    const others = [...this.#warnings.difference(expected)];
    ensure(others.length === 0, 'usual work causes no warning', () => others.join(', '));
  }

  /** A shorter run does not level off: the names of tiny images need months to reach their limit. */
  checkYear(): void {
    const standing = [...this.#warnedSince.keys()];
    ensure(standing.length === 0, 'following the advice ends a warning', () => standing.join(', '));
    for (const [name, values] of this.#sizes) {
      const [, second = 0, , last = 0] = quartersOf(values);
      const describe = (): string => `${name}: from ${Math.round(second)} to ${Math.round(last)}`;
      ensure(last <= second * LEVEL_FACTOR + LEVEL_SLACK, 'state and storage level off', describe);
    }
  }

  summary(): readonly string[] {
    const large = this.#sizes.entries().filter(([, values]) => Math.max(...values) > 5 * LEVEL_SLACK);
    const columns = (values: readonly number[]): string => values.map((one) => one.toFixed(0).padStart(7)).join('');
    return [
      'means of the four quarters:',
      ...large.map(([name, values]) => `${columns(quartersOf(values))}  ${name}`),
      'median days without a use before a file was evicted:',
      ...this.#idleMs
        .entries()
        .map(([purpose, times]) => `${(median(times) / DAY).toFixed(1).padStart(7)}  ${purpose}`),
      `hits in the build cache: ${percent(this.#hitRate())}`,
      ...(this.bucket === null ? [`expired artifacts in the store: ${percent(mean(this.#expiredParts))}`] : []),
      `warnings: ${[...this.#warnings].join(', ') || 'none'}`,
      ...(this.#leadMs === null
        ? []
        : [`the first refusal came ${(this.#leadMs / DAY).toFixed(1)} days after its warning`]),
    ];
  }

  #hitRate(): number {
    const hits = this.#tally.of('build cache hits');
    return hits / (hits + this.#tally.of('build cache misses'));
  }
}

function warningKey(limit: string, project: string | null): string {
  return project === null ? limit : `${limit} of ${project}`;
}

/** A day after its last use, the pipeline of an artifact has ended and an eviction has had reason to remove it. */
function expiredBytes({ purpose, touchedAt, size }: StoredBlob): number {
  return purpose === 'short-lived artifacts' && Date.now() - touchedAt > EXPIRE_IN_MS + DAY ? size : 0;
}

function quartersOf(values: readonly number[]): readonly number[] {
  return [0, 1, 2, 3].map((n) => mean(values.slice((n * values.length) / 4, ((n + 1) * values.length) / 4)));
}

function mean(values: readonly number[]): number {
  return sum(values) / Math.max(1, values.length);
}

function percent(part: number): string {
  return `${(part * 100).toFixed(1)} %`;
}
