/**
 * The intended differences from a release. Keep each entry as narrow as its reason. Every run includes its example, and
 * fails if that no longer shows the difference.
 */
import { type Difference, withoutCounter } from "./differences.ts"
import type { Step } from "./Trace.ts"

export interface Accepted {
  readonly reason: string
  readonly example: string
  readonly covers: (difference: Difference) => boolean
}

const isNewEvent = ({ at, previous, today }: Difference, type: string): boolean =>
  at === "events" && previous === "" && today.startsWith(`{type: "${type}"`)

/** Whether a write of the step has replaced a row that had the field by one without it. */
const losesField = ({ context: { step, storedBefore } }: Difference, field: string): boolean =>
  !step.calls.some(({ name }) => name.endsWith("#deleteMany")) &&
  step.stored.some((line) => {
    const [key, value] = line.split(" = ")
    return /^\["\w+", 0,/.test(key) && storedBefore.get(key)?.includes(field) && !value.includes(field)
  })

/** If only one release refuses a backfill in the background, the step's other events and stored keys differ too. */
const backfillRefusals = ({ events }: Step): string =>
  events.filter((event) => event.startsWith('{type: "index-refused"')).join()

const hasBrokenRows = ({ traits }: Difference): boolean =>
  traits.includes("broken migration") || traits.includes("forgotten field")

const missingFields: Accepted = {
  reason: "A row without a required field emits field-missing, and checkIndexes lists it in missingFields.",
  example: "deploys/zodMini/3",
  covers: (difference) => {
    const { at, previous, step, today, traits } = difference
    // The older program still requires a field that the newer one no longer writes.
    const readsNewerRows = traits.includes("removed field") && step.startsWith("older:")
    if (!hasBrokenRows(difference) && !readsNewerRows) return false
    if (at === "Database#checkIndexes") return today.replace(/, missingFields: {[^{}]*}/, "") === previous
    return isNewEvent(difference, "field-missing")
  }
}

const from07: ReadonlyArray<Accepted> = [
  missingFields,
  {
    reason: "A search value of a type that the schema rules out emits search-type-mismatch.",
    example: "deploys/zod/0",
    covers: (difference) => isNewEvent(difference, "search-type-mismatch")
  },
  {
    reason: "field-dropped no longer guesses that an input is a copy of a row.",
    example: "rows/zod3/2",
    covers: (difference) => {
      const [, field] = /^{type: "field-dropped".* field: "(\w+)"/.exec(difference.previous) ?? []
      return difference.at === "events" && field !== undefined && !losesField(difference, field)
    }
  },
  {
    reason: "A repair, a backfill and an upgrade never store a broken result of a migration.",
    example: "deploys/zod/2",
    covers: (difference) => {
      const { at, context, today } = difference
      if (!hasBrokenRows(difference)) return false
      if (at === "Database#checkIndexes") return today.includes('type: "invalid"')
      if (/^Database#(indexed|upgrade)$/.test(at)) return today.includes('reason: "invalid-value"')
      return (at === "events" || at === "stored") && backfillRefusals(context.step) !== ""
    }
  }
]

/** Whether the text refuses a migrated row for a field that the input of the schema may lack. */
const refusesLenientField = (text: string, traits: ReadonlyArray<string>): boolean => {
  const isInLenientObject = traits.some((trait) => /^object (preprocessed|inputChecked|looseChecked)$/.test(trait))
  const refusals = text.matchAll(
    /(?:type: "invalid", key: \[\d+\]|reason: "invalid-value", collection: "users"), field: "(\w+)"/g
  )
  return [...refusals].some(([, field]) =>
    field === "team" && traits.includes("team of a wrong type")
      ? false
      : isInLenientObject || ["preprocessed", "coerced", "coercedText", "filled"].includes(field)
  )
}

const from08: ReadonlyArray<Accepted> = [
  missingFields,
  {
    reason: "A loop of awaited reads holds up no other task.",
    example: "loops/zod/0",
    covers: ({ previous, today }) => previous === '"is held up by the loop"' && today === '"ends beside the loop"'
  },
  {
    reason: "The check of a migration's result requires a field only if the schema's input does.",
    example: "deploys/zod/22",
    covers: ({ at, context, previous, traits }) => {
      if (/^Database#(checkIndexes|indexed|upgrade)$/.test(at)) return refusesLenientField(previous, traits)
      return (at === "events" || at === "stored") && refusesLenientField(backfillRefusals(context.previousStep), traits)
    }
  },
  {
    reason: "A schema that can read undeclared input sees its real value.",
    example: "rows/arktype/7",
    covers: ({ args, previous, today, traits }) =>
      traits.includes("object inputChecked") &&
      /note: "n\d"/.test(args) &&
      /^throws CollectionError\(reason: "invalid-value".*issues: \[\[\]\]/.test(previous) &&
      !today.startsWith("throws")
  }
]

const lateWrite: Accepted = {
  reason: "A write that starts after the function of its transaction emits task-not-awaited.",
  example: "rows/zod/0",
  covers: (difference) =>
    difference.step === "transaction: used after its end" && isNewEvent(difference, "task-not-awaited")
}

const lockOutStep: Accepted = {
  reason: "An upgrade locks the older program out in a step of its own, so the shape counts one more change.",
  example: "deploys/zod/1",
  covers: ({ at, context: { previousStep, step }, previous, today }) => {
    const others = (previous === "" ? previousStep : step)?.stored ?? []
    return at === "stored" && others.map(withoutCounter).includes(withoutCounter(previous || today))
  }
}

const expiredRows: Accepted = {
  reason:
    "A rewrite for a migration, and the check of a unique value across versions, delete the expired rows they meet.",
  example: "deploys/zod/0",
  covers: ({ at, context: { previousStep, step }, today, traits }) =>
    at === "stored" &&
    today.endsWith(" = deleted") &&
    traits.some((trait) => /rename|migration|computed value/.test(trait)) &&
    step.stored.some((line) => /^\["", 2, .* = deleted$/.test(line) && !previousStep.stored.includes(line))
}

const unlistedField: Accepted = {
  reason: "A write reports a unique field that a pending migration does not list, because its check reads more rows.",
  example: "deploys/zod3/2",
  covers: (difference) =>
    isNewEvent(difference, "index-unused") &&
    difference.step.startsWith("newer: ") &&
    difference.traits.some((trait) => /rename|migration|computed value/.test(trait))
}

const schemaChanges = [lockOutStep, expiredRows, unlistedField]

const from09: ReadonlyArray<Accepted> = [
  lateWrite,
  {
    reason: "An error of createMany has the position of the bad input.",
    example: "rows/zod/0",
    covers: ({ context, previous, today }) =>
      today.replace(/, position: \d+/, "") === previous &&
      context.step.calls.some(({ name, outcome }) => name.endsWith("#createMany") && outcome === today)
  }
]

const from012: ReadonlyArray<Accepted> = [
  {
    reason: "A raw insert fails after the transaction's own put of the key.",
    example: "counters/unchecked/4",
    covers: ({ at, context: { step }, today }) => {
      const keysOf = (method: string) =>
        step?.calls.flatMap(({ args, name }) => (name === `KvTransaction#${method}` ? args.split(", ")[0] : [])) ?? []
      const isPut = (key: string) => keysOf("put").includes(key)
      return at === "ByteStore#transaction" && today.includes('reason: "exists"') && keysOf("insert").some(isPut)
    }
  }
]

/** By the previous release. */
export const accepted: Readonly<Record<string, ReadonlyArray<Accepted>>> = {
  "0.7": [...from07, lateWrite, lockOutStep, { ...expiredRows, example: "deploys/zod/8" }],
  "0.8": [...from08, lateWrite, ...schemaChanges],
  "0.9": [...from09, ...schemaChanges],
  "0.12": [...from012, ...schemaChanges]
}
