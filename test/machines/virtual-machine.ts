import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, open, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { freePort } from '../support/free-address.ts';
import { GiveUp, waitUntil } from '../support/wait-until.ts';
import { type DebianDisk, debianDisk, type Suite } from './debian-disk.ts';

/** For `waitUntil`. Emulation is about twenty times slower than the host, and each probe slows it further. */
export const EMULATED = { timeoutMs: 600_000, everyMs: 3000 } as const;

/** A connection that was opened during a shutdown may never be closed. */
const PROBE_TIMEOUT_MS = 180_000;
/** On a busy host, a reboot can take ten minutes. */
const BOOT = { ...EMULATED, timeoutMs: 1_500_000 } as const;
const SHOWN_CONSOLE_CHARACTERS = 4000;

const SSH_OPTIONS = [
  'BatchMode=yes',
  'ConnectTimeout=30',
  'IdentitiesOnly=yes',
  'IdentityAgent=none',
  'LogLevel=ERROR',
  'ServerAliveInterval=60',
  'StrictHostKeyChecking=no',
  'UserKnownHostsFile=/dev/null',
  // A login takes seconds, so all scripts share one connection. Its process exits when the machine closes it.
  'ControlMaster=auto',
  'ControlPath=connection',
  'ControlPersist=yes',
].flatMap((option) => ['-o', option]);

export interface ScriptResult {
  /** 255 if the connection failed. */
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Debian in QEMU, with two processors and 4 GiB of memory. It reaches neither the host nor any other machine. */
export class VirtualMachine {
  readonly #disk: DebianDisk;
  readonly #folder: string;
  readonly #port: number;
  #qemu: ChildProcess | null = null;
  #bootId = '';

  private constructor(disk: DebianDisk, { folder, port }: { folder: string; port: number }) {
    this.#disk = disk;
    this.#folder = folder;
    this.#port = port;
  }

  /** Boots a fresh copy of a disk with these packages. The caller must call `stop`. */
  static async start(suite: Suite, packages: readonly string[]): Promise<VirtualMachine> {
    const disk = await debianDisk(suite, packages);
    const folder = await mkdtemp(join(tmpdir(), 'quorate-machine-'));
    const machine = new VirtualMachine(disk, { folder, port: await freePort() });
    try {
      execFileSync('qemu-img', ['create', '-f', 'qcow2', '-F', 'raw', '-b', disk.image, 'overlay'], { cwd: folder });
      await machine.boot();
      return machine;
    } catch (error) {
      await machine.stop();
      throw error;
    }
  }

  /** Runs the script as root with `bash -eu`, and returns its standard output. Throws with all output if it fails. */
  async run(script: string): Promise<string> {
    return outputOf(script, await this.tryRun(script));
  }

  /** Like `run`, but returns the exit code instead of throwing. */
  tryRun(script: string): Promise<ScriptResult> {
    return this.#ssh([`exec bash -euc ${quote(script)}`]);
  }

  /** Copies a file of the host with its permissions, and creates the folders above `target`. */
  async copyIn(source: string, target: string): Promise<void> {
    await using file = await open(source);
    const mode = ((await file.stat()).mode & 0o777).toString(8);
    const command = `install -D -m ${mode} /dev/null ${quote(target)} && cat >${quote(target)}`;
    outputOf(command, await this.#ssh([command], { input: file.fd }));
  }

  /** Shuts down through systemd, and returns when scripts can run again. Services may still be starting. */
  async reboot(): Promise<void> {
    // The shutdown may close the connection before the command has returned.
    await this.#ssh(['systemctl reboot'], { timeout: PROBE_TIMEOUT_MS });
    await this.#waitForNextBoot();
  }

  /** Kills QEMU, so the machine loses what its kernel has not written to the disk. `boot` starts it again. */
  async cutPower(): Promise<void> {
    if (this.#qemu?.kill('SIGKILL')) await once(this.#qemu, 'exit');
    await this.#disconnect();
  }

  /** Returns when scripts can run. Services may still be starting. */
  async boot(): Promise<void> {
    if (this.#qemu !== null) throw new Error('the machine is already running');
    await using log = await open(join(this.#folder, 'console.log'), 'a');
    // QEMU must not outlive a test process that is killed.
    const command = ['--pdeathsig', 'KILL', 'qemu-system-x86_64', ...qemuArguments(this.#disk, this.#port)];
    this.#qemu = spawn('setpriv', command, { cwd: this.#folder, stdio: ['ignore', log.fd, log.fd] });
    this.#qemu.once('exit', () => (this.#qemu = null));
    await this.#waitForNextBoot();
  }

  /** Switches the machine off and discards its disk. */
  async stop(): Promise<void> {
    await this.cutPower();
    await rm(this.#folder, { recursive: true, force: true });
  }

  async #waitForNextBoot(): Promise<void> {
    const command = 'cat /proc/sys/kernel/random/boot_id';
    const nextBootId = async () => {
      if (this.#qemu === null) throw new GiveUp('QEMU has exited');
      await this.#disconnect();
      const id = outputOf(command, await this.#ssh([command], { timeout: PROBE_TIMEOUT_MS }));
      return id === this.#bootId ? null : id;
    };
    try {
      this.#bootId = await waitUntil('the machine to boot', nextBootId, BOOT);
    } catch (error) {
      const log = await readFile(join(this.#folder, 'console.log'), 'utf8');
      throw new Error(`the machine did not boot:\n${log.slice(-SHOWN_CONSOLE_CHARACTERS)}`, { cause: error });
    }
  }

  async #disconnect(): Promise<void> {
    await this.#ssh(['-O', 'exit']);
  }

  async #ssh(args: readonly string[], options: { input?: number; timeout?: number } = {}): Promise<ScriptResult> {
    const login = ['-F', 'none', ...SSH_OPTIONS, '-i', this.#disk.key, '-p', String(this.#port), 'root@127.0.0.1'];
    const ssh = spawn('ssh', [...login, ...args], {
      cwd: this.#folder,
      stdio: [options.input ?? 'ignore', 'pipe', 'pipe'],
      timeout: options.timeout,
    });
    const [stdout, stderr] = await Promise.all([text(ssh.stdout!), text(ssh.stderr!), once(ssh, 'exit')]);
    return { code: ssh.exitCode ?? 255, stdout, stderr };
  }
}

function qemuArguments({ kernel, initrd }: DebianDisk, port: number): readonly string[] {
  return [
    ['-nodefaults', '-display', 'none', '-serial', 'stdio', '-smp', '2', '-m', '4G'],
    // The emulation of newer vector instructions is slow, and Node's compiled code needs a large translation cache.
    ['-accel', 'tcg,tb-size=1024', '-cpu', 'Nehalem'],
    ['-kernel', kernel, '-initrd', initrd, '-append', 'console=ttyS0 root=/dev/vda rw mitigations=off'],
    ['-drive', 'if=virtio,format=qcow2,file=overlay', '-device', 'virtio-rng-pci'],
    ['-netdev', `user,id=net,restrict=on,hostfwd=tcp:127.0.0.1:${port}-:22`, '-device', 'virtio-net-pci,netdev=net'],
  ].flat();
}

function outputOf(script: string, { code, stdout, stderr }: ScriptResult): string {
  if (code !== 0) throw new Error(`a script in the machine exited with ${code}:\n${script}\n\n${stdout}${stderr}`);
  return stdout;
}

function quote(word: string): string {
  return `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
