export { splitRegion } from "./admin/splitRegion.ts"
export { destroyRangeMsMax, unsafeDestroyRange } from "./admin/unsafeDestroyRange.ts"
export { type AssembledStore, assembleStore, type StorageSettings, type StoreParts } from "./assembleStore.ts"
export { readBlock } from "./backup/readBlock.ts"
export type { BatchReply, BatchRequest } from "./command/batchMember.ts"
export type { Command, CommandRequest } from "./command/Command.ts"
export { KeyLatches } from "./command/KeyLatches.ts"
export { type DeadlockDetector, lockWaitMsMax } from "./command/LockWaits.ts"
export type { Needs } from "./command/Needs.ts"
export { defaultStorageConfig, type StorageClocks, type StorageConfig } from "./command/StorageConfig.ts"
export {
  errorText,
  type TransactionStep,
  type TransactionStepName,
  type TransactionStepSink,
  TransactionSteps
} from "./command/TransactionSteps.ts"
export { type WaitForEntry, WaitGraph } from "./command/WaitGraph.ts"
export type { FeedInput } from "./feed/ChangeFeed.ts"
export type { FeedOutput } from "./feed/FeedStream.ts"
export { describeStoredKey } from "./mvcc/describeStoredKey.ts"
export {
  defaultRawConfig,
  makeRawStorage,
  type RawClocks,
  type RawCommands,
  type RawConfig,
  RawStorage,
  type RawStorageParts
} from "./RawStorage.ts"
export { rawBatchDelete } from "./raw/batchDelete.ts"
export { rawBatchGet } from "./raw/batchGet.ts"
export { rawBatchPut } from "./raw/batchPut.ts"
export { rawChecksum } from "./raw/checksum.ts"
export { rawCompareAndSwap } from "./raw/compareAndSwap.ts"
export { rawDelete } from "./raw/delete.ts"
export { rawDeleteRange } from "./raw/deleteRange.ts"
export { rawGet } from "./raw/get.ts"
export { rawGetKeyTtl } from "./raw/getKeyTtl.ts"
export { rawPut } from "./raw/put.ts"
export { rawBatchScan, rawScan } from "./raw/scan.ts"
export { commandOf, everyCommand } from "./runner/commands.ts"
export type { OtherStores } from "./runner/OtherStores.ts"
export type { StorageScheduler } from "./runner/Runner.ts"
export { type Done, makeStorage, type ReplyInstead, type Storage } from "./Storage.ts"
