import type { StoredImage } from './image-engine.ts';

/** What `image inspect` of podman and docker prints. */
export interface InspectedImage {
  readonly Id: string;
  /** Each of its repositories with each of its digests, as `REPOSITORY@DIGEST`. */
  readonly RepoDigests?: readonly string[] | null;
  readonly Os?: string;
  readonly Architecture?: string;
  readonly Variant?: string;
  readonly Config: ImageConfig | null;
  /** Podman reports the health check here, and docker in `Config`. */
  readonly Healthcheck?: Healthcheck | null;
  readonly GraphDriver?: { readonly Data?: { readonly UpperDir?: string; readonly LowerDir?: string } | null };
}

interface Healthcheck {
  /** `NONE` switches off the check of the base image. */
  readonly Test?: readonly string[] | null;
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
  readonly Healthcheck?: Healthcheck | null;
  readonly [other: string]: unknown;
}

/**
 * The fields of a config that no engine applies to a container. They describe an image, the container from which it was
 * made, or how to build on it, or concern only Windows.
 */
const DESCRIPTIVE =
  /^(?:Labels|OnBuild|Shell|Image|ArgsEscaped|Hostname|Domainname|Tty|OpenStdin|StdinOnce|AttachStd\w+)$/;

/** Converts the engine's description of an image, with the folders of its layers, to a `StoredImage`. */
export function imageFrom(inspected: InspectedImage, layers: readonly string[]): StoredImage {
  const { Id, Os, Architecture, Variant, Config } = inspected;
  const { User, Env, Entrypoint, Cmd, WorkingDir, ExposedPorts, Volumes, StopSignal, ...others } = Config ?? {};
  const [check = 'NONE'] = (inspected.Healthcheck ?? Config?.Healthcheck)?.Test ?? [];
  const fields = Object.entries({ ...others, Healthcheck: check !== 'NONE' });
  const ignored = fields.filter(([name, value]) => value && !DESCRIPTIVE.test(name));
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

/** Returns the first port of `80`, `80/tcp` or `8000-8010/tcp`, and none for other protocols. */
function tcpPortOf(exposed: string): readonly number[] {
  const [, port] = /^(\d+)(?:-\d+)?(?:\/tcp)?$/i.exec(exposed) ?? [];
  return port === undefined ? [] : [Number(port)];
}

/** Returns the folders of the layers, the topmost first, or null if the storage keeps none that could be mounted. */
export function layersOf({ GraphDriver }: InspectedImage): readonly string[] | null {
  const { UpperDir, LowerDir = '' } = GraphDriver?.Data ?? {};
  return UpperDir === undefined ? null : [UpperDir, ...LowerDir.split(':')].filter((path) => path !== '');
}
