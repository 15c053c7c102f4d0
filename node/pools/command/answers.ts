import { z } from 'zod';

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

export const listAnswer = z.strictObject({
  machines: z
    .array(machine)
    .refine((all) => new Set(all.map((one) => one.id)).size === all.length, 'two machines have the same id'),
  /** Only from a program that knows dry runs. */
  checked: message.optional(),
});

export const startAnswer = z.strictObject({ id: id.optional() });

export const stopAnswer = z.strictObject({});

/** The program has done nothing. */
export const errorAnswer = z.strictObject({
  error: z.strictObject({ kind: z.enum(['shortage', 'refused']), message }),
});
