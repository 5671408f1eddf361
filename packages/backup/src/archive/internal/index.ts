/** Exports for ReefKV's own packages only. */

export type { OverlapCheck } from "../Archive.ts"
export { type Archive, ArchiveError, type Chunks } from "../Archive.ts"
export { checkConditions } from "../checkConditions.ts"
export { chunksOf, joinChunks, readWhole } from "../chunks.ts"
export { createOrRecognize } from "../createOrRecognize.ts"
export { makeFolderArchive } from "../folder/folderArchive.ts"
export { type MemoryArchive, makeMemoryArchive } from "../memory.ts"
export { openArchive } from "../openArchive.ts"
export type { ArchiveOptions } from "../options.ts"
export { tellingSilence } from "../silence.ts"
export { within } from "../within.ts"
