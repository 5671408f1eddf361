/**
 * The intended differences from the previous release. Keep each entry as narrow as its reason. Every run includes its example, and
 * fails if that no longer shows the difference. Empty the list when `previousRelease` changes.
 */
import type { Difference } from "./differences.ts"

export interface Accepted {
  /** A part of the changelog's line that announces the difference. */
  readonly change: string
  readonly example: string
  readonly covers: (difference: Difference) => boolean
}

export const accepted: ReadonlyArray<Accepted> = [
  {
    change: "a row's undeclared top-level fields stay at its key",
    example: "rows/zod/0",
    covers: ({ step, today }) =>
      step.endsWith("put under another key") && today.startsWith('throws CollectionError(reason: "invalid-value"')
  },
  {
    change: "Another collection or a queue does not get them",
    example: "rows/arktype/1",
    covers: ({ at, previous, step }) =>
      step.endsWith("put into another collection") &&
      (at === "stored" || previous.startsWith('throws CollectionError(reason: "invalid-value"'))
  },
  {
    change: "a migration function without `down` needs no `keeps`",
    example: "deploys/zod/4",
    // The dry run takes the lock of schema changes, and replaces the conversion if no unique value changes.
    covers: ({ at, previous, step, traits }) =>
      traits.includes("migration beside a unique field") &&
      (at === "stored" ||
        previous.startsWith('throws CollectionError(reason: "other-shape"') ||
        /^(indexed|upgrade and downgrade)$/.test(step))
  },
  {
    change: "unused reads do not fail a transaction that writes nothing",
    example: "rows/zod/0",
    covers: ({ previous, step }) =>
      step === "transaction: returns before its call ends" && previous === 'throws KvError(reason: "invalid-argument")'
  },
  {
    change: "`find` reads only the page for `anyOf` with `sort`",
    example: "deploys/zod/0",
    // Merged ranges change which index the planner chooses for a list, and which one it advises.
    covers: ({ previous, step, today }) =>
      step.endsWith("find: explain") && previous.startsWith("{page: ") && today.startsWith("{page: ")
  }
]
