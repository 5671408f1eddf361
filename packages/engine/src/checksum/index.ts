/** Exports only the checksums, so that worker threads need not load the rest of the package and Effect. */
export { entrySum, groupSum, isSumOfEntryHead, isSumOfGroupHead, isSumOfKey, rowSum } from "./checksum.ts"
