/** These names serve only our own packages. The offered names are included, so that a file needs only one import. */
export { collectionNamed, findNames, indexNamed } from "../browse/collections.ts"
export type { Count } from "../browse/counts.ts"
export { timeText } from "../browse/forPeople.ts"
export * from "../browse/index.ts"
export { overviewOfQueues, type QueueOverview, queueNames } from "../browse/queueStatus.ts"
export {
  backlogOf,
  checkQueue,
  deadLetterAt,
  deadLettersWith,
  hasDeadLetters,
  messageAt,
  messagesIn,
  queueSummary,
  statusOfQueue
} from "../browse/queues.ts"
export { rowAt, scanRows } from "../browse/rows.ts"
export { sourceInFull, sourceLine } from "../browse/sourceText.ts"
export type { StoredMessage } from "../browse/storedMessage.ts"
export { unlessForeign } from "../browse/storedRow.ts"
export { compareIndexes } from "../check/compareIndexes.ts"
export type { IndexFault, IndexReport } from "../check/IndexReport.ts"
export { Suspects } from "../check/Suspects.ts"
