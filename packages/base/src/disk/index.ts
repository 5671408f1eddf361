export { codeOf } from "./codeOf.ts"
export { type ByteRange, type DescriptorLock, lockDescriptor } from "./descriptorLock.ts"
export { makeDirectory, renameFile, syncOutput, syncStandardOutput, writeWholeFile } from "./names.ts"
export { isSyncError, openForSync, syncData, syncDataLater, syncDirectory, syncFile } from "./sync.ts"
