/**
 * Triggers garbage collections to keep a process with stores near the memory that it needs. Bun starts a full GC only
 * when the heap has doubled, and counts the buffers of caches as heap. Without this, each byte of a cache would take
 * two bytes of memory, although a GC does not even have to scan buffers.
 */
import { processReplies, type ReplyMemory } from "@reefkv/wire"
import { Effect, type Scope } from "effect"

const mib = 1024 * 1024
/** The memory that a process needs apart from its caches: for the runtime, the code and the regions of a store. */
const baseBytes = 144 * mib
const lookEveryMs = 50
/** The share of the process's CPU time that each kind of GC may take. An idle process therefore runs hardly any GC. */
const cpuShareMax = { full: 0.05, young: 0.1 } as const
const gcKinds = ["full", "young"] as const
type GcKind = (typeof gcKinds)[number]
/**
 * A kind of GC may use its full share of CPU time only if buffers have grown by this much since its last run. Without
 * that rule, a process that needs more memory than its target would spend the whole share on GCs that free almost
 * nothing, and each GC pauses all requests.
 */
const growthBytesMin = { full: 32 * mib, young: 8 * mib } as const
/**
 * The fraction of its CPU share that a kind of GC may use even if buffers have not grown. Not all garbage shows as
 * growth.
 */
const shareWithoutGrowth = 1 / 8
/**
 * No GC is triggered if the heap has more bytes of objects than this, as with the memory engine, because it would pause
 * clients for too long. The runtime's own GCs do not pause them.
 */
const objectBytesMax = 96 * mib

interface Heap {
  readonly residentBytes: () => number
  /** The heap without buffers. */
  readonly objectBytes: () => number
  /** The buffers, including those that are garbage. */
  readonly bufferBytes: () => number
  /** The CPU time that the process has used since its start. */
  readonly cpuMs: () => number
  /**
   * Runs a GC. `young` visits only what was allocated since the last GC, mostly the buffers of requests. `replies` is a
   * full GC that frees the memory before it returns.
   */
  readonly collect: (kind: GcKind | "replies") => void
}

/** Access to Bun's heap. Undefined on other runtimes, which do not let a program trigger a GC. */
const bunHeap: Heap | undefined =
  typeof Bun === "undefined"
    ? undefined
    : {
        residentBytes: () => process.memoryUsage.rss(),
        objectBytes: () => {
          const { external, heapUsed } = process.memoryUsage()
          return heapUsed - external
        },
        bufferBytes: () => process.memoryUsage().external,
        cpuMs: () => {
          const { system, user } = process.cpuUsage()
          return (system + user) / 1000
        },
        collect: (kind) => {
          const { edenGC, fullGC } = process.getBuiltinModule("bun:jsc") as typeof import("bun:jsc")
          if (kind === "replies") Bun.gc(true)
          else if (kind === "full") fullGC()
          else edenGC()
        }
      }

/**
 * Triggers GCs until the scope closes, whenever the process is above its memory target. `cacheBytes` is the total cache
 * size of all stores in the process.
 */
export const keepMemoryTarget = (
  cacheBytes: number,
  heap = bunHeap,
  replies: Pick<ReplyMemory, "onGarbage"> = processReplies()
): Effect.Effect<void, never, Scope.Scope> => {
  if (heap === undefined) return Effect.void
  const never = { startCpuMs: 0, cpuMs: 0, bufferBytes: 0 }
  /** The last GC of each kind, with the size of the buffers that remained after it. */
  const last = { full: never, young: never }
  const isDue = (kind: GcKind, nowCpuMs: number): boolean => {
    const { bufferBytes, cpuMs, startCpuMs } = last[kind]
    const allowedMs = (nowCpuMs - startCpuMs) * cpuShareMax[kind]
    if (cpuMs > allowedMs) return false
    return cpuMs <= allowedMs * shareWithoutGrowth || heap.bufferBytes() - bufferBytes >= growthBytesMin[kind]
  }
  const look = Effect.sync(() => {
    if (heap.residentBytes() <= baseBytes + cacheBytes) return
    const startCpuMs = heap.cpuMs()
    const kind = gcKinds.find((one) => isDue(one, startCpuMs))
    if (kind === undefined || heap.objectBytes() > objectBytesMax) return
    heap.collect(kind)
    const bufferBytes = heap.bufferBytes()
    last[kind] = { startCpuMs, cpuMs: heap.cpuMs() - startCpuMs, bufferBytes }
    last.young = { ...last.young, bufferBytes }
  })
  // Also collect right after large replies, which produce garbage faster than the timer checks. This GC needs no limit
  // on its CPU share, because building the replies takes much longer.
  const afterReplies = (): void => {
    if (heap.residentBytes() > baseBytes + cacheBytes && heap.objectBytes() <= objectBytesMax) heap.collect("replies")
  }
  const listen = (listener: (() => void) | undefined) =>
    Effect.sync(() => {
      replies.onGarbage = listener
    })
  return Effect.acquireRelease(listen(afterReplies), () => listen(undefined)).pipe(
    Effect.andThen(Effect.forkScoped(Effect.forever(Effect.delay(look, lookEveryMs)))),
    Effect.asVoid
  )
}
