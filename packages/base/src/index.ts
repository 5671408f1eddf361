/** Files, folders and their locks. Checksums have their own entry, which has a variant for browsers. */

export { canStartThread } from "./disk/canStartThread.ts"
export { codeOf, isDenied } from "./disk/codeOf.ts"
export { DescriptorRoom, descriptorLimit } from "./disk/DescriptorRoom.ts"
export { type ByteRange, type DescriptorLock, lockDescriptor } from "./disk/descriptorLock.ts"
export { draftIn, isDraft, publish } from "./disk/drafts.ts"
export { expandHome } from "./disk/expandHome.ts"
export { failedReadAdvice, mayBeFailedRead } from "./disk/failedRead.ts"
export { fileIdentity } from "./disk/fileIdentity.ts"
export { isPresent } from "./disk/isPresent.ts"
export { messageOf } from "./disk/messageOf.ts"
export {
  makeDataDirectory,
  makeDirectory,
  missingFolders,
  renameFile,
  renameFiles,
  replaceWholeFile,
  syncOutput,
  syncStandardOutput,
  writeWholeFile,
  writeWholeFiles
} from "./disk/names.ts"
export {
  actAsTool,
  adoptFiles,
  createEmptyFile,
  ensureFile,
  ensureFolder,
  inheritFromModel,
  inheritOwner,
  inheritRights,
  isRoot,
  keepFromOthers,
  keepRights,
  keepRightsAsRoot,
  modeFrom,
  openNoFollow,
  refuseForeignLinks,
  withoutOthers
} from "./disk/ownership.ts"
export { isShortage } from "./disk/shortage.ts"
export { startThread } from "./disk/startThread.ts"
export {
  isSyncError,
  openForSync,
  syncData,
  syncDataLater,
  syncDirectory,
  syncDirectoryLater,
  syncFile,
  syncFileLater
} from "./disk/sync.ts"
export { isBehindBrokenLink, vanishedAdvice, vanishedText } from "./disk/vanished.ts"
