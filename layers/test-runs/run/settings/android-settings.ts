/** The APKs of one module. Paths are absolute, or relative to the folder of the run. */
export interface AndroidOutput {
  /** The app under test. Absent for a library, whose test APK contains its code. */
  readonly application?: string | undefined;
  readonly testApplication: string;
  /** Further parts of `application`. */
  readonly splitApks?: readonly string[] | undefined;
  readonly extraApplications?: readonly string[] | undefined;
}

export type InstrumentationArgs = Readonly<Record<string, string>>;

/** A file or folder that devices get under its own name. */
export interface PushedFile {
  readonly path: string;
  readonly root: 'LOCAL_TMP' | 'EXTERNAL_STORAGE';
}

/** A folder of a device that is empty before each batch, and is copied to the reports after it. */
export interface PulledFolder {
  /** The path relative to the root. It is not empty, and has no `.` or `..`. */
  readonly path: string;
  readonly root: PushedFile['root'] | 'APP_DATA';
  /** The levels of folders above this one in the reports. */
  readonly groupedBy: readonly ('pool' | 'device')[];
}

/** How the screen of a device is recorded. Where a number is 0, the device decides. */
export interface VideoSettings {
  readonly kind: 'video';
  readonly width: number;
  readonly height: number;
  readonly bitsPerSecond: number;
  /** After this time, the video continues in another file. */
  readonly partSeconds: number;
}

/** Whether and how screens are recorded. Marathon would make an `animation` of screenshots, which is not supported. */
export type ScreenRecording = VideoSettings | { readonly kind: 'animation' } | { readonly kind: 'off' };

/** The APKs of a run, and how devices install and run them. */
export interface AndroidSettings {
  readonly outputs: readonly AndroidOutput[];
  readonly pushedFiles?: readonly PushedFile[] | undefined;
  readonly pulledFolders?: readonly PulledFolder[] | undefined;
  /** Whether each instrumentation writes the data of JaCoCo, which is then pulled. */
  readonly measuresCoverage?: boolean | undefined;
  /** Unless this is `off`, each failure also gets a screenshot. */
  readonly screenRecording?: ScreenRecording | undefined;
  /** Whether passed tests get their video too. */
  readonly keepsAllVideos?: boolean | undefined;
  /** Whether the Marathonfile asks to let the tests reach adb or the emulator. Many ask although no test needs it. */
  readonly wantsHostAccess?: boolean | undefined;
  readonly installOptions?: readonly string[] | undefined;
  readonly autoGrantPermission?: boolean | undefined;
  readonly instrumentationArgs?: InstrumentationArgs | undefined;
  /** The arguments with which devices list the tests. If they are absent, all other tests in the APK run too. */
  readonly listingArgs?: InstrumentationArgs | undefined;
  readonly applicationPmClear?: boolean | undefined;
  readonly testApplicationPmClear?: boolean | undefined;
  readonly disableWindowAnimation?: boolean | undefined;
}
