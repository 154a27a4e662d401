import { FEATURE_LEVEL, type FeatureLevel, OLDEST_LIVE_LEVEL } from '../base/log/feature-level.ts';

/** The feature levels of the builds in a run. If they differ, the run is a rolling upgrade. */
export interface Builds {
  /** The build with which the first members start. */
  readonly from: FeatureLevel;
  /** The build that the fault `upgrade` installs. */
  readonly to: FeatureLevel;
}

export const NEWEST_BUILD: Builds = { from: FEATURE_LEVEL, to: FEATURE_LEVEL };
export const FROM_PREVIOUS_RELEASE: Builds = { from: OLDEST_LIVE_LEVEL, to: FEATURE_LEVEL };
/** The imagined next release announces a higher level, but behaves like this build. */
export const TO_NEXT_RELEASE: Builds = { from: FEATURE_LEVEL, to: FEATURE_LEVEL + 1 };
