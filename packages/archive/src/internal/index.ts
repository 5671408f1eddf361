/** These names serve only our own packages. */
export { type Archive, ArchiveError, type Chunks, type ListedObject } from "../Archive.ts"
export { checkConditions } from "../checkConditions.ts"
export { chunksOf, joinChunks, readWhole } from "../chunks.ts"
export { makeFolderArchive } from "../folder/folderArchive.ts"
export { type ArchiveFaults, type MemoryArchive, type MemoryArchiveOptions, makeMemoryArchive } from "../memory.ts"
export { type ArchiveOptions, type Environment, openArchive, type S3Options } from "../openArchive.ts"
export { within } from "../within.ts"
