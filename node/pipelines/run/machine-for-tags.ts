/** By constraint, the words that ask for it in the tags of GitLab's hosted runners and in the usual ones of others. */
const PLATFORMS: Readonly<Record<string, RegExp>> = {
  'os == win32': wordPattern('(?:ms)?windows[a-z]*|win|win2k|winserver|msvc|msbuild|vs20|visual-?studio|powershell'),
  'os == darwin': wordPattern('mac(?:osx?|mini|book|studio)?|os-?x|darwin|xcode|ios|apple'),
  'os == linux': wordPattern('linux|ubuntu|debian|centos|rhel|fedora'),
  'os == freebsd': wordPattern('freebsd'),
  'os == openbsd': wordPattern('openbsd'),
  'os == netbsd': wordPattern('netbsd'),
  'os == sunos': wordPattern('solaris|illumos'),
  'os == aix': wordPattern('aix'),
  'arch == amd64': wordPattern('amd64|x86-64|x64'),
  'arch in (amd64, ia32)': wordPattern('x86(?!-64)|i[36]86'),
  'arch == arm64': wordPattern(
    'arm64(?:v8)?|aarch64|armv[89]|graviton|apple-silicon|mac(?:os)?-(?:[a-z]+-)?m\\d(?:pro)?',
  ),
  'arch in (arm, arm64)': wordPattern('arm(?!64)|armhf|armel|arm(?:32)?v[67]l?|raspberry(?:pi)?|rpi'),
  'arch in (ppc64, ppc64le)': wordPattern('ppc|ppc64(?:le|el)|powerpc'),
  'arch == s390x': wordPattern('s390x?'),
  'arch == riscv64': wordPattern('risc-?v'),
  'arch == loong64': wordPattern('loong(?:arch)?'),
};
const GPU = wordPattern('(?:multi|v)?gpus?|cuda|nvidia|rocm|[ahv]100|rtx|tesla');

/** What tags say about the machine of a job. A success on another kind of machine would prove nothing. */
export function machineForTags(tags: readonly string[]): { readonly constraints: string[]; readonly hasGpu: boolean } {
  const names = tags.map((tag) => tag.toLowerCase().replaceAll(/[^a-z0-9]+/g, '-'));
  const isNamed = (word: RegExp): boolean => names.some((name) => word.test(name));
  const constraints = Object.entries(PLATFORMS).flatMap(([constraint, word]) => (isNamed(word) ? constraint : []));
  return { constraints, hasGpu: isNamed(GPU) };
}

/** Also matches before a version, as in `win10`, but not after a negation, as in `no-gpu`. */
function wordPattern(words: string): RegExp {
  return new RegExp(`(?<![a-z]|\\b(?:no[nt]?|without)-)(?:${words})(?![a-z])`);
}
