/** Programs that repeat a read until a task has ended. Consecutive programs pair each task with each read. */
import type { Library } from "../schemas/libraries.ts"
import { inTurn } from "../schemas/Model.ts"
import type { Program } from "../side/Program.ts"
import { compute } from "../side/virtualClock.ts"
import { openBank } from "./concurrent.ts"

/** The virtual time that one round of a loop takes. */
const roundMs = 0.05
/** A loop gives up after this many rounds, or sooner if the event loop stands still. A task needs far fewer. */
const roundsMax = 40_000
const roundsPerTickMax = 1_500

/** Reads that a program can repeat while it waits for a task. */
const pollsOf = (p: Program, accounts, jobs) => {
  const { db } = p
  const table = db.in(accounts)
  return {
    get: () => table.get(0),
    getMany: () => table.getMany([0, 1]),
    list: () => table.list({ limit: 2 }).toArray(),
    by: () => table.by("team", 0).count(),
    snapshot: () => db.snapshot().in(accounts).get(0),
    transaction: () => db.transaction((tx) => tx.in(accounts).get(0)),
    total: () => db.total("count"),
    counts: () => db.in(jobs).counts(),
    "raw.get": () => db.raw.get("key")
  }
}

const besideLoop = async (task: () => Promise<unknown>, poll: () => Promise<unknown>): Promise<string> => {
  let hasEnded = false
  const running = Promise.allSettled([task()]).finally(() => {
    hasEnded = true
  })
  let roundsInTick = 0
  const onTick = (): void => {
    roundsInTick = 0
  }
  for (let round = 0; round < roundsMax && roundsInTick < roundsPerTickMax && !hasEnded; round++) {
    if (roundsInTick++ === 0) setImmediate(onTick)
    await poll()
    compute(roundMs)
  }
  const outcome = hasEnded ? "ends beside the loop" : "is held up by the loop"
  const [{ reason, status }] = await running
  return status === "fulfilled" ? outcome : `${outcome}, and fails with ${reason.reason}`
}

export const loops = async (p: Program, library: Library): Promise<void> => {
  const { accounts, jobs, tasks } = await openBank(p, library)
  const polls = pollsOf(p, accounts, jobs)
  const [task, poll] = inTurn(
    p,
    Object.keys(tasks).flatMap((task) => Object.keys(polls).map((poll) => [task, poll]))
  )
  await p.concurrentStep(`${task} beside a loop of ${poll}`, () => besideLoop(tasks[task], polls[poll]))
  await p.concurrentStep("result", () => p.db.in(accounts).list().toArray())
}
