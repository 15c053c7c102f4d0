import { spawnSync } from 'node:child_process';
import { DEFAULT_PATH } from '../../../node/runner/launch/job-environment.ts';
import { PYTHON, TOOLS } from './tools-folder.ts';

export type Source = 'apt' | 'npm' | 'pip' | 'conda';

/** Something that a test needs of its machine. */
export interface Requirement {
  /** A shell command that succeeds if the machine has it. */
  readonly probe: string;
  /** What `scripts/test install` installs for it. */
  readonly packages?: { readonly [source in Source]?: string };
  /** What is needed besides these packages. */
  readonly also?: string;
}

const has = (programs: string) => `for program in ${programs}; do command -v $program || exit; done`;
const program = (name: string, source: Source, packages = name): Requirement => ({
  probe: has(name),
  packages: { [source]: packages },
});
const python = (modules: string, pip: string): Requirement => ({
  probe: `for name in ${modules}; do "$PYTHON" -c "import importlib.util as u; u.find_spec('$name').name" || exit; done`,
  packages: { apt: 'python3-venv', pip },
});

const IS_ROOT = '[ "$(id -u)" = 0 ]';
const IN_NETWORK = (script: string) => `${IS_ROOT} && unshare --net --mount --pid --fork sh -ec '${script}'`;
const IN_MOUNTS = (script: string) =>
  `${IS_ROOT} && unshare --mount --pid --fork sh -ec 'mount -t tmpfs tmpfs /tmp; cd /tmp; ${script}'`;
const SANDBOXES = `bwrap --unshare-all --ro-bind / / true && test -w /dev/net/tun && ${has('pasta ip pgrep perl')}`;
const PROBE_MS = 60_000;

export const REQUIREMENTS = {
  root: { probe: IS_ROOT, also: 'root' },
  mounts: {
    probe: IN_MOUNTS('mkdir u w m; mount -t overlay overlay -o lowerdir=/,upperdir=u,workdir=w m'),
    also: 'root that may mount file systems',
  },
  loopDevices: {
    probe: `${IS_ROOT} && losetup --find && ${has('mkfs.ext4')}`,
    packages: { apt: 'e2fsprogs' },
    also: 'root that may use loop devices',
  },
  networks: {
    probe: IN_NETWORK('ip link add one type veth peer name other; ip link add hub type bridge'),
    packages: { apt: 'iproute2' },
    also: 'root that may create network namespaces',
  },
  trafficControl: {
    probe: IN_NETWORK(
      'tc qdisc add dev lo root tbf rate 1mbit burst 16kb latency 1ms; tc qdisc add dev lo clsact; tc filter add dev lo egress bpf da bytecode "1,6 0 0 2"',
    ),
    also: 'root, and a kernel with tbf and BPF filters',
  },
  /** In version 2, a developer's terminal has no group of its own. */
  memoryLimits: {
    probe: `${IS_ROOT} && { test -w /sys/fs/cgroup/memory || grep -w memory /sys/fs/cgroup/cgroup.controllers; }`,
    also: 'root that may create control groups',
  },
  unifiedGroups: {
    probe: `test -w "$(awk '$3 == "cgroup2" { print $2; exit }' /proc/mounts)$(sed -n 's/^0:://p' /proc/self/cgroup)/cgroup.procs"`,
    also: 'a writable control group of version 2',
  },
  userNamespaces: { probe: 'unshare --user --map-root-user --pid --fork --mount-proc true', also: 'user namespaces' },
  sandboxes: {
    probe: SANDBOXES,
    packages: { apt: 'bubblewrap passt iproute2 procps' },
    also: 'user namespaces',
  },
  containers: {
    probe: `${IS_ROOT} && ${SANDBOXES} && ${has('podman crun newuidmap')}`,
    packages: { apt: 'podman crun uidmap bubblewrap passt iproute2 procps' },
    also: 'root',
  },

  adb: program('adb', 'apt', 'adb'),
  buildah: { probe: `${IS_ROOT} && ${has('buildah')}`, packages: { apt: 'buildah' }, also: 'root' },

  bazel: { probe: `[ -n "$TEST_BAZEL" ] || ${has('bazel')}`, packages: { apt: 'bazel-bootstrap bazel-rules-java' } },
  busybox: program('busybox', 'apt', 'busybox-static'),
  ccache: program('ccache', 'conda', 'ccache=4.14'),
  chromium: {
    probe: `command -v chromium || ${has('chromium-headless-shell')}`,
    packages: { apt: 'chromium-headless-shell' },
  },
  curl: program('curl', 'apt'),
  dpkg: program('dpkg-deb', 'apt', 'dpkg'),
  faketime: { probe: 'ls /usr/lib/*/faketime/libfaketime.so.1', packages: { apt: 'libfaketime' } },
  gcc: program('gcc c++', 'apt', 'g++'),
  gitea: program('gitea', 'conda', 'gitea=1.25.5'),
  githubDescription: {
    probe: `test -d "${TOOLS}/node_modules/@octokit/webhooks-examples"`,
    packages: { npm: '@octokit/openapi@24.0.0 @octokit/webhooks-examples@7.6.1' },
  },
  helm: program('helm', 'conda', 'kubernetes-helm=4.2.0'),
  make: program('make', 'apt'),
  minio: program('minio', 'conda', 'minio-server=2025.01.20.14.49.07'),
  postgres: { probe: 'ls /usr/lib/postgresql/*/bin/postgres', packages: { apt: 'postgresql' } },
  prometheus: program('prometheus promtool', 'apt', 'prometheus'),
  ps: program('ps pgrep', 'apt', 'procps'),
  rpm: program('rpmbuild', 'apt', 'rpm'),
  s3: program('weed', 'conda', 'seaweedfs=4.18'),
  sccache: program('sccache', 'conda', 'sccache=0.11.0'),
  script: { probe: 'script --version', packages: { apt: 'bsdutils' } },
  shellcheck: program('shellcheck', 'apt'),
  skopeo: program('skopeo', 'apt'),
  slurm: program('slurmctld slurmd sbatch munged', 'apt', 'slurm-wlm munge'),

  c8: program('c8', 'npm', 'c8@12.0.0'),
  cargo: { probe: 'cargo --version', packages: { apt: 'cargo' } },
  go: program('go', 'apt', 'golang-go'),
  cmake: { probe: 'ctest --version && make -v && cc -v', packages: { apt: 'cmake make gcc libc6-dev perl' } },
  googletest: { probe: 'test -f "$(c++ -print-file-name=libgtest_main.a)"', packages: { apt: 'g++ libgtest-dev' } },
  jest: program('jest', 'npm', 'jest@30.5.2'),
  maven: program('mvn javac', 'apt', 'maven default-jdk-headless'),
  mocha: program('mocha', 'npm', 'mocha@12.0.3'),
  nextest: program('cargo-nextest', 'conda', 'cargo-nextest=0.9.132'),
  nyc: program('nyc', 'npm', 'nyc@18.0.0'),
  dotenv: program('dotenv', 'npm', 'dotenv-cli@11.1.0'),
  playwright: { probe: 'grep -q "env node" "$(command -v playwright)"', packages: { npm: '@playwright/test@1.66.1' } },
  pnpm: program('pnpm', 'npm', 'pnpm@12.31.0'),
  yarn: program('yarn', 'npm', 'yarn@1.22.22'),
  python: program('python3', 'apt'),
  pytest: python('pytest', 'pytest==9.2.0'),
  pytestPlugins: python(
    'pytest_cov xdist syrupy pytest_dependency pytest_order pytest_randomly',
    'pytest-cov==7.1.0 pytest-xdist==3.9.0 syrupy==8.0.2 pytest-dependency==0.6.1 pytest-order==1.5.0 pytest-randomly==5.1.0',
  ),
  pythonTools: python(
    'cloudpickle flit_core IPython mypy ruff',
    // Dask refuses later versions of cloudpickle.
    'cloudpickle==3.1.2 flit_core==4.2.0 ipython==9.19.1 mypy==2.5.0 ruff==0.17.9',
  ),
  pythonLibraries: python('dask joblib', 'dask==2027.1.0 joblib==1.6.0'),
  django: python('django', 'django==6.1.4'),
  tox: python('tox', 'tox==4.71.1'),
  nox: python('nox', 'nox==2026.12.24'),

  // Only tests of the tier `extra` may need these.
  baseImage: {
    probe: 'buildah inspect --type image docker.io/library/node:26-trixie-slim',
    also: 'the base of the Dockerfile: buildah pull docker.io/library/node:26-trixie-slim',
  },
  docker: { probe: `${IS_ROOT} && ${has('docker dockerd')}`, also: 'root and a Docker engine' },
  gradle: { probe: has('gradle'), also: 'Gradle' },
  netem: { probe: IN_NETWORK('tc qdisc add dev lo root netem delay 1ms'), also: 'root, and a kernel with netem' },
  newGlibc: { probe: '[ "$(getconf GNU_LIBC_VERSION | cut -d. -f2)" -ge 39 ]', also: 'glibc 2.39 or newer' },
  nx: { probe: has('nx'), also: 'the npm package nx, with its node_modules/.bin on the PATH' },
  rails: { probe: 'ruby -rrails -rsqlite3 -e 0', also: 'the Debian packages ruby-rails and ruby-sqlite3' },
  rspec: { probe: has('rspec'), also: 'the Debian package ruby-rspec' },
  turbo: { probe: has('turbo'), also: 'the npm package turbo' },
} as const satisfies Record<string, Requirement>;

export type Need = keyof typeof REQUIREMENTS;

export function isMet(need: Need): boolean {
  const env = { ...process.env, PYTHON, PATH: `${process.env['PATH'] ?? ''}:${DEFAULT_PATH}` };
  return (
    spawnSync('/bin/sh', ['-c', REQUIREMENTS[need].probe], { env, stdio: 'ignore', timeout: PROBE_MS }).status === 0
  );
}

/** What a user must provide, as in `root; apt: podman crun`. */
export function describeNeed(need: Need): string {
  const { packages = {}, also }: Requirement = REQUIREMENTS[need];
  const lists = Object.entries(packages).map(([source, names]) => `${source}: ${names}`);
  return [...(also === undefined ? [] : [also]), ...lists].join('; ');
}
