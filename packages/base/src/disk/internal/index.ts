/**
 * Exports for ReefKV's own packages only. The public exports are re-exported too, so that a file needs only one import.
 */

export { canStartThread } from "../canStartThread.ts"
export { isDenied } from "../codeOf.ts"
export { DescriptorRoom, descriptorLimit } from "../DescriptorRoom.ts"
export { draftIn, isDraft, publish } from "../drafts.ts"
export { expandHome } from "../expandHome.ts"
export { failedReadAdvice, mayBeFailedRead } from "../failedRead.ts"
export { fileIdentity } from "../fileIdentity.ts"
export * from "../index.ts"
export { isPresent } from "../isPresent.ts"
export { messageOf } from "../messageOf.ts"
export { renameFiles, writeWholeFiles } from "../names.ts"
export {
  adoptFiles,
  createEmptyFile,
  ensureFile,
  ensureFolder,
  inheritOwner,
  inheritRights,
  openNoFollow,
  refuseForeignLinks,
  withoutOthers
} from "../ownership.ts"
export { isShortage } from "../shortage.ts"
export { startThread } from "../startThread.ts"
export { syncDirectoryLater, syncFileLater } from "../sync.ts"
export { isBehindBrokenLink, vanishedAdvice, vanishedText } from "../vanished.ts"
