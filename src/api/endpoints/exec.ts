import { z } from 'zod';
import { endpoint, jsonBody } from './endpoint.ts';
import type { Wire } from '../fields/wire.ts';
import { jobView } from '../views/job-view.ts';
import { EXEC_PROTOCOL, TOKEN_PROTOCOL_PREFIX } from '../views/exec-messages.ts';
import { jobParams } from '../fields/fields.ts';

/** A job's token may use this endpoint only if the job has access to its project, because it exposes secrets. */
export const execInJob = endpoint({
  method: 'GET',
  path: '/v1/jobs/:id/exec',
  scope: 'jobs:write',
  own: 'project',
  forReusableJobs: true,
  project: 'job',
  summary: 'Run a command or a shell in a running job, over a WebSocket',
  params: jobParams,
  responses: {
    101: {
      description:
        `A WebSocket with the subprotocol \`${EXEC_PROTOCOL}\`. A web page adds its token as another one, ` +
        `\`${TOKEN_PROTOCOL_PREFIX}TOKEN\`. The messages are described in docs/reference/api.md.`,
    },
  },
});

export const debugRequest = z
  .strictObject({
    shell: z
      .enum(['atFailure', 'before'])
      .optional()
      .describe('When the shell opens: where the command fails, which is the default, or before the command.'),
  })
  .meta({ title: 'DebugRequest' });
export type DebugRequest = Wire<typeof debugRequest>;

export const debugCopyView = z
  .object({
    job: jobView,
    command: z
      .array(z.string())
      .describe('The command to start in the copy, with the role `job`. Without it, the copy ends after a minute.'),
  })
  .meta({ title: 'DebugCopy' });
export type DebugCopyView = Wire<typeof debugCopyView>;

export const debugJob = endpoint({
  method: 'POST',
  path: '/v1/jobs/:id/debug',
  scope: 'jobs:write',
  project: 'job',
  summary: 'Submit a copy of a final job, in which a shell opens',
  params: jobParams,
  body: jsonBody(debugRequest),
  responses: { 201: { description: 'The copy, which waits for its command.', schema: debugCopyView } },
});
