import { z } from 'zod';
import type { Identity } from '../../access/auth.ts';
import { identifier } from '../../base/fields.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import { withDefaultProject } from '../../projects/default-project.ts';

/** The field `project` of a query or body that is about one project. Filters are optional fields instead. */
export const projectField = identifier
  .default(DEFAULT_NAME)
  .describe('Default: the project of the calling job, or the only project of the token, or else `default`.');

/** Fills in the `projectField` of a query or body that is not validated yet, if its schema has one. */
export function fillProjectField(schema: z.ZodType, value: unknown, identity: Identity): unknown {
  const hasField = schema instanceof z.ZodObject && schema.shape['project'] === projectField;
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
  return hasField && isObject ? withDefaultProject(identity, value) : value;
}

/** The field `project` of a query about an object whose name other projects may use too. */
export const projectOfName = identifier
  .optional()
  .describe('Needed only if the name exists in several of the projects in which the caller has the scope.');
