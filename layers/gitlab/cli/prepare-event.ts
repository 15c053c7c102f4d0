import { type ActionContext, EXIT, plain, type Result } from '../../../node/cli/index.ts';
import { readText } from '../../../node/client/read-input.ts';
import { isTemporaryError } from '../../../node/client/retry-request.ts';
import { UsageError } from '../../../node/client/usage-error.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { isClientError } from '../../../src/client/http/client-error.ts';
import { formatProblem, InvalidConfig } from '../pipelines/config/problem.ts';
import { ForgeUnreachable, lacksServer } from '../pipelines/project/mirror.ts';
import { startEventPipeline } from '../pipelines/start-event-pipeline.ts';
import { type Preparation, PREPARATION_EXITS } from '../rules/forges/preparation.ts';
import { formatProblems } from './results.ts';

/** Implements `repo prepare`. The leader reads its exit code and the last line of its standard output. */
export async function prepareEvent(context: ActionContext, client: QuorateClient): Promise<Result> {
  if (context.env['QUORATE_JOB_ID'] === undefined)
    throw new UsageError('only the cluster runs this command', 'to start a pipeline: quorate repo run NAME REF');
  const preparation = JSON.parse(await readText('-', context.stdin, 'bodyBytes')) as Preparation;
  const warnings: string[] = [];
  const ended = (reason: string, exitCode: number, details: readonly string[] = []): Result => ({
    text: plain(reason.replaceAll(/\s+/g, ' ').trim()),
    note: formatProblems(
      [],
      [...warnings, ...details].map((message) => ({ message })),
    ),
    exitCode,
  });
  try {
    const outcome = await startEventPipeline(
      client,
      preparation,
      context.env,
      (message) => void warnings.push(message),
    );
    if (outcome.pipeline === null) return ended(outcome.reason, PREPARATION_EXITS.noJobs);
    return ended(`pipeline ${outcome.pipeline}`, EXIT.done);
  } catch (error) {
    if (error instanceof InvalidConfig) {
      const [first = error.message, ...others] = error.problems.map(formatProblem);
      return ended(first, lacksServer(error) ? PREPARATION_EXITS.temporaryFailure : EXIT.failed, others);
    }
    if (error instanceof ForgeUnreachable || (isClientError(error) && isTemporaryError(error)))
      return ended(error.message, PREPARATION_EXITS.temporaryFailure);
    if (error instanceof Rejection || error instanceof UsageError || isClientError(error))
      return ended(error.message, EXIT.failed);
    throw error;
  }
}
