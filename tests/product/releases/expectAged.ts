import { expect } from "bun:test"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { agedDefinitions, people } from "./agedSample.ts"
import { isFrom } from "./archives.ts"

const valuesOf = async (list) => (await list.toArray()).map(([, value]) => value)

/** Reads what `writeAged` has written, and works off its messages. */
export const expectAged = async (db, archive: string) => {
  const defined = agedDefinitions(reefkv, isFrom("0.14", archive))
  const table = db.in(defined.people)
  expect(await table.list().toArray()).toEqual(people.map((person, i) => [[i], person]))
  expect(await valuesOf(table.listBy("joined"))).toEqual(people.toReversed())
  expect(await valuesOf(table.by(["team", "joined"], ["red"]))).toEqual(
    people.filter(({ team }) => team === "red").toReversed()
  )
  expect(await table.put([99], people[0]).catch((error) => error)).toMatchObject({ reason: "taken", field: "login" })
  expect(await table.update([0], (person) => ({ ...person, team: "green" }))).toEqual({ ...people[0], team: "green" })
  expect(await table.by(["team", "joined"], ["green"]).count()).toBe(1)

  const letters = db.in(defined.letters)
  const dead = await Array.fromAsync(letters.dead())
  expect(dead).toMatchObject([
    { value: { recipient: "dead" }, attempts: 1, error: expect.stringContaining("no such mailbox") }
  ])
  expect(await letters.resend(dead[0].id)).toBe(true)
  const attempts = {}
  const all = Promise.withResolvers<void>()
  const consumer = letters.consume(({ attempt, value }) => {
    attempts[value.recipient] = attempt
    if (Object.keys(attempts).length === 3) all.resolve()
  })
  await all.promise
  await consumer.stop()
  // From 8d504068 on, `close` gives a running job back without counting its attempt. The nodes' client was closed too.
  const wasGivenBack = !archive.startsWith("4f46eaab") && !archive.endsWith("aged-killed")
  expect(attempts).toEqual({ running: wasGivenBack ? 1 : 2, waiting: 1, dead: 1 })
}
