import { closeSync, constants as fsConstants, openSync } from 'node:fs';
import { constants as osConstants } from 'node:os';
import { getSystemErrorName } from 'node:util';
import { assert } from '../../../src/base/errors.ts';
import { alignedDelayMs } from '../../platform/every.ts';
import { createOpenFilesLimit } from '../system/descriptors.ts';
import {
  createAllocator,
  createArena,
  loadLibc,
  P_ALL,
  P_PID,
  SPAWN_SETCGROUP,
  SPAWN_SETSID,
  SPAWN_SETSIGDEF,
  SPAWN_SETSIGMASK,
  WEXITED,
  WNOHANG,
  WNOWAIT,
  type Arena,
  type Libc,
  type Memory,
} from '../system/libc.ts';
import { hadTermHandler } from './exit-delay.ts';
import type { ProcessLauncher, LaunchListener, LaunchRequest, OrphanPolicy, ProcessExit } from './launcher.ts';
import { adoptOrphans, leaveOrphans } from './orphans.ts';

const { O_APPEND, O_CREAT, O_DIRECTORY, O_RDONLY, O_RDWR, O_WRONLY } = fsConstants;

/** The space for an opaque structure of the C library. The largest of them in glibc has 336 bytes. */
const STRUCTURE_BYTES = 1024;
const SIGNAL_SET_BYTES = 128;
/** The offset of the pid in siginfo_t. */
const SIGINFO_PID = 16;
/** The offsets of the fields in `struct rusage`. */
const RUSAGE = { userTime: 0, systemTime: 16, maxRss: 32 } as const;
/** SIGCHLD reports exits immediately; this interval finds those whose signal was missed. */
const SWEEP_MS = 250;
const SHELL = '/bin/sh';
const FLAGS = SPAWN_SETSID | SPAWN_SETSIGMASK | SPAWN_SETSIGDEF;

/**
 * Starts processes with posix_spawn, which shares the parent's memory until the exec and so costs a fraction of a fork,
 * and reaps them with wait4, which reports resource usage.
 * @throws Error where these calls are not available
 */
export async function createPosixSpawnLauncher(options: { readonly orphans: OrphanPolicy }): Promise<ProcessLauncher> {
  const libc = await loadLibc();
  const allocate = await createAllocator();
  const spawnProcess = createSpawn(libc, allocate);
  /** The descriptor of the control group for new processes, or null for the group of this process. */
  let group: number | null = null;
  const spawn = (request: LaunchRequest): Spawned => spawnProcess(request, group);
  const { peek, reap } = createReaper(libc, allocate);
  const live = new Map<number, { readonly listener: LaunchListener; readonly since: number }>();
  const orphans = options.orphans === 'adopt' ? adoptOrphans(libc, live) : leaveOrphans();

  function finish(pid: number): void {
    const child = live.get(pid);
    assert(child !== undefined, 'only processes of this launcher are reaped');
    const handlesTerm = hadTermHandler(pid, performance.now() - child.since);
    const exit = reap(pid);
    live.delete(pid);
    child.listener.exited(handlesTerm ? { ...exit, handlesTerm } : exit);
  }

  function sweep(): void {
    for (let dead = peek(P_ALL, 0); dead !== 0; dead = peek(P_ALL, 0)) {
      if (live.has(dead)) finish(dead);
      else if (orphans.areAdopted) reap(dead);
      else return sweepOneByOne();
    }
  }

  /**
   * Checks each live process separately. A dead child that belongs to another part of this process hides later ones
   * until it is reaped.
   */
  function sweepOneByOne(): void {
    for (const pid of live.keys()) {
      if (peek(P_PID, pid) !== 0) finish(pid);
    }
  }

  process.on('SIGCHLD', sweep);
  let timer: NodeJS.Timeout | null = null;

  function sweepLater(): void {
    timer ??= setTimeout(() => {
      timer = null;
      if (live.size === 0) return;
      sweepLater();
      sweep();
    }, alignedDelayMs(SWEEP_MS)).unref();
  }

  return {
    name: 'posixSpawn',
    adoptsOrphans: orphans.areAdopted,
    launch(request, listener) {
      let spawned = spawn(request);
      // As with execvp, a script without an interpreter line is run by the shell.
      if (spawned.errno === osConstants.errno.ENOEXEC) spawned = spawn(throughShell(request));
      if (spawned.errno !== 0) {
        listener.failed(getSystemErrorName(-spawned.errno));
        return null;
      }
      live.set(spawned.pid, { listener, since: performance.now() });
      sweepLater();
      return spawned.pid;
    },
    ...(libc.setControlGroup !== null && {
      inGroup(folder, launch) {
        group = openSync(folder, O_RDONLY | O_DIRECTORY);
        try {
          return launch();
        } finally {
          closeSync(group);
          group = null;
        }
      },
    }),
    leftBehind: () => orphans.left(),
    close() {
      orphans.close();
      process.off('SIGCHLD', sweep);
      if (timer !== null) clearTimeout(timer);
    },
  };
}

function throughShell(request: LaunchRequest): LaunchRequest {
  return { ...request, executable: SHELL, argv: [SHELL, request.executable, ...request.argv.slice(1)] };
}

interface Spawned {
  readonly errno: number;
  readonly pid: number;
}

type Spawn = (request: LaunchRequest, group: number | null) => Spawned;

function createSpawn(libc: Libc, allocate: (size: number) => Memory): Spawn {
  const arena = createArena(allocate);
  // The lower limit applies only to the start itself, because the library refuses actions with descriptors above the
  // limit.
  const withUsualLimit = createOpenFilesLimit(libc, allocate);
  const attributes = createAttributes(libc, allocate, 'open');
  const blocked = createAttributes(libc, allocate, 'blocked');
  const actions = allocate(STRUCTURE_BYTES);
  const pid = allocate(8);

  return (request, group) => {
    const env = Object.entries(request.env).map(([name, value]) => `${name}=${value}`);
    const { executable, cwd, stdin, stdout, stderr, files = [], ownOutput = '' } = request;
    reserve(arena, [executable, cwd, stdin, stdout, stderr, ownOutput, ownOutput], files, request.argv, env);
    const { address } = request.signals === 'blocked' ? blocked : attributes;
    let errno = libc.initActions(actions.address);
    if (errno !== 0) return { errno, pid: 0 };
    errno =
      addActions(libc, arena, actions.address, request) ||
      setGroup(libc, address, group) ||
      withUsualLimit(() =>
        libc.spawn(
          arena.string(request.executable),
          actions.address,
          address,
          arena.list(request.argv),
          arena.list(env),
          pid.address,
        ),
      );
    libc.destroyActions(actions.address);
    return { errno, pid: pid.bytes.readInt32LE(0) };
  };
}

function setGroup(libc: Libc, attributes: bigint, group: number | null): number {
  if (libc.setControlGroup === null) return 0;
  if (group === null) return libc.setFlags(attributes, FLAGS);
  return libc.setControlGroup(attributes, group) || libc.setFlags(attributes, FLAGS | SPAWN_SETCGROUP);
}

function reserve(arena: Arena, ...lists: (readonly string[])[]): void {
  let strings = 0;
  let characters = 0;
  for (const list of lists) {
    strings += list.length + 1;
    for (const text of list) characters += text.length;
  }
  arena.reset(strings, characters);
}

/**
 * Adds the file actions of a request, and returns an error number or 0. The order matters: the files are opened before
 * the change of directory, since their paths may be relative, and then all other descriptors are closed.
 */
function addActions(libc: Libc, arena: Arena, actions: bigint, request: LaunchRequest): number {
  const { isTerminal = false, files = [], stdout, stderr, ownOutput, outputEnds = [] } = request;
  const input = isTerminal ? O_RDWR : O_RDONLY;
  const output = isTerminal ? O_RDWR : O_WRONLY | O_CREAT | O_APPEND;
  // Numbering from 0 cannot overwrite a descriptor that a /proc/self/fd path names: Node.js occupies the low ones.
  let next = 0;
  const open = (path: string, flags: number) => libc.addOpen(actions, next++, arena.string(path), flags, 0o600);
  const pass = (path: string, end: number | undefined) =>
    end === undefined ? open(path, output) : libc.addDuplicate(actions, end, next++);
  const addOutputs = () => pass(stdout, outputEnds[0]) || pass(stderr, outputEnds[1]);
  return (
    open(request.stdin, input) ||
    (ownOutput === undefined ? addOutputs() : open(ownOutput, output) || open(ownOutput, output)) ||
    files.reduce((errno, path) => errno || open(path, O_RDONLY), 0) ||
    (ownOutput === undefined ? 0 : addOutputs()) ||
    libc.addChdir(actions, arena.string(request.cwd)) ||
    (libc.addCloseFrom === null ? 0 : libc.addCloseFrom(actions, next))
  );
}

function createAttributes(libc: Libc, allocate: (size: number) => Memory, signals: 'open' | 'blocked'): Memory {
  const attributes = allocate(STRUCTURE_BYTES);
  const mask = allocate(SIGNAL_SET_BYTES);
  if (signals === 'blocked') mask.bytes.fill(0xff);
  const all = allocate(SIGNAL_SET_BYTES);
  all.bytes.fill(0xff);
  const errno =
    libc.initAttributes(attributes.address) ||
    libc.setFlags(attributes.address, FLAGS) ||
    libc.setSignalMask(attributes.address, mask.address) ||
    libc.setDefaultSignals(attributes.address, all.address);
  assert(errno === 0 && mask.bytes.length === all.bytes.length, 'the attributes are fixed and valid');
  return attributes;
}

interface Reaper {
  /** Returns the pid of a dead child without reaping it, or 0 if there is none. */
  peek(idType: number, id: number): number;
  reap(pid: number): ProcessExit;
}

function createReaper(libc: Libc, allocate: (size: number) => Memory): Reaper {
  const info = allocate(SIGNAL_SET_BYTES);
  const status = allocate(8);
  const usage = allocate(STRUCTURE_BYTES);
  return {
    peek(idType, id) {
      info.bytes.writeInt32LE(0, SIGINFO_PID);
      const result = libc.waitid(idType, id, info.address, WEXITED | WNOHANG | WNOWAIT);
      return result === 0 ? info.bytes.readInt32LE(SIGINFO_PID) : 0;
    },
    reap(pid) {
      const reaped = libc.wait4(pid, status.address, WNOHANG, usage.address);
      assert(reaped === pid, 'a child that was seen dead can be reaped');
      return readExit(status.bytes.readInt32LE(0), usage.bytes);
    },
  };
}

function readExit(status: number, usage: Buffer): ProcessExit {
  const signal = status & 0x7f;
  return {
    exitCode: signal === 0 ? (status >> 8) & 0xff : null,
    signal: signal === 0 ? null : signalName(signal),
    usage: {
      cpuUserMs: readMilliseconds(usage, RUSAGE.userTime),
      cpuSystemMs: readMilliseconds(usage, RUSAGE.systemTime),
      maxRssBytes: readMaxRss(usage),
    },
  };
}

/** The peak memory of this process in KiB when it was last read; it never decreases. */
let ownMaxRss = 0;

/**
 * Returns the peak memory of a child in bytes, or null if the value may be that of this process. A child shares its
 * parent's memory until the exec, and Linux includes that in the child's peak.
 */
function readMaxRss(usage: Buffer): number | null {
  const kibibytes = Number(usage.readBigInt64LE(RUSAGE.maxRss));
  if (kibibytes > ownMaxRss) ownMaxRss = process.resourceUsage().maxRSS;
  return kibibytes > ownMaxRss ? kibibytes * 1024 : null;
}

function readMilliseconds(usage: Buffer, offset: number): number {
  return Number(usage.readBigInt64LE(offset)) * 1000 + Number(usage.readBigInt64LE(offset + 8)) / 1000;
}

const SIGNAL_NAMES = new Map(Object.entries(osConstants.signals).map(([name, value]) => [value, name]));

function signalName(signal: number): string {
  return SIGNAL_NAMES.get(signal) ?? `SIG${signal}`;
}
