import { z } from 'zod';
import { checkInput } from '../../../src/base/check-input.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { parseJson } from '../../../src/base/parse-json.ts';
import type { CommandOptions } from '../../../src/pools/driver-settings.ts';
import { type Driver, type DriverContext, EngineError } from '../driver.ts';
import { hideSecrets } from '../engine-output.ts';
import type { CommandEngine } from '../engines.ts';
import { programEnvironment, runProgram } from '../run-program.ts';

type Context = DriverContext<CommandOptions, CommandEngine>;

/**
 * The version of the protocol. It changes only if a program that ignores unknown fields would misunderstand a request.
 */
const PROTOCOL_VERSION = 1;
const ID_LENGTH = 256;
const MESSAGE_LENGTH = 2000;

const id = z.string().min(1).max(ID_LENGTH);
const message = z.string().max(MESSAGE_LENGTH);

const machine = z.strictObject({
  id,
  name: id,
  state: z.enum(['pending', 'running', 'stopping', 'ended']),
  message: message.optional(),
});

const listAnswer = z.strictObject({
  machines: z
    .array(machine)
    .refine((all) => new Set(all.map((one) => one.id)).size === all.length, 'two machines have the same id'),
  /** The result of a dry run. Only a program that supports dry runs sets this field. */
  checked: message.optional(),
});

const startAnswer = z.strictObject({ id: id.optional() });

const stopAnswer = z.strictObject({});

/** The answer of a program that has rejected the request and done nothing. */
const errorAnswer = z.strictObject({
  error: z.strictObject({ kind: z.enum(['shortage', 'refused']), message }),
});

interface Call<Answer> {
  readonly verb: 'start' | 'list' | 'stop';
  readonly fields?: object;
  readonly token?: string;
  readonly answer: z.ZodType<Answer>;
}

/** Opens a driver that delegates every call to a program on this member. See docs/operations/pools/command.md. */
export function openDriver(context: Context): Driver {
  return {
    async check({ name, workerArguments }, signal) {
      // The dry run is part of `list`, because a program that ignored the field in `start` would start a machine.
      const fields = { dryRun: { name, workerArguments } };
      const { checked } = await call(context, { verb: 'list', fields, answer: listAnswer }, signal);
      return checked ?? 'The program listed its machines. It has no dry run, so a start was not checked.';
    },
    async start({ name, token, workerArguments, ca }, signal) {
      const fields = { name, token, workerArguments, ca };
      const { id } = await call(context, { verb: 'start', fields, token, answer: startAnswer }, signal);
      return id === undefined ? {} : { id };
    },
    async list(signal) {
      const { machines } = await call(context, { verb: 'list', answer: listAnswer }, signal);
      return machines.map(({ message, ...machine }) => (message === undefined ? machine : { ...machine, message }));
    },
    async stop({ id, name }, signal) {
      await call(context, { verb: 'stop', fields: { id, name }, answer: stopAnswer }, signal);
    },
  };
}

async function call<Answer>(context: Context, request: Call<Answer>, signal: AbortSignal): Promise<Answer> {
  const { clusterId: cluster, pool, settings, options, engine, folder } = context;
  const { verb, fields, token, answer } = request;
  const { parameters = {} } = options;
  const secrets: Record<string, string> = {};
  for (const [key, name] of Object.entries(parameters)) {
    if (key.endsWith('Secret')) secrets[key] = await context.secret(String(name));
  }
  const common = { version: PROTOCOL_VERSION, cluster, pool, machine: settings.machine, parameters, secrets };
  const { exitCode, stdout, stderr } = await runProgram([...engine.command, verb], {
    signal,
    input: `${JSON.stringify({ ...common, ...fields })}\n`,
    env: { ...programEnvironment(), ...engine.env },
    cwd: folder,
  });

  const hidden = [...Object.values(secrets), ...(token === undefined ? [] : [token])];
  const unknownOutcome = (what: string): EngineError =>
    new EngineError('unreachable', hideSecrets(`${engine.command[0]} ${verb} ${what}`, hidden));
  try {
    const value = parseJson(stdout);
    if (typeof value === 'object' && value !== null && 'error' in value) {
      const { kind, message } = checkInput(errorAnswer, value).error;
      throw new EngineError(kind, hideSecrets(message, hidden));
    }
    if (exitCode === 0) return checkInput(answer, value);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    if (exitCode === 0) throw unknownOutcome(`gave an invalid answer: ${error.message}`);
  }
  throw unknownOutcome(`exited with ${exitCode}${stderr === '' ? '' : `: ${stderr}`}`);
}
