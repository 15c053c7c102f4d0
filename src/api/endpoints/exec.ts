import { endpoint } from './endpoint.ts';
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
