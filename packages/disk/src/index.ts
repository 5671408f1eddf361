export { codeOf } from "./codeOf.ts"
export { DescriptorRoom, descriptorLimit } from "./DescriptorRoom.ts"
export { type ByteRange, type DescriptorLock, lockDescriptor } from "./descriptorLock.ts"
export { fileIdentity } from "./fileIdentity.ts"
export { makeDirectory, renameFile, syncOutput, syncStandardOutput, writeWholeFile } from "./names.ts"
export {
  adoptFiles,
  createEmptyFile,
  ensureFile,
  ensureFolder,
  inheritOwner,
  inheritRights,
  openNoFollow,
  refuseForeignLinks
} from "./ownership.ts"
export { isSyncError, openForSync, syncData, syncDataLater, syncDirectory, syncFile } from "./sync.ts"
