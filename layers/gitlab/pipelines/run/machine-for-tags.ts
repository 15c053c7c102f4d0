/** A pattern for the names of a platform, and the values of a runner's label that the platform allows. */
type Platform = readonly [name: string, values: readonly string[]];

const SYSTEMS: readonly Platform[] = [
  ['(?:ms)?windows(?:server)?|win(?:2k|server)?|msvc|vs20|visual-?studio', ['win32']],
  ['mac(?:osx?|-?mini|book|-?studio)?|os-?x|darwin|xcode', ['darwin']],
  ['linux|ubuntu|debian|centos|rhel|fedora', ['linux']],
  ['freebsd', ['freebsd']],
  ['openbsd', ['openbsd']],
  ['netbsd', ['netbsd']],
  ['solaris|illumos', ['sunos']],
  ['aix', ['aix']],
];
const ARCHITECTURES: readonly Platform[] = [
  ['amd64|x86-64|x64', ['amd64']],
  ['x86(?!-64)|i[36]86', ['amd64', 'ia32']],
  ['arm64(?:v8)?|aarch64|armv[89]|graviton|apple-silicon|(?<=mac.*-)m\\d(?:pro)?', ['arm64']],
  ['arm(?!64)|armhf|armel|arm(?:32)?v[67]l?|raspberry-?pi|rpi', ['arm', 'arm64']],
  ['ppc|ppc64(?:le|el)|powerpc', ['ppc64', 'ppc64le']],
  ['s390x?', ['s390x']],
  ['risc-?v', ['riscv64']],
  ['loong(?:arch)?', ['loong64']],
];
const GPU = '(?:multi|v)?gpus?|cuda|nvidia|rocm|[ahv]100|rtx';
/** These words describe any runner. The tags of GitLab's hosted runners consist of them and of platforms. */
const GENERAL = 'saas|shared|runner|docker|shell|vm|server|os|latest|standard|small|medium|\\d?x?large|\\d';

const NAMES = [...SYSTEMS, ...ARCHITECTURES].map(([name]) => name);
const KNOWN_WORDS = new RegExp(wordPattern([...NAMES, GPU, GENERAL].join('|')), 'g');

/**
 * Returns the kind of machine that the tags of a job describe, since a success on another kind would prove nothing. A
 * tag with an unknown word, such as `windows-team` or `no-gpu`, may mean something else and is ignored.
 */
export function machineForTags(tags: readonly string[]): { readonly constraints: string[]; readonly hasGpu: boolean } {
  const descriptions = tags
    .map((tag) => tag.toLowerCase().replaceAll(/[^a-z0-9]+/g, '-'))
    .filter((tag) => /^-*$/.test(tag.replaceAll(KNOWN_WORDS, '')));
  const isNamed = (name: string): boolean => descriptions.some((tag) => wordPattern(name).test(tag));
  const named = (platforms: readonly Platform[]) => platforms.filter(([name]) => isNamed(name));
  return {
    constraints: [...constraintsOn('os', named(SYSTEMS)), ...constraintsOn('arch', named(ARCHITECTURES))],
    hasGpu: isNamed(GPU),
  };
}

/**
 * Returns the constraint for a label. A runner that builds for several platforms has the tags of all, so tags that
 * contradict each other allow each of their platforms.
 */
function constraintsOn(label: string, platforms: readonly Platform[]): readonly string[] {
  const all = [...new Set(platforms.flatMap(([, values]) => values))];
  if (all.length === 0) return [];
  const common = all.filter((value) => platforms.every(([, values]) => values.includes(value)));
  const allowed = common.length > 0 ? common : all;
  return [allowed.length === 1 ? `${label} == ${allowed[0]}` : `${label} in (${allowed.join(', ')})`];
}

/** Returns a pattern that matches whole words, also with a version as in `win10`. */
function wordPattern(words: string): RegExp {
  return new RegExp(`\\b(?:${words})\\d*\\b`);
}
