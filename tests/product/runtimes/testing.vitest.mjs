import { collection, unchecked } from "reefkv"
import { databaseForEachTest } from "reefkv/testing"
import { afterEach, beforeEach, expect, test } from "vitest"

const users = collection("users", { key: [Number], value: unchecked(), unique: ["email"] })
const db = databaseForEachTest({ beforeEach, afterEach })

for (const name of ["first", "second"]) {
  test(`the ${name} test has an empty database`, async () => {
    expect(await db.in(users).list().toArray()).toEqual([])
    await db.in(users).insert([1], { name, email: "ada@x.org" })
    expect(await db.in(users).get(1)).toMatchObject({ name })
  })
}
