/** Helpers for the processes of the applications: sleeping, random choices, and classifying the outcome of a call. */
import { type Database, KvError } from "reefkv"

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

export const between = (least: number, most: number): number => least + Math.floor(Math.random() * (most - least + 1))

export const chance = (share: number): boolean => Math.random() < share

export const below = (end: number): number => between(0, end - 1)

export const oneOf = <A>(all: ReadonlyArray<A>): A => all[below(all.length)]!

/**
 * Returns the database's time in milliseconds. The low 18 bits of a timestamp are a logical counter, and are dropped.
 */
export const timeOf = async (reader: { timestamp(): Promise<bigint> }): Promise<number> =>
  Number((await reader.timestamp()) >> 18n)

/** Whether a write has happened. It is "maybe" from the start of its call, because the process can be killed at any moment. */
export type Happened = "yes" | "no" | "maybe"

export type Outcome<A> = { readonly happened: "yes"; readonly value: A } | { readonly happened: "no" | "maybe" }

/** A transaction throws this to roll itself back. */
export const rollBack = new Error("the workload rolls this transaction back")

/** Whether a fault of the simulator explains the error. */
export const isFault = (error: unknown): error is KvError =>
  error instanceof KvError && ["conflict", "deadline", "unavailable", "undetermined"].includes(error.reason)

/** Catches only the errors that a fault can cause. Any other error fails the run. */
export const outcomeOf = async <A>(call: () => Promise<A>): Promise<Outcome<A>> => {
  try {
    return { happened: "yes", value: await call() }
  } catch (error) {
    if (error === rollBack) return { happened: "no" }
    if (!isFault(error)) throw error
    return { happened: error.reason === "undetermined" ? "maybe" : "no" }
  }
}

/** Retries a call until it succeeds. The call must be idempotent. */
export const untilDone = async <A>(call: () => Promise<A>): Promise<A> => {
  for (;;) {
    const outcome = await outcomeOf(call)
    if (outcome.happened === "yes") return outcome.value
    await sleep(200)
  }
}

export const nowOf = (db: Database): Promise<number> => untilDone(() => timeOf(db.snapshot()))
