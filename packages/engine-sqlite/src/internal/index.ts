export { journalPath, removeJournal } from "../journal/JournalFiles.ts"
export { takeLock } from "../lockFile.ts"
export { Journal, type JournalMemTable, type JournalSegment, readJournal } from "../table/Journal.ts"
export { readOps } from "../table/opsCodec.ts"
