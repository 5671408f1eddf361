/** Memtables: the recent writes that an engine keeps in front of its files. */
export { FamilyTable } from "./FamilyTable.ts"
export { MemTable, type TableState } from "./MemTable.ts"
export { Overlay } from "./Overlay.ts"
export type { CursorRange } from "./SortedWrites.ts"
export { BlockPool } from "./ValueBlocks.ts"
export { deleted, Writes } from "./Writes.ts"
