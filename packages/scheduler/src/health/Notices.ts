/**
 * Problems that only a process itself can see, such as a certificate that expires soon. Any part of a store or a
 * scheduler adds a source. The notices travel with the store's heartbeats, or with the member's greetings, and the
 * status shows them with the machine's name.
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
  readonly kind: (typeof noticeKinds)[number]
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
   * Until the scope closes, `source` is asked a few times per second for its current notices. It must not wait or
   * throw.
   */
  readonly add: (source: () => ReadonlyArray<Notice>) => Effect.Effect<void, never, Scope.Scope>
  readonly all: () => ReadonlyArray<Notice>
}

/** The maximum number of notices that one process reports. */
export const noticesMax = 8

/** Without `layerNotices`, as in an embedded store, there is no status to show them. */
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
