import { z } from 'zod';
import { secretName } from '../../access/secrets/secret.ts';

const LIST_LENGTH = 16;
/** EC2 allows 50, and the driver adds its own. */
const TAGS_MAX = 40;
/** Half of what EC2 accepts as user data. */
const SETUP_LENGTH = 8 * 1024;

function idOf(prefix: string): z.ZodString {
  return z.string().regex(new RegExp(`^${prefix}-[0-9a-f]{8,17}$`), `must be an id such as ${prefix}-0123abcd`);
}

function listOf(item: z.ZodString): z.ZodOptional<z.ZodArray<z.ZodString>> {
  return z.array(item).min(1).max(LIST_LENGTH).optional();
}

export const ec2Options = z
  .strictObject({
    region: z.string().regex(/^[a-z]{2,4}(?:-[a-z]{1,16}){1,2}-\d{1,2}$/, 'must be a region such as eu-west-1'),
    launchTemplate: z
      .string()
      .regex(/^[\w()./-]{3,128}$/, 'must be the id or name of a launch template')
      .optional(),
    launchTemplateVersion: z
      .union([z.int().min(1), z.enum(['$Latest', '$Default'])])
      .optional()
      .describe('Default: `$Default`.'),
    image: idOf('ami').optional().describe('It must run its user data as a script.'),
    instanceTypes: listOf(
      z.string().regex(/^[a-z0-9-]{1,32}\.[a-z0-9-]{1,32}$/, 'must be a type such as m7i.large'),
    ).describe('In the order of preference.'),
    subnets: listOf(idOf('subnet')).describe('One for each zone, in the order of preference.'),
    securityGroups: listOf(idOf('sg')),
    instanceProfile: z
      .string()
      .regex(/^[\w+=,.@-]{1,128}$/, 'must be the name of an instance profile')
      .optional(),
    spot: z.boolean().optional(),
    tags: z
      .record(z.string().min(1).max(128), z.string().max(256))
      .refine((tags) => Object.keys(tags).length <= TAGS_MAX, `must be at most ${TAGS_MAX} tags`)
      .refine(
        (tags) => !Object.keys(tags).some((key) => /^(?:aws|quorate):/i.test(key)),
        'must not have names that begin with aws: or quorate:',
      )
      .optional(),
    setup: z.string().max(SETUP_LENGTH).optional().describe('Shell text that runs on the instance before the worker.'),
    program: listOf(z.string().min(1).max(256)).describe('The words that run `quorate` on the instance.'),
    accessKeyIdSecret: secretName.optional().describe('Default: the credentials of the member.'),
    secretAccessKeySecret: secretName.optional(),
    sessionTokenSecret: secretName.optional(),
  })
  .superRefine((options, context) => {
    const expectField = (field: keyof typeof options, when: string): void => {
      if (options[field] === undefined) {
        context.addIssue({ code: 'custom', path: [field], message: `must be set ${when}` });
      }
    };
    if (options.launchTemplate === undefined) {
      expectField('image', 'without launchTemplate');
      expectField('instanceTypes', 'without launchTemplate');
    }
    if (options.launchTemplateVersion !== undefined) expectField('launchTemplate', 'with launchTemplateVersion');
    if ((options.accessKeyIdSecret ?? options.secretAccessKeySecret ?? options.sessionTokenSecret) !== undefined) {
      expectField('accessKeyIdSecret', 'with the other secrets');
      expectField('secretAccessKeySecret', 'with the other secrets');
    }
  });

export type Ec2Options = z.output<typeof ec2Options>;
