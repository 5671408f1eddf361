/** Reads collections and queues without their definitions: rows are shown as they are stored, before defaults and migrations. */
export { type CollectionInfo, countersName, indexNamed, listCollections } from "./collections.ts"
export { countMax } from "./counts.ts"
export { cellsOf, jsonOf, timeText, valueText } from "./forPeople.ts"
export { messageAt, messagesIn, queueSummary } from "./queues.ts"
export { type RowsOptions, rowAt, rowsIn, scanRows } from "./rows.ts"
export { sourceInFull, sourceLine } from "./sourceText.ts"
export type { StoredMessage } from "./storedMessage.ts"
export type { StoredRow } from "./storedRow.ts"
