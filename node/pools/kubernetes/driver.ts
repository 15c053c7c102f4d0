import { z } from 'zod';
import type { KubernetesOptions } from '../../../src/pools/driver-settings.ts';
import { type Driver, type DriverContext, EngineError, type EngineMachine, type MachineRequest } from '../driver.ts';
import type { KubernetesEngine } from '../engines.ts';
import { accessOfPool, accessOfServiceAccount, type AccessSource } from './access.ts';
import { Kubeconfig } from './kubeconfig.ts';
import { machineOf, pod } from './pod-status.ts';
import { PodsApi } from './pods-api.ts';
import { labelsOf, workerPod } from './worker-pod.ts';

type Context = DriverContext<KubernetesOptions, KubernetesEngine>;

const PAGE_PODS = 500;
const PAGES_MAX = 100;

const podList = z.object({
  kind: z.literal('PodList'),
  metadata: z.object({ continue: z.string().optional() }),
  items: z.array(pod),
});
const createdPod = z.object({ metadata: z.object({ uid: z.string(), namespace: z.string() }) });
const deletedPod = z.object({ kind: z.enum(['Pod', 'Status']) });

export function openDriver(context: Context): Driver {
  const { engine, options } = context;
  if (engine.namespace !== undefined && (options.namespace ?? engine.namespace) !== engine.namespace) {
    throw new EngineError('refused', `the engine allows only the namespace ${engine.namespace}`);
  }
  const source = accessOfPool(context) ?? accessOfEngine(engine);
  return new KubernetesDriver(new PodsApi(source, options.namespace ?? engine.namespace), context);
}

function accessOfEngine({ kubeconfig, context }: KubernetesEngine): AccessSource {
  if (kubeconfig !== undefined) return new Kubeconfig(kubeconfig, context);
  if (context !== undefined) throw new EngineError('refused', 'the engine has a context but no kubeconfig');
  return accessOfServiceAccount(process.env);
}

/** Runs each machine as a Pod without a controller. The driver needs the verbs `create`, `list` and `delete`. */
class KubernetesDriver implements Driver {
  readonly #api: PodsApi;
  readonly #context: Context;

  constructor(api: PodsApi, context: Context) {
    this.#api = api;
    this.#context = context;
  }

  async check(request: MachineRequest, signal: AbortSignal): Promise<string> {
    const created = await this.#create(request, { dryRun: 'All' }, signal);
    await this.#find(request.name, signal);
    // Kubernetes checks rights before it looks up the Pod, so a missing Pod is enough to test deletion.
    const body = { dryRun: ['All'] };
    await this.#api.send({ method: 'DELETE', name: request.name, body, expected: ['NotFound'] }, deletedPod, signal);
    const where = created === null ? '' : ` in the namespace ${created.metadata.namespace}`;
    return `Kubernetes accepts the Pod${where}, and allows listing and deleting Pods. The image and the room on nodes were not checked.`;
  }

  async start(request: MachineRequest, signal: AbortSignal): Promise<{ readonly id: string }> {
    const created = await this.#create(request, {}, signal);
    const id = created?.metadata.uid ?? (await this.#find(request.name, signal))?.id;
    if (id === undefined) throw new EngineError('refused', `a Pod ${request.name} exists that is not of this pool`);
    return { id };
  }

  list(signal: AbortSignal): Promise<readonly EngineMachine[]> {
    return this.#list({}, signal);
  }

  async stop({ id, name }: Pick<EngineMachine, 'id' | 'name'>, signal: AbortSignal): Promise<void> {
    const isNamed = name !== null;
    // The list proves that the Pod belongs to this pool, and the uid precondition proves that it has not been replaced
    // since.
    const found = isNamed ? await this.#find(name, signal) : (await this.list(signal)).find((one) => one.id === id);
    if (!found?.name) return;
    const body = { preconditions: { uid: found.id } };
    const expected = ['NotFound', 'Conflict'];
    await this.#api.send({ method: 'DELETE', name: found.name, body, expected }, deletedPod, signal);
  }

  /** Creates the Pod of a machine. Returns null if a Pod of that name already exists. */
  #create(request: MachineRequest, extra: Readonly<Record<string, string>>, signal: AbortSignal) {
    const query = { fieldValidation: 'Strict', ...extra };
    const body = workerPod(this.#context, request);
    const creation = { method: 'POST', query, body, expected: ['AlreadyExists'], hidden: request.token } as const;
    return this.#api.send(creation, createdPod, signal);
  }

  async #find(name: string, signal: AbortSignal): Promise<EngineMachine | undefined> {
    return (await this.#list({ fieldSelector: `metadata.name=${name}` }, signal)).find((one) => one.name === name);
  }

  async #list(filter: Readonly<Record<string, string>>, signal: AbortSignal): Promise<EngineMachine[]> {
    const labels = Object.entries(labelsOf(this.#context));
    const labelSelector = labels.map(([key, value]) => `${key}=${value}`).join();
    const query: Record<string, string> = { ...filter, labelSelector, limit: String(PAGE_PODS) };
    const machines: EngineMachine[] = [];
    for (let pages = 0; pages < PAGES_MAX; pages += 1) {
      const page = await this.#api.send({ method: 'GET', query }, podList, signal);
      // The cluster may delete any Pod in this list, so the labels are checked again instead of trusting the selector.
      const own = page?.items.filter(({ metadata }) =>
        labels.every(([key, value]) => metadata.labels?.[key] === value),
      );
      machines.push(...(own ?? []).map(machineOf));
      if (!page?.metadata.continue) return machines;
      query['continue'] = page.metadata.continue;
    }
    throw new EngineError('unreachable', `the list of Pods has more than ${PAGES_MAX} pages`);
  }
}
