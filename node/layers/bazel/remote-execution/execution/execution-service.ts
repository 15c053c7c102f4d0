import { Rejection } from '../../../../../src/base/errors.ts';
import type { Execution } from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import type { Operations } from '../../protocol/gen/google/longrunning/operations_pb.js';
import type { CoreCalls } from '../../../grpc/core-calls.ts';
import type { Handlers } from '../../../grpc/service.ts';
import type { Executions } from './executions.ts';
import { jobOfOperation } from './operation.ts';

export function executionService(executions: Executions): Handlers<typeof Execution.method> {
  return {
    execute: (request, call) => executions.execute(request, call),
    waitExecution: ({ name }, call) => executions.wait(jobOfOperation(name), call),
  };
}

/** Operations are jobs; jobs that are not actions are not found here. */
export function operationsService(executions: Executions, core: CoreCalls): Handlers<typeof Operations.method> {
  return {
    getOperation: async ({ name }) => await executions.get(jobOfOperation(name)),
    async cancelOperation({ name }, { identity }) {
      const id = jobOfOperation(name);
      await executions.get(id);
      await core.cancelJob(identity, id);
      return {};
    },
    async listOperations() {
      throw new Rejection('notSupported', 'list jobs with `quorate jobs`, or GET /v1/jobs');
    },
  };
}
