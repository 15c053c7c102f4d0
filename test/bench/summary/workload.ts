import type { NodeSite, TestCluster } from '../../support/nodes/cluster.ts';
import type { BenchRun } from '../support/table.ts';

/** One of the main measurements. It uses only released interfaces, so any version can run it. */
export interface Workload {
  /** For `--only`. */
  readonly name: string;
  readonly figures: readonly Figure[];
  readonly quorate: Contender;
  /** What Quorate is compared with, by the name in the table. */
  readonly peers: Readonly<Record<string, Contender>>;
  /** False if the first round counts too. */
  readonly warmUp: boolean;
  /** Limits the rounds of a workload that takes too long to repeat often. */
  readonly maxRounds?: number;
  /** Whether the workload ignores the scale, in which case its growth is not measured. */
  readonly hasFixedSize?: true;
}

export interface Figure {
  readonly key: string;
  readonly title: string;
  /** `s` is the time of the whole work, and `ms` that of one operation. A count has no unit. */
  readonly unit: '/s' | 'MB/s' | 's' | 'ms' | '%' | 'MB' | '/min' | '×' | '';
  /** The name of a peer with the target for the ratio to it, or null with a target for the value. */
  readonly targets: readonly (readonly [peer: string | null, target: string])[];
}

/** By the keys of figures. */
export type Values = Readonly<Record<string, number>>;

/** Measures one round. Rounds are numbered, so that each can use content that no cache has. */
export type MeasureRound = (round: number) => Promise<Values>;

/** Prepares what all rounds use. @returns a text if a program is missing on this machine */
export type Contender = (setting: Setting) => Promise<MeasureRound | string>;

export interface Setting {
  /** The command of the version that is measured. */
  readonly program: string;
  /** An empty folder of its own. */
  readonly folder: string;
  /** The resources that are disposed of after the last round. */
  readonly resources: AsyncDisposableStack;
  readonly scaled: BenchRun['scaled'];
  /** Starts a cluster that runs until the last round has ended. */
  startCluster(size: number, flags?: readonly string[], site?: NodeSite): Promise<TestCluster>;
}
