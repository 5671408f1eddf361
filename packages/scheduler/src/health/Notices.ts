/**
 * Notices are problems that only the affected process can see, such as a certificate that expires soon. Any component
 * of a store or a scheduler can register a callback that returns its notices. A store sends them with its heartbeats,
 * and a member of a scheduler group with its periodic greetings. The status shows them with the machine's name.
 */
import { Context, Effect, Layer, type Scope } from "effect"

export const noticeKinds = [
  "certificate-ends",
  "certificate-last-days",
  "unusable-file",
  "damaged-replica",
  "refuses-connections",
  "unreachable"
] as const

export interface Notice {
  /** `server-names` is not shown, but compared between the processes (problems/nameProblems.ts). */
  readonly kind: (typeof noticeKinds)[number] | "server-names"
  /**
   * What is wrong, without the machine's name. The store and the scheduler of a node share one line in the status if
   * their texts are equal.
   */
  readonly text: string
  /** What to do next, in full sentences. */
  readonly advice: string
}

interface NoticeBoard {
  /**
   * Registers `source` until the scope closes. The callback is polled a few times per second for its current notices,
   * and must not block or throw.
   */
  readonly add: (source: () => ReadonlyArray<Notice>) => Effect.Effect<void, never, Scope.Scope>
  readonly all: () => ReadonlyArray<Notice>
}

/** The maximum number of notices that one process reports. */
export const noticesMax = 8

/**
 * The process's registry of notices. Without `layerNotices` it discards them, as in an embedded store, which has no
 * status to show them in.
 */
export const Notices = Context.Reference<NoticeBoard>("@reefkv/scheduler/Notices", {
  defaultValue: () => ({ add: () => Effect.void, all: () => [] })
})

/** The notices of one store or one scheduler. */
export const layerNotices = (): Layer.Layer<never> =>
  Layer.sync(Notices, () => {
    const sources = new Set<() => ReadonlyArray<Notice>>()
    return {
      add: (source) =>
        Effect.asVoid(
          Effect.acquireRelease(
            Effect.sync(() => sources.add(source)),
            () => Effect.sync(() => sources.delete(source))
          )
        ),
      all: () => [...sources].flatMap((source) => source()).slice(0, noticesMax)
    }
  })
