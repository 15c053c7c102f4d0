import type { BundledManual } from './contents.ts';

/** The bundler replaces this file with the manual; see `scripts/bundle-manual.ts`. */
export declare const MANUAL: BundledManual;
