import type { BlobName } from '../../../src/content/cas/digest.ts';
import { rankHolders } from '../../../src/content/cas/placement.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { BucketCatalog } from './bucket-catalog.ts';
import { BucketDuties } from './bucket-duties.ts';
import { BucketMove } from './bucket-move.ts';
import type { BucketObjects } from './bucket-objects.ts';
import type { BucketReader } from './bucket-reader.ts';
import { BucketRetention } from './bucket-retention.ts';
import type { BucketDependencies } from './bucket-dependencies.ts';
import { BucketCollector } from './collector.ts';
import { Housekeeping } from './housekeeping.ts';
import { JobRetention } from './job-retention.ts';
import { JournalMarks } from './journal-marks.ts';
import { JournalRescue } from './journal-rescue.ts';
import type { Journal } from './journal.ts';
import type { ObjectEvidence } from './object-evidence.ts';
import { ObjectRepair } from './object-repair.ts';
import type { Observations } from './observations.ts';
import { RefusedUploads } from './refused-uploads.ts';
import { Uploader } from './uploader.ts';
import { Verification } from './verification.ts';

export interface UpkeepDependencies extends BucketDependencies {
  readonly objects: BucketObjects;
  readonly catalog: BucketCatalog;
  readonly journal: Journal;
  readonly observations: Observations;
  readonly evidence: ObjectEvidence;
  readonly reader: BucketReader;
  readonly spaceBytes: () => number;
  /** Aborts when the member stops. */
  readonly signal: AbortSignal;
}

/** The parts of a bucket that work in the background, or for an operator. No client waits for them. */
export interface BucketUpkeep {
  readonly duties: BucketDuties;
  readonly collector: BucketCollector;
  readonly retention: BucketRetention;
  readonly marks: JournalMarks;
  readonly refused: RefusedUploads;
  readonly verification: Verification;
}

export function createUpkeep(dependencies: UpkeepDependencies, limits: BlobLimits): BucketUpkeep {
  const { self, holders, local } = dependencies;
  const marks = new JournalMarks(dependencies);
  const jobs = new JobRetention(dependencies, limits);
  const housekeeping = new Housekeeping({ ...dependencies, marks }, limits);
  const shared = { ...dependencies, marks, jobs, housekeeping };
  const repair = new ObjectRepair(shared, limits);
  const parts = { ...shared, repair, move: new BucketMove({ ...shared, repair }, limits) };
  const retention = new BucketRetention(parts, limits);
  const collector = new BucketCollector({ ...parts, retention }, limits);
  const refused = new RefusedUploads(dependencies, limits);
  // A leaving member is not among the accepting members. If there are none, it uploads its blobs itself.
  const ranksFirst = (name: BlobName): boolean => (rankHolders(name, holders.accepting())[0] ?? self) === self;
  const duties = new BucketDuties(
    {
      ...parts,
      collector,
      rescue: new JournalRescue(parts, limits),
      uploader: new Uploader({ ...parts, refused, ranksFirst }, limits),
      addedBytes: () => local.index.addedBytes,
      capacityBytes: () => local.space.bytes,
    },
    limits,
  );
  return { duties, collector, retention, marks, refused, verification: new Verification(parts, limits) };
}
