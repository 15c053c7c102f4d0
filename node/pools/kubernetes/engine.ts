import { z } from 'zod';

export const kubernetesEngine = z.strictObject({
  /** The path of a kubeconfig. Default: the service account of the Pod that this member runs in. */
  kubeconfig: z.string().min(1).optional(),
  /** Default: the current context of the kubeconfig. */
  context: z.string().min(1).optional(),
  /** The only namespace that pools may use. Default: any that the credentials allow. */
  namespace: z.string().min(1).optional(),
});

export type KubernetesEngine = z.output<typeof kubernetesEngine>;
