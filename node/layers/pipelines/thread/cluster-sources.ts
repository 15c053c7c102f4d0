import { Rejection } from '../../../../src/base/errors.ts';
import { placeOf } from '../../../../src/gitlab/job/stored-values.ts';
import type { Variable } from '../../../../src/gitlab/job/variables.ts';
import { download } from '../../../pipelines/project/download.ts';
import { NotRecorded, recordedSourcesOf } from '../../../pipelines/run/recorded-sources.ts';
import type { LocalSources } from '../../../pipelines/run/job-starter.ts';
import type { RunRecord } from '../../../pipelines/run/record.ts';
import type { ChildSources } from './calls.ts';

/**
 * What child pipelines get at a node: what was recorded with the pipeline, the values of its private variables, and
 * remote files from the hosts that its project allows. Never a folder of the node, and never git, which would use the
 * node's credentials. Everything else throws `NotRecorded`.
 */
export function clusterSources(
  record: Pick<RunRecord, 'recorded' | 'secrets' | 'variables'>,
  { secrets, hosts }: ChildSources,
  fetching: { readonly env: NodeJS.ProcessEnv; readonly signal: AbortSignal },
): LocalSources {
  const recorded = recordedSourcesOf(record);
  const allowed = new Set(hosts.map((host) => host.toLowerCase()));
  const fetchRemote = async (url: string, missing: NotRecorded): Promise<Uint8Array> => {
    const refusal = new Rejection('forbidden', 'the host is not allowed');
    const check = ({ host, hostname }: URL): void => {
      if (!allowed.has(host) && !allowed.has(hostname)) throw refusal;
    };
    return await download(url, { check, ...fetching }).catch((error: unknown) => {
      // An interrupted download must not fail the trigger job.
      throw error === refusal || fetching.signal.aborted ? missing : error;
    });
  };
  const remote = (url: string): Promise<Uint8Array> =>
    recorded.others.remote(url).catch((error: unknown) => {
      if (error instanceof NotRecorded) return fetchRemote(url, error);
      throw error;
    });
  const variables = record.variables.project.flatMap((variable) => revealed(variable, secrets));
  return { ...recorded, others: { ...recorded.others, remote }, variables };
}

function revealed(variable: Variable, secrets: ChildSources['secrets']): readonly Variable[] {
  const { stored, ...rest } = variable;
  const { secret, lines } = placeOf(variable);
  const text = secrets.get(secret);
  if (!stored || lines === null || text === undefined) return [];
  const own = text.split('\n').slice(lines.first, lines.first + lines.count);
  return [{ ...rest, value: own.join('\n') }];
}
