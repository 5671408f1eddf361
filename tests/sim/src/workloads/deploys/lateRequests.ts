/**
 * The network between a container and its archive. A request in it no longer depends on its sender: it can land after
 * the sender has died, during its pause, twice, or minutes late.
 */
import { type Archive, ArchiveError, chunksOf, joinChunks } from "@reefkv/backup"
import type { Rng } from "@reefkv/sim"
import { Effect, Stream } from "effect"
import type { Run } from "../../Run.ts"

const delaysMs = [50, 500, 2_000, 6_000, 20_000, 180_000]
/** A sender gives up after this time. Its request stays in the network. */
export const timeoutMs = 7_000

/** The objects of an archive, and the uploads that are delayed until their name is free again. */
export class StoredObjects extends Map<string, Uint8Array> {
  private readonly waiting = new Map<string, () => void>()

  /** Calls `land` right after the next deletion of `name`. That is the most harmful moment for a late upload. */
  afterDeletion(name: string, land: () => void): void {
    this.waiting.set(name, land)
  }

  override delete(name: string): boolean {
    const hasDeleted = super.delete(name)
    const land = this.waiting.get(name)
    this.waiting.delete(name)
    land?.()
    return hasDeleted
  }
}

export interface Lateness {
  /** The probability that a request is slow, and also that it lands twice. It may change during a run. */
  rate: number
  /** While true, every upload of a log object is slow. */
  isLogSlow: boolean
  readonly rng: Rng
  /** Called when the sender begins to wait for a slow request. */
  readonly onSlow: (ms: number) => void
}

export const withLateRequests = (run: Run, objects: StoredObjects, archive: Archive, lateness: Lateness): Archive => {
  const { cluster, world } = run
  const { rng } = lateness
  const timedOut = new ArchiveError({ reason: "unreachable", message: "the request timed out" })
  const drawMs = () => rng.pick(delaysMs) * (0.5 + rng.double() / 2)
  const wait = (ms: number) => {
    lateness.onSlow(Math.min(ms, timeoutMs))
    return Effect.sleep(Math.min(ms, timeoutMs))
  }
  const landLater = (what: string, land: () => void) => () => {
    world.log(`${what} lands late`)
    run.count("lateArchiveRequests")
    land()
  }
  /** `land` has the effect of `request`, but does not need the sender. */
  const change = <A>(what: string, request: Effect.Effect<A, ArchiveError>, land: () => A, isSlow = false) =>
    Effect.suspend(() => {
      if (rng.chance(lateness.rate)) world.after(drawMs(), cluster.clients, landLater(what, land))
      if (!isSlow && !rng.chance(lateness.rate)) return request
      const ms = drawMs()
      let answer: Effect.Effect<A, ArchiveError> = Effect.fail(timedOut)
      const landAndAnswer = () => {
        answer = Effect.succeed(land())
      }
      world.after(ms, cluster.clients, landLater(what, landAndAnswer))
      return Effect.flatMap(wait(ms + 1), () => answer)
    })
  const delay = Effect.suspend(() => (rng.chance(lateness.rate) ? wait(drawMs()) : Effect.void))

  return {
    ...archive,
    create: (name, content) =>
      Effect.flatMap(joinChunks(chunksOf(content)), (bytes) => {
        const land = (): "created" | "exists" => {
          if (objects.has(name)) {
            objects.afterDeletion(
              name,
              landLater(what, () => objects.set(name, bytes))
            )
            return "exists"
          }
          objects.set(name, bytes)
          return "created"
        }
        const what = `the upload of ${name}`
        return Effect.tap(
          change(what, archive.create(name, bytes), land, lateness.isLogSlow && name.startsWith("log/0")),
          (answer) =>
            Effect.sync(() => {
              // An upload that has lost its name to another one differs from the object, so its copy matters most.
              if (answer === "exists" || rng.chance(lateness.rate)) objects.afterDeletion(name, landLater(what, land))
            })
        )
      }),
    delete: (name) => change(`the deletion of ${name}`, archive.delete(name), () => void objects.delete(name)),
    read: (name) => Effect.andThen(delay, archive.read(name)),
    list: (prefix, options) => Stream.unwrap(Effect.as(delay, archive.list(prefix, options)))
  }
}
