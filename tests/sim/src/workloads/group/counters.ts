/** Clients of timestamps, ids and safe points. */
import { pdClientOver } from "@reefkv/client"
import { connectToPd } from "@reefkv/sim"
import { composeTimestamp, services } from "@reefkv/wire"
import { Effect, Fiber, Scope } from "effect"
import { NeverFalls } from "../../checkers/NeverFalls.ts"
import type { Run } from "../../Run.ts"
import { Caller } from "./Caller.ts"
import { type Client, untilAnswered } from "./Client.ts"

const { methods } = services.PD
/** The timeout of the client that follows the leader. It is longer than any fault or election. */
const patienceMs = 30_000

export const timestamps = (run: Run, name: string): Client => {
  const { cluster, rng, world } = run
  const caller = new Caller(run, name)
  return {
    everyMs: 40,
    act: () => {
      const count = rng.between(1, 3)
      const floor = cluster.timestamps.floor()
      caller.call(methods.Tso, { header: caller.header, count }, ({ timestamp }) =>
        cluster.timestamps.onAnswer(world, floor, composeTimestamp(timestamp!.physical, timestamp!.logical), count)
      )
    }
  }
}

/**
 * Requests timestamps with the client of packages/client, which discovers the leader. None of its requests may fail.
 */
export const followingTimestamps = (run: Run): Client => {
  const { cluster, world } = run
  const { clients, rpc, scheduler } = cluster
  const connecting = Effect.flatMap(connectToPd(clients, scheduler, rpc), (connection) =>
    pdClientOver(connection, { timeoutMs: patienceMs, refusedMs: patienceMs })
  )
  const pd = clients.fork(Scope.provide(connecting, Scope.makeUnsafe()))
  let isBusy = false
  return {
    everyMs: 40,
    act: () => {
      if (isBusy) return
      isBusy = true
      const floor = cluster.timestamps.floor()
      const asked = Effect.flatMap(Fiber.join(pd), ({ timestamp }) => timestamp(world.nowMs + patienceMs))
      clients.fork(asked).addObserver((exit) => {
        isBusy = false
        if (exit._tag === "Success") cluster.timestamps.onAnswer(world, floor, exit.value, 1)
        else world.fail(`a client that follows the leader has no timestamp: ${exit.cause}`)
      })
    },
    finish: () => run.until("the client has its last timestamp", () => (isBusy ? "it waits" : undefined))
  }
}

export const ids = (run: Run): Client => {
  const { cluster, rng, world } = run
  const caller = new Caller(run, "ids")
  return {
    everyMs: 80,
    act: () =>
      caller.call(methods.AllocID, { header: caller.header, count: rng.between(1, 8) }, ({ count, header, id }) => {
        if (header?.error === undefined) cluster.ids.onAnswer(world, id, count)
      })
  }
}

/** A client that advances the safe points to timestamps which the scheduler has issued, and reads the safe points. */
export const safePoints = (run: Run): Client => {
  const { cluster, rng, world } = run
  const caller = new Caller(run, "safe points")
  const ofGc = new NeverFalls(world, "the GC safe point")
  const ofTransactions = new NeverFalls(world, "the txn safe point")
  const read = (done = () => {}): void => {
    const [gc, txn] = [ofGc.ask(), ofTransactions.ask()]
    caller.call(methods.GetGCState, { header: caller.header }, ({ gcState, header }) => {
      if (gcState === undefined) return void world.fail(`GetGCState: ${header?.error?.message}`)
      gc(gcState.gcSafePoint)
      txn(gcState.txnSafePoint)
      if (gcState.gcSafePoint > gcState.txnSafePoint) world.fail("the GC safe point is above the txn safe point")
      done()
    })
  }
  return {
    everyMs: 80,
    act: () => {
      const { header } = caller
      const what = rng.below(5)
      if (what === 0) {
        const txn = ofTransactions.ask()
        caller.call(methods.AdvanceTxnSafePoint, { header, target: cluster.timestamps.floor() }, (answer) => {
          if (answer.header?.error === undefined) txn(answer.newTxnSafePoint)
        })
      } else if (what === 1) {
        const gc = ofGc.ask()
        // Sometimes send a lower safe point, which must have no effect.
        const safePoint = rng.chance(0.8) ? ofTransactions.highest : 1n
        caller.call(methods.UpdateGCSafePoint, { header, safePoint }, (answer) => {
          if (answer.header?.error === undefined) gc(answer.newSafePoint)
        })
      } else read()
    },
    finish: () => untilAnswered(run, "the safe points", read)
  }
}
