/** An auditor joins, watches the transfers, and later reads the moment at which it joined. Rows expire. */
import { msOf } from "@reefkv/database"
import { expectEntries, expectSame, letTimePass, until } from "../checks.ts"
import { auditorHistoryMs, serverHistoryMs } from "../Fleet.ts"
import type { Life } from "../live.ts"

export const beginAudit = async (life: Life) => {
  const { fleet, model } = life
  fleet.auditor = await fleet.start("the auditor", fleet.versions[0], auditorHistoryMs)
  life.audit = { timestamp: await fleet.auditor.ask("timestamp"), model: model.copy() }
  await fleet.auditor.ask("watch", { since: life.audit.timestamp })
}

export const readPast = async ({ audit, count, fleet: { auditor } }: Life) => {
  // Without the auditor's history, the owner would collect the versions of that moment meanwhile.
  await letTimePass(auditor, serverHistoryMs * 1.5)
  const past = await auditor.ask("readAll", { timestamp: audit.timestamp })
  expectEntries("the past", past, audit.model.expected(auditor.version, { isPast: true }))
  count("read of the past")
}

export const endAudit = async ({ audit, count, fleet, model }: Life) => {
  const { auditor } = fleet
  // Each transfer writes a receipt and two accounts.
  const expected = 3 * (model.under("receipts/").length - audit.model.under("receipts/").length)
  await until(`the watches have ${expected} changes`, async () => (await auditor.ask("changes")).length >= expected)
  const changes = await auditor.ask("changes")
  expectSame("the number of changes", changes.length, expected)
  for (const [name, some] of Map.groupBy(changes, ({ name }) => name)) {
    const revisions = some.map(({ revision }) => revision)
    expectSame(
      `the order of the changes of ${name}`,
      revisions,
      revisions.toSorted((a, b) => Number(a - b))
    )
    audit.model.write(some.map(({ key, value }) => [key, value]))
    expectSame(`the result of the changes of ${name}`, audit.model.under(`${name}/`), model.under(`${name}/`))
    count("watch")
  }
  await auditor.ask("stopWatching")
  await auditor.close()
  await auditor.process.exit()
  fleet.auditor = undefined
}

/** Rows expire neither early nor late by the store's time, whichever process owns the directory by then. */
export const expire = async ({ count, fleet }: Life, { disturbance, slot, stamp, ttlMs }) => {
  const ask = (type: string, fields?) => fleet.servers[slot].ask(type, fields)
  const earliestMs = msOf(await ask("timestamp")) + ttlMs
  await ask("logIn", { stamp, ttlMs })
  const latestMs = msOf(await ask("timestamp")) + ttlMs
  if (disturbance !== undefined) await fleet.disturb(disturbance)
  await until("the logins expire", async () => {
    const { at, byToken, ids, tries } = await ask("logins", { stamp })
    expectSame("the index of the logins", byToken, ids)
    if (msOf(at) < earliestMs)
      expectSame("before the end, what exists", { ids, tries }, { ids: [stamp, stamp + 1, stamp + 2], tries: 3n })
    if (msOf(at) < latestMs) return false
    expectSame("after the end, what exists", { ids, tries }, { ids: [stamp + 2], tries: 0n })
    return true
  })
  expectSame("the deletion of the last login", await ask("logOut", { id: stamp + 2 }), true)
  count("expiry")
}
