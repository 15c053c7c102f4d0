import {
  ALLOW,
  argument,
  AUDIT_ARCH,
  encodeFilter,
  forArchitecture,
  returnDecision,
  IF_ANY_BIT,
  IF_AT_LEAST,
  IF_EQUAL,
  type Instruction,
  load,
  SYSCALL_NUMBER_OFFSET,
  REFUSE,
  unless,
} from '../../system/seccomp-filter.ts';

/**
 * The system calls that jobs in a sandbox cannot use: they configure the machine, change what is mounted, create
 * namespaces (in which a job would get capabilities that reach more of the kernel), or have let programs break out of
 * containers before. Each has its numbers on x86-64, on 32-bit x86 and on arm64; null where it does not exist.
 */
const REFUSED: Readonly<Record<string, readonly [x64: number | null, x86: number | null, arm64: number | null]>> = {
  acct: [163, 51, 89],
  add_key: [248, 286, 217],
  bpf: [321, 357, 280],
  clock_adjtime: [305, 343, 266],
  clock_adjtime64: [null, 405, null],
  clock_settime: [227, 264, 112],
  clock_settime64: [null, 404, null],
  delete_module: [176, 129, 106],
  fanotify_init: [300, 338, 262],
  finit_module: [313, 350, 273],
  fsconfig: [431, 431, 431],
  fsmount: [432, 432, 432],
  fsopen: [430, 430, 430],
  fspick: [433, 433, 433],
  init_module: [175, 128, 105],
  io_uring_enter: [426, 426, 426],
  io_uring_register: [427, 427, 427],
  io_uring_setup: [425, 425, 425],
  ioperm: [173, 101, null],
  iopl: [172, 110, null],
  kexec_file_load: [320, null, 294],
  kexec_load: [246, 283, 104],
  keyctl: [250, 288, 219],
  lookup_dcookie: [212, 253, 18],
  mount: [165, 21, 40],
  mount_setattr: [442, 442, 442],
  move_mount: [429, 429, 429],
  nfsservctl: [180, 169, 42],
  open_by_handle_at: [304, 342, 265],
  open_tree: [428, 428, 428],
  perf_event_open: [298, 336, 241],
  pivot_root: [155, 217, 41],
  quotactl: [179, 131, 60],
  quotactl_fd: [443, 443, 443],
  reboot: [169, 88, 142],
  request_key: [249, 287, 218],
  settimeofday: [164, 79, 170],
  stime: [null, 25, null],
  swapoff: [168, 115, 225],
  swapon: [167, 87, 224],
  syslog: [103, 103, 116],
  umount: [null, 22, null],
  umount2: [166, 52, 39],
  unshare: [272, 310, 97],
  uselib: [134, 86, null],
  userfaultfd: [323, 374, 282],
  vhangup: [153, 111, 58],
  vm86: [null, 166, null],
  vm86old: [null, 113, null],
};

export const REFUSED_CALLS: readonly string[] = [...Object.keys(REFUSED), 'setns'];

interface Architecture {
  /** The architecture's AUDIT_ARCH_* value. */
  readonly audit: number;
  readonly refused: readonly number[];
  readonly clone: number;
  readonly setns: number;
  readonly ioctl: number;
  readonly socket: number;
}

const X64: Architecture = { audit: AUDIT_ARCH.x64, refused: numbers(0), clone: 56, setns: 308, ioctl: 16, socket: 41 };
const X86: Architecture = {
  audit: AUDIT_ARCH.x86,
  refused: numbers(1),
  clone: 120,
  setns: 346,
  ioctl: 54,
  socket: 359,
};
const ARM64: Architecture = {
  audit: AUDIT_ARCH.arm64,
  refused: numbers(2),
  clone: 220,
  setns: 268,
  ioctl: 29,
  socket: 198,
};
/**
 * The number of clone3 on all architectures. Its flags are in memory, which a filter cannot read. After ENOSYS,
 * libraries use clone instead.
 */
const CLONE3 = 435;
/** CLONE_NEWNS, NEWCGROUP, NEWUTS, NEWIPC, NEWUSER, NEWPID and NEWNET. */
export const NEW_NAMESPACES = 0x7e020000;
const USER_NAMESPACE = 0x10000000;
/** The request that types text into a terminal, which its other users then execute. */
export const TIOCSTI = 0x5412;
export const TIOCLINUX = 0x541c;
/** The address family that reaches the host of a virtual machine. */
export const AF_VSOCK = 40;
/** The x32 variant of x86-64 has its own numbers, above this one. */
const X32 = 0x40000000;

const EPERM = REFUSE | 1;
const ENOSYS = REFUSE | 38;

/**
 * Returns the filter for `bwrap --seccomp`.
 * @param architecture a value of `process.arch`
 */
export function seccompProgram(architecture: string): Uint8Array {
  const blocks = architecture === 'arm64' ? [ARM64] : [X64, X86];
  return encodeFilter([...blocks.flatMap(block), returnDecision(EPERM)]);
}

/** Decides all calls of one architecture, and continues after the block for others. */
function block({ audit, refused, clone, setns, ioctl, socket }: Architecture): readonly Instruction[] {
  const rules = [
    load(SYSCALL_NUMBER_OFFSET),
    ...(audit === X64.audit ? [unless(IF_AT_LEAST, X32), returnDecision(ENOSYS)] : []),
    ...refused.flatMap((number) => [unless(IF_EQUAL, number), returnDecision(EPERM)]),
    unless(IF_EQUAL, CLONE3),
    returnDecision(ENOSYS),
    ...onArgument(clone, 0, [unless(IF_ANY_BIT, NEW_NAMESPACES), returnDecision(EPERM)]),
    // Entering a user namespace needs privileges in it, which a job has in none. The call is allowed because commands
    // use it to enter the job's user namespace.
    ...onArgument(setns, 1, [unless(IF_EQUAL, USER_NAMESPACE), returnDecision(ALLOW), returnDecision(EPERM)]),
    ...onArgument(ioctl, 1, [
      unless(IF_EQUAL, TIOCSTI),
      returnDecision(EPERM),
      unless(IF_EQUAL, TIOCLINUX),
      returnDecision(EPERM),
    ]),
    ...onArgument(socket, 0, [unless(IF_EQUAL, AF_VSOCK), returnDecision(EPERM)]),
    returnDecision(ALLOW),
  ];
  return forArchitecture(audit, rules);
}

function onArgument(number: number, index: number, rules: readonly Instruction[]): readonly Instruction[] {
  return [[IF_EQUAL, 0, rules.length + 2, number], load(argument(index)), ...rules, returnDecision(ALLOW)];
}

function numbers(column: 0 | 1 | 2): readonly number[] {
  return Object.values(REFUSED).flatMap((row) => row[column] ?? []);
}
