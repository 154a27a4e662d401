import { FEATURE_LEVEL, type FeatureLevel, LEVEL_WITH } from '../../base/log/feature-level.ts';
import { NEWEST_RULES, type Rules } from '../rules.ts';
import { ITEM_MEASURE } from './reply-measure.ts';

/** For each feature level, the rules that were different below it. Released rows never change. */
const BELOW: Readonly<Record<FeatureLevel, Partial<Rules>>> = {
  16: {
    feedsBeginWithPermission: false,
    wholeSetPops: false,
    editsCostTheirSize: false,
    boundedGrowth: false,
    longOrderedReplies: false,
    loginAdvice: new Map(NEWEST_RULES.loginAdvice).set(
      'requirepass',
      "to require a password, give the nodes a --peer-secret-file, and run this once for the whole cluster: dkvs acl setuser default on resetpass '>PASSWORD' allkeys allchannels allcommands",
    ),
  },
  15: { nestedLimits: false },
  14: { orderedReplyRoom: false },
  13: {
    orderedSessions: false,
    reversesUnsortedLists: false,
    anyConstantBy: false,
    bitArgumentsCountedFirst: false,
    roundsScaledDistances: false,
  },
  12: {
    limitOnScriptFrames: false,
    guardsMax: 1024,
    commandsMax: Number.POSITIVE_INFINITY,
    leaseWrites: false,
    boundedScripts: false,
    fullMemoryError: false,
  },
  11: {
    stableSerials: false,
    expiriesInPlace: false,
    batchedRedelivery: false,
    permissionRevisions: false,
  },
  10: {
    indexedScans: false,
    skipsHiddenKeys: false,
    databaseRules: false,
    readingBitfields: false,
  },
  9: {
    costs: {
      bytesPerUnit: 256,
      bulkElementsMin: Number.POSITIVE_INFINITY,
      hasSurcharges: true,
      measuresArithmetic: false,
    },
    combinedBytesMax: 32 * 1024 * 1024,
    groupReadsStoreLast: false,
    followerSessionIds: false,
    replyMeasure: ITEM_MEASURE,
    oneReplyBudget: false,
    wholeTransactions: false,
    fullSavepoints: false,
    scriptsPayOnce: false,
    farBits: false,
    databases: false,
  },
  8: {
    markedResults: false,
    completeKeyEvents: false,
    fieldExpiryAtZero: false,
    claimingReads: false,
    elementsAdvice: '',
    maxmemoryMargin: false,
    measuredWork: false,
    limitOnAllReplies: false,
    guardsMax: Number.POSITIVE_INFINITY,
    undoWithoutMissingKeys: false,
    luaEdition: 2,
    risingScriptTime: false,
    scriptCacheByUse: false,
    scriptStepsSetting: false,
    limitOnScriptCommands: false,
  },
  7: {
    completeAclCategories: false,
    fullScanPages: false,
    exactMaxmemory: false,
    commandsPerGuard: 1,
    transactionReplySizes: false,
    nestedUndo: false,
    luaEdition: 1,
  },
  [LEVEL_WITH.changeFeed]: { changeFeed: false },
  2: { removalRevisions: false },
};

const byLevel: Rules[] = [NEWEST_RULES];
for (let level = FEATURE_LEVEL; level > 0; level--)
  byLevel.unshift({ ...byLevel[0]!, ...BELOW[level] });

/** The rules in a cluster of this feature level. */
export const rulesAt = (level: FeatureLevel = FEATURE_LEVEL): Rules =>
  byLevel[Math.min(level, FEATURE_LEVEL)]!;
