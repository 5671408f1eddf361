import type { Lab } from "./Lab.ts"
import type { Until } from "./protocol.ts"

interface Happened {
  readonly type: NonNullable<Until["events"]>[number]
  readonly atMs: number
}

/** A cluster stops at a whole millisecond. What happens between the awaited event and that moment counts for the next step. */
const afterEnd = new WeakMap<Lab, ReadonlyArray<Happened>>()

/** True when time must stop. */
export const conditionOf = (
  lab: Lab,
  { answered = false, events = [], forMs = Number.POSITIVE_INFINITY }: Until
): (() => boolean) => {
  const endMs = lab.nowMs + forMs
  let hasHappened = false
  const carried = afterEnd.get(lab)?.filter(({ atMs }) => atMs > lab.nowMs - 1) ?? []
  let later: Array<Happened> = []
  const onEvent = (type: Happened["type"]): void => {
    if (hasHappened) later = [...later.filter(({ atMs }) => atMs > lab.nowMs - 1), { type, atMs: lab.nowMs }]
    else hasHappened = events.includes(type)
    afterEnd.set(lab, later)
  }
  for (const { type } of carried) onEvent(type)
  lab.observer.onEvent = onEvent
  return () => hasHappened || lab.nowMs >= endMs || (answered && lab.people.open === 0)
}
