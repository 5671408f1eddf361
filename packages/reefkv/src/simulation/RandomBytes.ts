/**
 * The random bytes of one process. Libraries such as nanoid fill a pool that lives in their module, so the moments of their requests
 * depend on earlier runs. Such a request must not change any other number of the run. So each size has its own stream at each
 * moment, and `Math.random` has another one.
 */
import type { Rng, World } from "@reefkv/sim-world/internal"

/** A request of at least this size into memory that an earlier run has filled is for a pool. */
const poolBytesMin = 256
/** A request of at least this size into any memory is taken for a pool. */
const largePoolBytesMin = 16_384

/** The seed's world that has filled each view first. It is an empty object, so that the world can be collected. */
const firstRunOf = new WeakMap<ArrayBufferView, object>()
const runs = new WeakMap<World, object>()
let poolsFilled = 0

export class RandomBytes {
  private readonly world: World
  private readonly name: string
  private readonly streams = new Map<number, Rng>()
  private streamsAtMs = -1

  constructor(world: World, name: string) {
    this.world = world
    this.name = name
  }

  /** Fills memory that is new, and not yet the caller's. */
  fill(bytes: Uint8Array): void {
    fillFrom(this.streamOf(bytes.length), bytes)
  }

  /** Fills the caller's memory. A pool never gets the same bytes twice: its rest from the last run would give duplicate ids. */
  fillView(view: ArrayBufferView, offset = 0, length = view.byteLength - offset): void {
    const bytes = new Uint8Array(view.buffer, view.byteOffset + offset, length)
    const isPool = length >= largePoolBytesMin || (length >= poolBytesMin && this.outlivesRuns(view))
    fillFrom(isPool ? this.world.rng(`pool ${++poolsFilled}`) : this.streamOf(length), bytes)
  }

  private outlivesRuns(view: ArrayBufferView): boolean {
    const run = runs.get(this.world) ?? {}
    runs.set(this.world, run)
    if (!firstRunOf.has(view)) firstRunOf.set(view, run)
    return firstRunOf.get(view) !== run
  }

  private streamOf(size: number): Rng {
    const { name, streams, world } = this
    if (this.streamsAtMs !== world.nowMs) streams.clear()
    this.streamsAtMs = world.nowMs
    const stream = streams.get(size) ?? world.rng(`${name} ${size} ${world.nowMs}`)
    streams.set(size, stream)
    return stream
  }
}

const fillFrom = (rng: Rng, bytes: Uint8Array): void => {
  for (let at = 0; at < bytes.length; at++) bytes[at] = rng.below(256)
}
