/** Two processes send messages to one queue, and two consume them. Ledger.ts records what they did, and has the final checks. */
import type { Database } from "reefkv"
import type { Application, ApplicationRun } from "../Application.ts"
import { between, nowOf, sleep } from "../calls.ts"
import { queueRows } from "../queueRows.ts"
import { Changes } from "./Changes.ts"
import { commits, Ledger, outbox, work } from "./Ledger.ts"
import { Sender } from "./Sender.ts"
import { leaseMs, timeoutMs, Worker } from "./Worker.ts"

const stepsPerSender = 14
const drainMsMax = 60_000

export const queues: Application = {
  name: "queues",
  what: "messages with delays, priorities, groups, ids, cancels, failures and dead letters: none is lost, and a job's transaction commits once",
  plan: (run: ApplicationRun) => {
    const ledger = new Ledger(run)
    const changes = new Changes(run)
    const steps = { ada: 0, bob: 0 }
    const sender = (name: keyof typeof steps) => async (db: Database) => {
      const calls = new Sender(run, ledger, db)
      for (; steps[name] < stepsPerSender; steps[name]++) {
        await calls.step()
        await calls.checkGroups()
        if (steps[name] % 2 === 1) await changes.change(db)
        if (name === "ada" && steps.ada % 4 === 3) await calls.handleDeadLetters()
        await sleep(between(0, 400))
      }
    }
    // A worker is stopped and started again from time to time, as in a deployment.
    const worker = async (db: Database): Promise<void> => {
      while (Object.values(steps).some((done) => done < stepsPerSender)) {
        const running = new Worker(run, ledger, db)
        const copying = changes.consume(db, leaseMs)
        await sleep(between(1_000, 5_000))
        await Promise.all([running.stop(), copying.stop()])
      }
    }
    return {
      processes: { ada: sender("ada"), bob: sender("bob"), "worker 1": worker, "worker 2": worker },
      check: async (db) => {
        const jobs = db.in(work)
        for (const entry of ledger.entries.filter(({ isInOutbox }) => isInOutbox)) {
          const sent = (await db.in(outbox).get(entry.number)) ? "yes" : "no"
          run.assert(entry.sent === "maybe" || entry.sent === sent, `the outbox is wrong about message ${entry.number}`)
          entry.sent = sent
        }
        const last = new Worker(run, ledger, db)
        const endMs = (await nowOf(db)) + drainMsMax
        for (;;) {
          const counts = await jobs.counts()
          if (counts.waiting + counts.running === 0 && counts.delayed <= ledger.parked) break
          run.assert((await nowOf(db)) < endMs, `the queue still has ${JSON.stringify(counts)} long after the faults`)
          await sleep(300)
        }
        await last.stop()
        const copying = changes.consume(db, leaseMs)
        await changes.check(db)
        await copying.stop()
        // Wait, because a handler that has timed out may still be running, and a killed handler keeps its concurrency
        // slot until its lease ends.
        await sleep(timeoutMs + leaseMs)
        const nowMs = await nowOf(db)
        const slots = await db
          .in(queueRows(work))
          .list({ from: ["slot:"], to: ["slot;"] })
          .toArray()
        const haveEnded = slots.every(([, slot]) => "endMs" in slot && Number(slot.endMs) <= nowMs)
        run.assert(haveEnded, "a group has a slot in use, although no job runs")
        const letters = await Array.fromAsync(jobs.dead())
        ledger.check({
          counts: await jobs.counts(),
          letters,
          commits: new Map((await db.in(commits).list().toArray()).map(([[number], count]) => [number, count]))
        })
        const discarded = await jobs.discardAll()
        run.assert(
          discarded === letters.length,
          `discardAll has deleted ${discarded} of ${letters.length} dead letters`
        )
      }
    }
  }
}
