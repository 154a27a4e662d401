import {
  FEATURE_LEVEL,
  type FeatureLevel,
  FIRST_FEATURE_LEVEL,
  LEVEL_WITH,
} from '../base/feature-level.ts';
import type { NodeId } from '../base/ids.ts';
import { Prng } from '../base/prng.ts';
import type { Plan } from './plan.ts';

/** The share of runs that start with different builds and upgrade the nodes one by one. */
const MIXED_CHANCE = 0.4;
/** The level of an imagined future build, which announces a higher level but behaves like this build. */
const NEWEST_LEVEL: FeatureLevel = FEATURE_LEVEL + 1;
const UPGRADE_CHANCE = 0.5;

/**
 * Chooses the builds (feature levels) that one server runs over time, to simulate rolling upgrades. It
 * has its own random generator, so the rest of the run stays the same.
 */
export class Builds {
  featureLevel: FeatureLevel = FIRST_FEATURE_LEVEL;
  private readonly random: Prng;
  private readonly isMixed: boolean;

  constructor({ changesMembers, hasFeatures, reads, seed }: Plan, server: NodeId) {
    const areEqual = reads?.hasEqualBuilds === true && !changesMembers;
    this.isMixed = !areEqual && new Prng(seed).fork().chance(MIXED_CHANCE);
    this.random = new Prng(seed + server);
    if (this.isMixed) this.draw(changesMembers ? LEVEL_WITH.memberChanges : FIRST_FEATURE_LEVEL);
    else if (hasFeatures) this.featureLevel = FEATURE_LEVEL;
  }

  /** Draws the build of a machine that joins. It has at least the feature level `oldest`. */
  draw(oldest: FeatureLevel): void {
    const newest = Math.max(oldest, FEATURE_LEVEL);
    this.featureLevel = oldest + this.random.below(newest - oldest + 1);
  }

  /** Randomly decides whether the server switches to a newer build. Called before each restart. */
  mayUpgrade(): void {
    const isUpgraded = this.isMixed && this.random.chance(UPGRADE_CHANCE);
    if (isUpgraded && this.featureLevel < NEWEST_LEVEL) this.featureLevel++;
  }
}
