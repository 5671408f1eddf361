/** The limits of keys and values, for raw and transactional requests alike. Each check returns the refusal's text, or undefined. */
import { keyTooLarge, memcomparableLength, valueTooLarge } from "@reefkv/wire"
import type { StorageConfig } from "./StorageConfig.ts"

export const checkKeySize = ({ keyMaxBytes }: StorageConfig, { length }: Uint8Array): string | undefined =>
  length > keyMaxBytes ? keyTooLarge(length, keyMaxBytes) : undefined

/** Adds the word that TiKV's refusal has in a transaction. Programs such as SurrealDB search for it. */
export const checkTxnKeySize = (config: StorageConfig, key: Uint8Array): string | undefined =>
  checkKeySize(config, key)?.concat(" (KeyTooLarge)")

/**
 * Checks the size of range bounds. A bound may be one byte longer than a key, because the bound after a key is that key
 * followed by a zero byte. With `mayBeEncoded`, it may be as long as the encoded form of that bound.
 */
export const checkBoundSizes = (
  { keyMaxBytes }: StorageConfig,
  start: Uint8Array,
  end: Uint8Array,
  mayBeEncoded = false
): string | undefined => {
  const length = Math.max(start.length, end.length)
  const lengthMax = mayBeEncoded ? memcomparableLength(keyMaxBytes + 1) : keyMaxBytes + 1
  return length > lengthMax ? keyTooLarge(length, keyMaxBytes) : undefined
}

export const checkValue = ({ valueMaxBytes }: StorageConfig, { length }: Uint8Array): string | undefined =>
  length > valueMaxBytes ? valueTooLarge(length, valueMaxBytes) : undefined

/**
 * Returns the size of writes at which a sweep ends its batch. A batch is one Raft entry, and an oversized entry would
 * be refused on every attempt. Any entry can hold a value of the maximum size, so a fraction of that size is safe.
 */
export const sweepBytesMax = ({ valueMaxBytes }: StorageConfig): number => Math.min(valueMaxBytes / 4, 1024 * 1024)
