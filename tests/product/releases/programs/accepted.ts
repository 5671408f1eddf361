/**
 * The intended differences from the previous release. Keep each entry as narrow as its reason. Every run includes its example, and
 * fails if that no longer shows the difference. Empty the list when `previousRelease` changes.
 */
import type { Difference } from "./differences.ts"
import { hidesFields, keepsFields, refusesLoss } from "./undeclaredFields.ts"

export interface Accepted {
  /** A part of the changelog's line that announces the difference. */
  readonly change: string
  readonly example: string
  readonly covers: (difference: Difference) => boolean
}

export const accepted: ReadonlyArray<Accepted> = [
  {
    change: "transactions are serializable by default",
    example: "counters/unchecked/0",
    covers: ({ at, previous, today }) =>
      at === "ByteStore#transaction" && today === previous.replace(/^\["snapshot",/, '["serializable",')
  },
  {
    change: "reads omit a row's top-level fields",
    example: "rows/zod/0",
    covers: (difference) => hidesFields(difference) || keepsFields(difference)
  },
  { change: "The event `field-dropped` is gone", example: "rows/arktype/5", covers: refusesLoss },
  {
    change: "The event `task-not-awaited` is gone",
    example: "rows/zod/0",
    covers: ({ at, previous, today }) =>
      at === "events" && previous.startsWith('{type: "task-not-awaited"') && today === ""
  },
  {
    change: "a transaction whose function returns while a call on `tx` is running fails",
    example: "rows/zod/0",
    covers: ({ step, today }) =>
      step === "transaction: returns before its call ends" && today === 'throws KvError(reason: "invalid-argument")'
  },
  {
    change: "refuse a value of a type that the schema rules out",
    example: "deploys/zod/0",
    covers: ({ at, context: { previousStep }, today }) =>
      /#(by|byAny|getBy|listBy)$/.test(at) &&
      today === 'throws KvError(reason: "invalid-argument")' &&
      previousStep.events.some((event) => event.startsWith('{type: "search-type-mismatch"'))
  },
  {
    change: "The event `value-not-stored` is gone",
    example: "deploys/zod3/2",
    covers: ({ at, context: { previousStep }, previous, today }) =>
      at === "events" &&
      (previous.startsWith('{type: "value-not-stored"') ||
        previousStep.events.includes(today.replace('{type: "index-unused"', '{type: "value-not-stored"')))
  },
  {
    change: "fails if its value lacks a required field",
    example: "deploys/zodMini/3",
    covers: ({ at, previous, today, traits }) =>
      at === "events"
        ? previous.startsWith('{type: "field-missing"')
        : traits.some((trait) => trait === "forgotten field" || trait === "broken migration") &&
          /^throws CollectionError\(reason: "invalid-value", collection: "users", field: "\w+", key: /.test(today)
  },
  {
    change: "A default from the clock gives old rows one time",
    example: "deploys/zod/21",
    covers: ({ at, previous, today, traits }) => {
      const withoutTimes = (text: string) => text.replace(/generated: Date\(\d+\)/g, "")
      if (at === "stored" && today.startsWith('["users", 2, 6, ')) return true
      return traits.includes("field generated") && at !== "stored" && withoutTimes(previous) === withoutTimes(today)
    }
  },
  {
    change: "writes are refused while a new migration may change a unique field",
    example: "deploys/zod/4",
    covers: ({ step, today, traits }) =>
      traits.includes("migration beside a unique field") &&
      (today.startsWith('throws CollectionError(reason: "other-shape"') ||
        /^(indexed|upgrade and downgrade)$/.test(step))
  },
  {
    change: "a lock's `token` is always a timestamp",
    example: "counters/unchecked/0",
    covers: ({ at, previous, today }) => at === "Database#lock" && /^\d+n$/.test(previous) && today === "<timestamp>"
  }
]
