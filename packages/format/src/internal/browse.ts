/**
 * Exports for ReefKV's own packages only. The public exports are repeated here, so that a file needs only one import.
 */
export {
  type Backfill,
  collectionNamed,
  findNames,
  findShape,
  findShapes,
  indexNamed,
  isQueue,
  listBackfills,
  type Relations,
  readsAtOnce
} from "../browse/collections.ts"
export type { Count } from "../browse/counts.ts"
export { countExpired, expiredCountMax } from "../browse/expired.ts"
export { timeText } from "../browse/forPeople.ts"
export { GroupSearch } from "../browse/GroupSearch.ts"
export * from "../browse/index.ts"
export { findFailures, type QueueFailures } from "../browse/queueFailures.ts"
export { overviewOfQueues, type QueueOverview, queueNames } from "../browse/queueStatus.ts"
export {
  backlogOf,
  backlogOfGroup,
  checkQueue,
  deadLetterAt,
  deadLettersWith,
  hasDeadLetters,
  messageAt,
  messagesIn,
  queueSummary,
  statusOfQueue
} from "../browse/queues.ts"
export type { ReadPlan } from "../browse/ReadPlan.ts"
export type { Reads } from "../browse/ranges.ts"
export { browseRows, rowAt } from "../browse/rows.ts"
export { sourceInFull, sourceLine } from "../browse/sourceText.ts"
export { queueKeyIn, type StoredMessage } from "../browse/storedMessage.ts"
export { unlessForeign } from "../browse/storedRow.ts"
export { compareIndexes } from "../check/compareIndexes.ts"
export type { IndexFault, IndexReport } from "../check/IndexReport.ts"
export { Suspects } from "../check/Suspects.ts"
