/**
 * Reads keys as a new snapshot would. A store in this process needs no timestamp for that, because nothing can commit
 * during the call. The result then has the timestamp TIMESTAMP_MAX.
 */
import { TIMESTAMP_MAX } from "@reefkv/wire"
import { KvError } from "../../contract/KvError.ts"
import { plainRead } from "../requests/commands.ts"
import { lookUpInProcess } from "./Lookup.ts"
import { type Done, type Reader, type ReadRequest, ReadResult } from "./Reader.ts"
import type { ReadParts } from "./ReadParts.ts"

const newest = plainRead(TIMESTAMP_MAX)

export const newestReader = ({ routing, timestamps }: ReadParts, snapshot: () => Reader): Reader => {
  const withoutTimestamp = (request: ReadRequest): ReadResult | undefined => {
    const { keys, page, rowPrefix } = request
    if (timestamps.needsScheduler || page !== undefined || rowPrefix !== undefined) return undefined
    const values: Array<Uint8Array | undefined> = []
    // A store reads only a single key without a timestamp.
    for (let i = 0; i < keys.length; i++) {
      const found = lookUpInProcess(routing, keys.length === 1 ? request : { keys: [keys[i]!] }, newest)
      if (found?.values.length !== 1) return undefined
      if (keys.length === 1) return found
      values.push(found.values[0])
    }
    return new ReadResult(TIMESTAMP_MAX, values)
  }
  const inSnapshot = (request: ReadRequest, done: Done) =>
    snapshot().read(request, (outcome) => {
      // A store with a full disk cannot issue timestamps. The watch or snapshot that made this read wait for one has
      // failed by now too.
      const isUnavailable = outcome instanceof KvError && outcome.reason === "unavailable"
      done((isUnavailable ? withoutTimestamp(request) : undefined) ?? outcome)
    })
  return {
    read: (request, done) => {
      routing.runner.check()
      const found = withoutTimestamp(request)
      return found === undefined ? inSnapshot(request, done) : void done(found)
    }
  }
}
