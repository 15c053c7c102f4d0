import { realpath } from 'node:fs/promises';
import type { CommandContext } from '../../terminal/command-context.ts';
import { chooseCluster, type PlaceOptions } from './choose-cluster.ts';
import { identifySuite, type SuiteIdentity } from '../../../test-runs/history/identify-suite.ts';
import { locateHistory } from '../../../test-runs/history/open-history.ts';
import type { StoredHistory } from '../../../test-runs/history/stored-history.ts';

export interface HistoryOptions extends PlaceOptions, Partial<SuiteIdentity> {
  readonly directory?: string;
  readonly project?: string;
}

export interface ChosenHistory extends SuiteIdentity {
  readonly stored: StoredHistory;
  /** For messages: `team/app (branch main) in the cluster`. */
  readonly description: string;
}

/** The history that `quorate test` uses with the same flags. */
export async function chooseHistory(context: CommandContext, options: HistoryOptions): Promise<ChosenHistory> {
  const { suite, branch } = await identifySuite(await realpath(options.directory ?? '.'), context.env, options);
  const client = await chooseCluster(context, options);
  const stored = locateHistory(context.env, client, { suite, branch, project: options.project });
  const description = `${suite} (branch ${branch}) ${client === null ? 'on this machine' : 'in the cluster'}`;
  return { suite, branch, stored, description };
}
