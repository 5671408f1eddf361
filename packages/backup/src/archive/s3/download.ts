/**
 * Downloads an object with range requests. That bounds the memory on every runtime, limits the loss from a broken
 * connection to one range, and keeps no connection open for a slow reader. The next range is prefetched while the
 * reader works on the current range.
 */
import { Effect, Fiber, type Scope } from "effect"
import type { ArchiveError, Chunks } from "../Archive.ts"
import type { Bucket } from "./Bucket.ts"
import type { Answer } from "./exchange.ts"

const rangeBytes = 4 * 1024 * 1024

interface ObjectRange {
  readonly body: Uint8Array
  readonly objectBytes: number
  readonly etag: string | null
}

const rangeIn = ({ body, headers, status }: Answer, start: number): ObjectRange | undefined => {
  const etag = headers.get("etag")
  // A server may send the whole object instead of a range. A response without an ETag is rejected, because it is a web
  // page from a server that is not S3.
  if (status === 200) return start === 0 && etag !== null ? { body, objectBytes: body.length, etag } : undefined
  const [, first, last, all] = /^bytes (\d+)-(\d+)\/(\d+)$/.exec(headers.get("content-range") ?? "") ?? []
  const isWhole = Number(first) === start && body.length > 0 && Number(last) + 1 === start + body.length
  return isWhole ? { body, objectBytes: Number(all), etag } : undefined
}

const readRange = (bucket: Bucket, name: string, start: number, bytes: number) =>
  bucket.send<ObjectRange | "absent">({
    action: `read ${name}`,
    method: "GET",
    name,
    headers: { range: `bytes=${start}-${start + bytes - 1}` },
    onSuccess: (answer) => rangeIn(answer, start),
    onRefusal: (status, code) => {
      // Only the code NoSuchKey proves that the object is absent. A plain 404 can also mean a missing bucket, or come
      // from a proxy.
      if (code === "NoSuchKey") return "absent"
      // Status 416 means that the object is empty, because no range of it can be satisfied.
      return status === 416 ? { body: new Uint8Array(0), objectBytes: 0, etag: null } : undefined
    }
  })

export const exists = (bucket: Bucket, name: string): Effect.Effect<boolean, ArchiveError> =>
  Effect.map(readRange(bucket, name, 0, 1), (range) => range !== "absent")

export const download = Effect.fnUntraced(function* (
  bucket: Bucket,
  name: string
): Effect.fn.Return<Chunks<ArchiveError> | undefined, ArchiveError, Scope.Scope> {
  const scope = yield* Effect.scope
  const first = yield* readRange(bucket, name, 0, rangeBytes)
  if (first === "absent") return undefined
  const { etag, objectBytes } = first
  const readFrom = (start: number) =>
    Effect.flatMap(readRange(bucket, name, start, rangeBytes), (range) =>
      range !== "absent" && range.etag === etag && range.objectBytes === objectBytes
        ? Effect.succeed(range.body)
        : Effect.fail(bucket.failure("damaged", `read ${name}`, "it was deleted or replaced while it was read"))
    )
  let next: Chunks<ArchiveError> = Effect.succeed(first.body)
  let readBytes = 0
  return Effect.gen(function* () {
    const piece = yield* next
    readBytes += piece?.length ?? 0
    next = readBytes < objectBytes ? Fiber.join(yield* Effect.forkIn(readFrom(readBytes), scope)) : Effect.undefined
    return piece
  })
})
