/**
 * The deterministic random bytes of one process. Libraries such as nanoid refill a pool that lives in their module, so
 * when they request bytes depends on earlier runs. Such a request must not change any other random number of the run.
 * So each combination of request size and virtual time has its own random stream, and `Math.random` has a separate
 * stream.
 */
import type { Rng, World } from "@reefkv/sim"

/** A request of at least this size counts as refilling a pool if an earlier run has filled the same buffer. */
const poolBytesMin = 256
/** A request of at least this size always counts as refilling a pool. */
const largePoolBytesMin = 16_384

/**
 * The run that first filled each view. A run is represented by an empty object instead of its world, so that the world
 * can be garbage-collected.
 */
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

  /** Fills a newly allocated buffer, which cannot be a pool yet. */
  fill(bytes: Uint8Array): void {
    fillFrom(this.streamOf(bytes.length), bytes)
  }

  /**
   * Fills a buffer of the caller. A pool never gets the same bytes twice, because together with its leftovers from the
   * previous run they would produce duplicate ids.
   */
  fillView(view: ArrayBufferView, offset = 0, length = view.byteLength - offset): void {
    const bytes = new Uint8Array(view.buffer, view.byteOffset + offset, length)
    const isPool = length >= largePoolBytesMin || (length >= poolBytesMin && this.outlivesRuns(view))
    fillFrom(isPool ? this.world.rng(`pool ${++poolsFilled}`) : this.streamOf(length), bytes)
  }

  private outlivesRuns(view: ArrayBufferView): boolean {
    const run = runs.getOrInsertComputed(this.world, () => ({}))
    if (!firstRunOf.has(view)) firstRunOf.set(view, run)
    return firstRunOf.get(view) !== run
  }

  private streamOf(size: number): Rng {
    const { name, streams, world } = this
    if (this.streamsAtMs !== world.nowMs) streams.clear()
    this.streamsAtMs = world.nowMs
    return streams.getOrInsertComputed(size, () => world.rng(`${name} ${size} ${world.nowMs}`))
  }
}

const fillFrom = (rng: Rng, bytes: Uint8Array): void => {
  for (let at = 0; at < bytes.length; at++) bytes[at] = rng.below(256)
}
