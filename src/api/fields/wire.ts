import type { z } from 'zod';

/**
 * What a schema of the API accepts, as JSON: the type of a request or an answer for programs on either side of it.
 * scripts/packages/plain-types.ts writes each exported `type Name = Wire<typeof schema>` out for the client.
 */
export type Wire<Schema extends z.ZodType> = DeepReadonly<z.input<Schema>>;

type Scalar = string | number | boolean | null | undefined;

/** Makes a type read-only at every depth. Scalars are tested first, because a branded string is also an object type. */
type DeepReadonly<Value> = Value extends Scalar
  ? Value
  : Value extends readonly (infer Item)[]
    ? readonly DeepReadonly<Item>[]
    : { readonly [Key in keyof Value]: DeepReadonly<Value[Key]> };
