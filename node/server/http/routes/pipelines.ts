import { listPipelineJobs, playPipeline, retryPipeline } from '../../../../src/api/endpoints/pipelines.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { handle, type Route } from '../requests/route.ts';

/** The endpoints of pipelines that need the plan, which only the driver's thread reads. */
export function pipelineRoutes(): readonly Route[] {
  const refuse = (): Promise<never> =>
    Promise.reject(new Rejection('notSupported', 'this node has no pipeline driver'));
  return [handle(listPipelineJobs, refuse), handle(playPipeline, refuse), handle(retryPipeline, refuse)];
}
