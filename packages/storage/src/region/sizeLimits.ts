/** The limits of keys and values, for raw and transactional requests alike. Each check returns the refusal's text, or undefined. */
import { keyTooLarge, valueTooLarge } from "@reefkv/wire"
import type { StorageConfig } from "../StorageConfig.ts"

export const checkKeySize = ({ keyMaxBytes }: StorageConfig, { length }: Uint8Array): string | undefined =>
  length > keyMaxBytes ? keyTooLarge(length, keyMaxBytes) : undefined

/** The bound after a key is that key and a zero byte, so it can be one byte longer. */
export const checkBoundSizes = (
  { keyMaxBytes }: StorageConfig,
  start: Uint8Array,
  end: Uint8Array
): string | undefined => {
  const length = Math.max(start.length, end.length)
  return length > keyMaxBytes + 1 ? keyTooLarge(length, keyMaxBytes) : undefined
}

export const checkValue = ({ valueMaxBytes }: StorageConfig, { length }: Uint8Array): string | undefined =>
  length > valueMaxBytes ? valueTooLarge(length, valueMaxBytes) : undefined

/**
 * The bytes of writes after which a sweep ends its batch. A batch is one Raft entry, and one that is too large would be refused at
 * every attempt. An entry has room for a value, so a part of that is safe.
 */
export const sweepBytesMax = ({ valueMaxBytes }: StorageConfig): number => Math.min(valueMaxBytes / 4, 1024 * 1024)
