/** An image whose layers are on this machine's disk, so that containers can start from it immediately. */
export interface ContainerImage {
  readonly id: string;
  /** The folders of its layers, the topmost first. */
  readonly layers: readonly string[];
  /** `NAME=VALUE` each. */
  readonly env: readonly string[];
  readonly entrypoint: readonly string[];
  readonly command: readonly string[];
  /** As in a Dockerfile: a name or number, possibly with `:GROUP`. Empty: root. */
  readonly user: string;
  /** Empty if the image has none. */
  readonly workdir: string;
  /** The TCP ports that it declares. */
  readonly ports: readonly number[];
  /** The paths that it declares as volumes. Default: none. */
  readonly volumes?: readonly string[];
  /** A name or number, as in a Dockerfile. Empty or left out: TERM. */
  readonly stopSignal?: string;
  /** The names of the fields of its configuration that are set, but have no effect on jobs. Default: none. */
  readonly ignored?: readonly string[];
}

export interface ContainerImages {
  readonly job: ContainerImage;
  /** In the order of the spec. */
  readonly services: readonly ContainerImage[];
}
