/** The storage format of collections. `@reefkv/format/browse` reads that format for display in tools. */
export { Copier, kindOf, type Limits, noLimits, Unstorable, valueLimits } from "./Copier.ts"
export * from "./key.ts"
export {
  allCounters,
  collectionIn,
  counterKey,
  decodeRow,
  describeStored,
  encodeRow,
  expiriesBetween,
  expiryKey,
  fillerKey,
  indexOf,
  join,
  keyBytesMax,
  lockKey,
  type Range,
  type Row,
  restOf,
  rowsOf,
  shapeKey,
  tuplesWith
} from "./layout.ts"
export * from "./shown.ts"
export * from "./timestamps.ts"
export { copyOf, decodeValue, encodeExactly, encodeValue } from "./values.ts"
