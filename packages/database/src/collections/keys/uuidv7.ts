/**
 * UUIDs of version 7 (RFC 9562), with a counter of 26 bits as in its section 6.2, method 1. A library would keep its counter in
 * a module's variable, which the processes and runs of `simulate` would share.
 */
import { type LocalProcess, localProcess } from "@reefkv/client/internal"

/** The 12 bits after the version, and the 14 bits after the variant. */
const counterEnd = 2 ** 26

const lastIds = new WeakMap<LocalProcess, { readonly ms: number; readonly counter: number }>()

const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, "0")

/** Each id of a process is greater than the one before, also after the clock has stepped back. */
export const uuidv7 = (): string => {
  const random = Buffer.from(crypto.getRandomValues(new Uint8Array(10)))
  const last = lastIds.get(localProcess) ?? { ms: -1, counter: 0 }
  const ms = Math.max(Math.floor(Date.now()), last.counter + 1 < counterEnd ? last.ms : last.ms + 1)
  // A counter begins in the lower half, so that it has room to grow.
  const counter = ms === last.ms ? last.counter + 1 : random.readUInt32BE(6) % (counterEnd / 2)
  lastIds.set(localProcess, { ms, counter })
  const time = hex(ms, 12)
  const middle = `7${hex(counter >>> 14, 3)}-${hex(0x8000 | (counter & 0x3fff), 4)}`
  return `${time.slice(0, 8)}-${time.slice(8)}-${middle}-${random.toString("hex", 0, 6)}`
}
