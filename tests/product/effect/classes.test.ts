/** A read returns a plain object, so a class is stored only if its type promises no getter. */
import { expect, test } from "bun:test"
import { Schema } from "effect"
import { Schema as Schema3 } from "effect3"
import { Schema as Schema41 } from "effect41"
import { z } from "zod"
import { collection, open } from "../../../packages/reefkv/src/index.ts"

const withGetter = (Base) =>
  class extends Base {
    get isLocked() {
      return this.failures >= 3
    }
  }

const ofEffect = (S, standard) => (decorate) => {
  const Account = decorate(S.Class("Account")({ failures: S.Number }))
  return standard(S.Struct({ accounts: S.Array(Account) }))
}
const ofZod = (decorate) => {
  const Account = decorate(class {})
  const account = z.object({ failures: z.number() }).transform((fields) => Object.assign(new Account(), fields))
  return z.object({ accounts: z.array(account) })
}

test.each([
  ["Effect", ofEffect(Schema, Schema.toStandardSchemaV1)],
  ["Effect 4.1", ofEffect(Schema41, Schema41.toStandardSchemaV1)],
  ["Effect 3", ofEffect(Schema3, Schema3.standardSchemaV1)],
  ["zod", ofZod]
])("%s: a class with a getter is refused, and one without is stored", async (_, schemaOf) => {
  await using db = await open()
  const row = { accounts: [{ failures: 5 }] }
  const plain = db.in(collection("plain", { key: [String], value: schemaOf((Base) => class extends Base {}) }))
  await plain.put("ada", row)
  expect(await plain.get("ada")).toEqual(row)

  const computed = db.in(collection("computed", { key: [String], value: schemaOf(withGetter) }))
  await expect(computed.put("ada", row)).rejects.toThrow("accounts.0: the inherited property isLocked would be lost")
  expect(await computed.count()).toBe(0)
})
