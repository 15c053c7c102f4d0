import type { ApiLayer } from '../../src/api/layer.ts';
import type { StateLayer } from '../../src/state/layer.ts';
import type { BlobStore, ResultStore } from '../blobs/index.ts';
import type { WorkerLayer } from '../worker/layer.ts';
import type { LayerWithNeeds } from './blobs/layer-needs.ts';
import type { MirroredImages } from './blobs/mirrored-images.ts';
import type { GrpcContext, ServiceRegistration } from './grpc/service-registration.ts';
import type { HttpRoute } from './http/requests/route.ts';
import type { TokenService } from './identity/token-service.ts';
import type { Duty } from './member/duty.ts';
import type { Member } from './member/member.ts';
import type { SecretSealer } from './secrets/sealer.ts';
import type { CoreServices } from './service/core.ts';
import type { LayerWithTraces } from './traces/layer-traces.ts';

/** The parts of a layer that a member runs. Each is loaded only in the thread that needs it. */
export interface MemberLayer extends WorkerLayer, LayerWithNeeds, LayerWithTraces {
  /** Tables, log commands and hooks of the replicated state. */
  readonly state?: () => Promise<{ readonly stateLayer: StateLayer }>;
  /** Documented endpoints and kinds of events. After changing them, run scripts/reference-pages. */
  readonly api?: () => Promise<{ readonly apiLayer: ApiLayer }>;
  /** Routes, duties and metrics, which run in the main thread. */
  readonly member?: () => Promise<{ openLayer(context: LayerContext): OpenedLayer }>;
  /** Services of the gRPC server, which run in the blob thread. */
  readonly grpc?: () => Promise<{ grpcServices(context: GrpcContext): readonly ServiceRegistration[] }>;
}

/** What a layer may use in the main thread. Nothing is applied and no request is served until all layers are open. */
export interface LayerContext extends Member {
  readonly layers: readonly MemberLayer[];
  readonly core: CoreServices;
  readonly blobs: BlobStore;
  /** Small values by key, which the cluster may lose at any time. All layers share the keys. */
  readonly results: ResultStore;
  readonly mirror: MirroredImages;
  /** Tokens with which threads of this member use its API. */
  readonly tokens: Pick<TokenService, 'lend' | 'lendReader' | 'lendForBackup'>;
  readonly sealer: Pick<SecretSealer, 'seal' | 'open'>;
  /** A folder for temporary files. The member removes it before the duties start. */
  readonly folder: string;
}

/** What a layer adds to the main thread of a member. */
export interface OpenedLayer {
  /** The handlers of its documented endpoints. An endpoint that declares a command or an answer needs none. */
  readonly handlers?: readonly HttpRoute[];
  /** The routes of another system's protocol. They are checked like the others, but are not in the OpenAPI document. */
  readonly routes?: readonly HttpRoute[];
  /** Asynchronous methods that its gRPC services can call from the blob thread, as `GrpcContext.calls`. */
  readonly calls?: object;
  /**
   * Returns the layer's duties. It is called once, when the member serves its API.
   * @param url the URL at which programs of this machine reach the API
   */
  duties?(url: string): readonly Duty[];
}

export async function loadStateLayers(layers: readonly MemberLayer[]): Promise<readonly StateLayer[]> {
  const loaded = await Promise.all(layers.flatMap((layer) => layer.state?.() ?? []));
  return loaded.map(({ stateLayer }) => stateLayer);
}

export async function loadApiLayers(layers: readonly MemberLayer[]): Promise<readonly ApiLayer[]> {
  const loaded = await Promise.all(layers.flatMap((layer) => layer.api?.() ?? []));
  return loaded.map(({ apiLayer }) => apiLayer);
}

/** Returns one result for each layer, in the order of the list. */
export async function openLayers(context: LayerContext): Promise<readonly OpenedLayer[]> {
  const loaded = await Promise.all(context.layers.map(async (layer) => await layer.member?.()));
  return loaded.map((part) => part?.openLayer(context) ?? {});
}

/**
 * Returns the gRPC services of all layers.
 * @param callsOf returns the `calls` of the layer at this position of the list
 */
export async function layerServices(
  layers: readonly MemberLayer[],
  context: Omit<GrpcContext, 'calls'>,
  callsOf: (position: number) => object = () => ({}),
): Promise<readonly ServiceRegistration[]> {
  const loaded = await Promise.all(layers.map(async (layer) => await layer.grpc?.()));
  return loaded.flatMap((part, position) => part?.grpcServices({ ...context, calls: callsOf(position) }) ?? []);
}
