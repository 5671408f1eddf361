/** Exports for ReefKV's own packages only. */

export type { OverlapCheck } from "../Archive.ts"
export { type Archive, ArchiveError, type Chunks, type ListedObject, type ListOptions } from "../Archive.ts"
export { checkConditions } from "../checkConditions.ts"
export { chunksOf, joinChunks, readWhole } from "../chunks.ts"
export { createOrRecognize } from "../createOrRecognize.ts"
export { encryptionBytes } from "../encryption/cipher.ts"
export { makeFolderArchive } from "../folder/folderArchive.ts"
export { type ArchiveFaults, type MemoryArchive, type MemoryArchiveOptions, makeMemoryArchive } from "../memory.ts"
export { openArchive } from "../openArchive.ts"
export type { ArchiveOptions, Environment, S3Options } from "../options.ts"
export { tellingSilence } from "../silence.ts"
export { within } from "../within.ts"
