import { VERSION } from '../base/version.ts';

/** The bundle's id, which follows from its code. It exists only in the bundle (scripts/build/bundle.mjs). */
declare const BUILD_ID: string;

/**
 * The version and the build id: `0.1.0 (build 5f3c2a1e9b04)`. Builds of the same source have the
 * same id on every machine.
 */
export function version(): string {
  return typeof BUILD_ID === 'undefined' ? VERSION : `${VERSION} (build ${BUILD_ID})`;
}
