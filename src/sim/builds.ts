import {
  FEATURE_LEVEL,
  type FeatureLevel,
  FIRST_FEATURE_LEVEL,
} from '../base/log/feature-level.ts';

/** The feature levels of the builds in a run. If they differ, the run is a rolling upgrade. */
export interface Builds {
  /** The build with which the first members start. */
  readonly from: FeatureLevel;
  /** The build that the fault `upgrade` installs. */
  readonly to: FeatureLevel;
}

/** The levels between the first and this one were never released. Every later one is a release. */
const SECOND_RELEASE: FeatureLevel = 6;
const PREVIOUS_RELEASE: FeatureLevel = FEATURE_LEVEL - 1;

export const NEWEST_BUILD: Builds = { from: FEATURE_LEVEL, to: FEATURE_LEVEL };
export const FROM_PREVIOUS_RELEASE: Builds = { from: PREVIOUS_RELEASE, to: FEATURE_LEVEL };
export const FROM_OLDER_RELEASES: readonly Builds[] = [
  FIRST_FEATURE_LEVEL,
  ...Array.from({ length: PREVIOUS_RELEASE - SECOND_RELEASE }, (_, i) => SECOND_RELEASE + i),
].map((from) => ({ from, to: FEATURE_LEVEL }));
/** The imagined next release announces a higher level, but behaves like this build. */
export const TO_NEXT_RELEASE: Builds = { from: FEATURE_LEVEL, to: FEATURE_LEVEL + 1 };
