/** Writes: one after the other, from many callers at once, and while servers end. */

import { accept, expectSame, inVersion, perform } from "../checks.ts"
import type { Life } from "../live.ts"

export const writes = async (life: Life, step) => {
  for (const { slot, write } of step.writes) await perform(life, life.fleet.servers[slot], write)
}

/**
 * Each lane is a caller with its own space. The disturbance comes after `step.after` answers. Only in a server that ends may the
 * outcome of a call be unknown. The data then shows whether that call was applied: whole and once, or not at all.
 */
export const storm = async (life: Life, step) => {
  const { count, fleet, model } = life
  const disturb = step.disturbance && (await fleet.prepare(step.disturbance))
  const moment = Promise.withResolvers<void>()
  const uncertain = []
  let answers = 0
  const runLane = async (lane, i: number) => {
    const server = fleet.servers[i % fleet.servers.length]
    for (const planned of lane) {
      if (server.isLeaving) return
      const write = inVersion(server.version, planned)
      const answer = await server.attempt(write)
      const reason = answer.error?.reason
      if (reason === "closed" && server.isLeaving) return
      if ((reason === "killed" || reason === "undetermined") && server.isLeaving) return void uncertain.push(write)
      accept(life, server, write, answer)
      if (++answers === step.after) moment.resolve()
    }
  }
  await Promise.all([...step.lanes.map(runLane), disturb && moment.promise.then(disturb)])
  await fleet.fill()
  if (uncertain.length === 0) return

  const [reader] = fleet.servers
  await reader.ask("barrier")
  const found = await reader.ask("readAll")
  for (const write of uncertain) {
    const { writes } = model.outcomeOf(write)
    const after = model.copy()
    after.write(writes)
    const key = writes[0]?.[0]
    const isApplied = key !== undefined && Bun.deepEquals(found[key], after.expected(reader.version)[key])
    if (isApplied) model.write(writes)
    count("call with an unknown outcome")
  }
}

/** A guest's transaction stays open while the owner ends. */
export const transactionOverTakeover = async (life: Life, { how, transfer }) => {
  const { fleet } = life
  const guest = await fleet.guest()
  await guest.ask("beginTransfer", { transfer })
  if ((await fleet.owner()) !== undefined) await fleet.disturb({ how, who: "owner" })
  const runs = await guest.ask("commitTransfer")
  accept(life, guest, transfer, {})
  expectSame("the number of runs of the transaction", runs, 1)
}
