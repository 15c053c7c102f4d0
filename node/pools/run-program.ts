import { runTool, type ToolOptions } from '../platform/run-tool.ts';
import { EngineError } from './driver.ts';
import { lastLines } from './engine-output.ts';

const OUTPUT_BYTES = 8 * 1024 * 1024;
const ERROR_LENGTH = 2000;
const RUN_MS = 60_000;

export interface ProgramOptions extends Pick<ToolOptions, 'input' | 'env' | 'cwd' | 'timeoutMs'> {
  readonly signal: AbortSignal;
}

export interface ProgramResult {
  readonly exitCode: number;
  readonly stdout: string;
  /** The end of the standard error, trimmed. */
  readonly stderr: string;
}

/** Returns the variables of this process without those of Quorate, which include tokens. */
export function programEnvironment(): Record<string, string | undefined> {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('QUORATE_')));
}

/**
 * Runs a program of an engine, by default with `programEnvironment()`. Any exit code is a result.
 * @throws EngineError `refused` if the program cannot be started
 * @throws EngineError `unreachable` if a signal ends the program, or if it is aborted, takes too long or prints too
 * much; its process group is then killed
 */
export async function runProgram(command: readonly string[], options: ProgramOptions): Promise<ProgramResult> {
  const { signal, env = programEnvironment(), timeoutMs = RUN_MS } = options;
  const [program] = command;
  if (signal.aborted) throw new EngineError('unreachable', `${program} was not started in time`);
  const result = await runTool(command, { ...options, env, timeoutMs, outputBytes: OUTPUT_BYTES, stop: 'killGroup' });
  const { end, stdout } = result;
  const stderr = result.stderr.slice(-ERROR_LENGTH);
  if (end.kind === 'exited') return { exitCode: end.exitCode, stdout: stdout.toString(), stderr: stderr.trim() };
  if (end.kind === 'signalled') throw new EngineError('unreachable', `${program} was ended by ${end.signal}`);
  if (end.kind === 'notStarted')
    throw new EngineError('refused', `cannot run ${program}: ${end.cause.message}`, { cause: end.cause });
  const why = {
    aborted: 'did not answer in time',
    timedOut: `did not answer within ${timeoutMs / 1000} s`,
    tooMuchOutput: `printed more than ${OUTPUT_BYTES} bytes`,
  }[end.kind];
  throw new EngineError('unreachable', `${program} ${why}${stderr === '' ? '' : `: ${lastLines(stderr)}`}`);
}
