import { z } from 'zod';
import { secretName } from '../../access/secrets/secret.ts';
import { text } from '../../base/fields.ts';

const CERTIFICATES_LENGTH = 64 * 1024;
const TEMPLATE_LENGTH = 64 * 1024;

const strings = z.record(z.string(), z.string());
const named = z.looseObject({ name: z.string() });

/** Only the fields that the driver reads. The API server checks the others. */
const podTemplate = z
  .strictObject({
    metadata: z.strictObject({ labels: strings.optional(), annotations: strings.optional() }).optional(),
    spec: z
      .looseObject({
        containers: z
          .array(
            named.extend({
              env: z.array(named).optional(),
              volumeMounts: z.array(named).optional(),
              args: z.array(z.string()).optional(),
            }),
          )
          .optional(),
        volumes: z.array(named).optional(),
      })
      .optional(),
  })
  .refine((template) => JSON.stringify(template).length <= TEMPLATE_LENGTH, 'is too long')
  .refine(({ spec }) => (spec?.['restartPolicy'] ?? 'Never') === 'Never', {
    path: ['spec', 'restartPolicy'],
    message: 'must be Never, because the token of a machine admits one worker',
  })
  .refine(({ spec }) => (spec?.containers ?? []).every(({ name }, index) => name === 'worker' && index === 0), {
    path: ['spec', 'containers'],
    message: 'may have only the container "worker"; put sidecars into initContainers, with restartPolicy Always',
  });

export const kubernetesOptions = z
  .strictObject({
    image: text.min(1).describe('An image whose entry point is `quorate`.'),
    namespace: z
      .string()
      .regex(/^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/, 'must be the name of a namespace')
      .optional()
      .describe('Of the Pods. Default: that of the engine.'),
    template: podTemplate.optional().describe('A Pod template, which is merged with the container `worker`.'),
    gpuResource: text.min(1).optional().describe('The name of GPUs in Kubernetes. Default: `nvidia.com/gpu`.'),
    server: z
      .url({ protocol: /^https$/ })
      .optional()
      .describe('The API server, if it is not that of the engine.'),
    serverCa: z.string().max(CERTIFICATES_LENGTH).optional().describe('The certificates of `server`, as PEM.'),
    tokenSecret: secretName.optional().describe('The secret with the bearer token for `server`.'),
  })
  .refine(({ server, tokenSecret }) => (server === undefined) === (tokenSecret === undefined), {
    message: 'server and tokenSecret must be set together',
  })
  .refine(({ server, serverCa }) => server !== undefined || serverCa === undefined, {
    message: 'serverCa needs server',
  });

export type KubernetesOptions = z.output<typeof kubernetesOptions>;
