import { resolve } from 'node:path';
import { z } from 'zod';
import type { AndroidSettings } from '../settings/android-settings.ts';
import { flag, text } from './fields.ts';
import { allureSchema, fileSyncSchema } from './file-sync.ts';
import { screenRecordingSchema } from './screen-recording.ts';

const instrumentationArgs = z.record(z.string(), text).default({});
const off = flag.default(false);

/**
 * Returns the schema of the section `vendorConfiguration`, with the defaults of Marathon.
 * @param folder the folder of the Marathonfile
 */
export function vendorSchema(folder: string): z.ZodType<AndroidSettings> {
  const apk = text.min(1, 'must be the path of an APK').transform((path) => resolve(folder, path));
  const apks = z.array(apk).default([]);
  const output = z.strictObject({
    application: apk.optional(),
    testApplication: apk,
    splitApks: apks,
    extraApplications: apks,
  });
  const section = z.strictObject({
    type: text,
    applicationApk: apk.optional(),
    testApplicationApk: apk.optional(),
    splitApks: apks,
    extraApplicationsApk: apks,
    outputs: z.array(output).default([]),
    installOptions: text.default(''),
    autoGrantPermission: off,
    applicationPmClear: off,
    testApplicationPmClear: off,
    disableWindowAnimation: flag.default(true),
    instrumentationArgs,
    testParserConfiguration: z.strictObject({ type: z.enum(['local', 'remote']), instrumentationArgs }).optional(),
    testAccessConfiguration: z
      .strictObject({ adb: off, grpc: off, console: off, consoleToken: text.optional() })
      .optional(),
    screenRecordConfiguration: screenRecordingSchema.optional(),
    fileSyncConfiguration: fileSyncSchema.prefault({}),
    allureConfiguration: allureSchema.prefault({}),
  });
  // The type is checked first, because the keys of another vendor would all be reported as unknown.
  const type = z.literal('Android', 'must be Android');
  return z
    .looseObject({ type })
    .transform((fields): unknown => fields)
    .pipe(section)
    .transform((read): AndroidSettings => {
      const { applicationApk: application, testApplicationApk: testApplication, splitApks } = read;
      const own =
        testApplication === undefined
          ? []
          : [{ application, testApplication, splitApks, extraApplications: read.extraApplicationsApk }];
      const parser = read.testParserConfiguration;
      return {
        outputs: [...read.outputs, ...own],
        installOptions: read.installOptions.match(/\S+/g) ?? [],
        autoGrantPermission: read.autoGrantPermission,
        applicationPmClear: read.applicationPmClear,
        testApplicationPmClear: read.testApplicationPmClear,
        disableWindowAnimation: read.disableWindowAnimation,
        instrumentationArgs: read.instrumentationArgs,
        listingArgs: parser?.type === 'remote' ? parser.instrumentationArgs : undefined,
        wantsHostAccess: Object.values(read.testAccessConfiguration ?? {}).includes(true),
        screenRecording: read.screenRecordConfiguration,
        pushedFiles: read.fileSyncConfiguration.push,
        pulledFolders: [...read.fileSyncConfiguration.pull, ...read.allureConfiguration],
      };
    })
    .refine(({ outputs }) => outputs.length > 0, 'needs testApplicationApk or outputs');
}
