import type { StoredImage } from './image-engine.ts';

/** What `image inspect` of podman and docker prints. */
export interface InspectedImage {
  readonly Id: string;
  readonly Os?: string;
  readonly Architecture?: string;
  readonly Variant?: string;
  readonly Config: ImageConfig | null;
  /** Only podman has it here. */
  readonly Healthcheck?: object | null;
  readonly GraphDriver?: { readonly Data?: { readonly UpperDir?: string; readonly LowerDir?: string } | null };
}

interface ImageConfig {
  readonly User?: string;
  readonly Env?: readonly string[] | null;
  readonly Entrypoint?: readonly string[] | null;
  readonly Cmd?: readonly string[] | null;
  readonly WorkingDir?: string;
  readonly ExposedPorts?: Readonly<Record<string, object>> | null;
  readonly Volumes?: Readonly<Record<string, object>> | null;
  readonly StopSignal?: string;
  readonly [other: string]: unknown;
}

/** These describe an image or how to build on it, or concern only Windows. No engine applies them to a container. */
const DESCRIPTIVE = new Set(['Labels', 'OnBuild', 'Shell', 'Image', 'ArgsEscaped']);

export function imageFrom(inspected: InspectedImage, layers: readonly string[]): StoredImage {
  const { Id, Os, Architecture, Variant, Config, Healthcheck } = inspected;
  const { User, Env, Entrypoint, Cmd, WorkingDir, ExposedPorts, Volumes, StopSignal, ...others } = Config ?? {};
  const ignored = Object.entries({ Healthcheck, ...others }).filter(([name, value]) => value && !DESCRIPTIVE.has(name));
  return {
    id: Id.replace(/^sha256:/, ''),
    platform: { os: Os, architecture: Architecture, variant: Variant },
    layers,
    env: Env ?? [],
    entrypoint: Entrypoint ?? [],
    command: Cmd ?? [],
    user: User ?? '',
    workdir: WorkingDir ?? '',
    ports: Object.keys(ExposedPorts ?? {}).flatMap(tcpPortOf),
    volumes: Object.keys(Volumes ?? {}),
    stopSignal: StopSignal ?? '',
    ignored: ignored.map(([name]) => name),
  };
}

/** The first port of `80`, `80/tcp` or `8000-8010/tcp`; none for other protocols. */
function tcpPortOf(exposed: string): readonly number[] {
  const [, port] = /^(\d+)(?:-\d+)?(?:\/tcp)?$/i.exec(exposed) ?? [];
  return port === undefined ? [] : [Number(port)];
}

/** The folders of the layers, the topmost first; null if the storage keeps none that could be mounted. */
export function layersOf({ GraphDriver }: InspectedImage): readonly string[] | null {
  const { UpperDir, LowerDir = '' } = GraphDriver?.Data ?? {};
  return UpperDir === undefined ? null : [UpperDir, ...LowerDir.split(':')].filter((path) => path !== '');
}
