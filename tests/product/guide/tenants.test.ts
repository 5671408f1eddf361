/** The recipe of docs/guide/tenants.md on an embedded store. */
import { expect, setDefaultTimeout, test } from "bun:test"
import { virtualStore } from "../virtualStore.ts"
import { checkRecipe, recipe } from "./tenantRecipe.ts"

setDefaultTimeout(60_000)

test("a deleted tenant leaves no key, while other tenants work", async () => {
  await using world = await virtualStore()
  await checkRecipe({ db: world.process(), pause: world.clock.pause, run: (remove) => remove(world.process()) })
})

test("a deletion that crashes after more and more transactions is finished by repeating it", async () => {
  await using world = await virtualStore()
  let crashes = 0
  const run = async (remove): Promise<void> => {
    let left = crashes + 1
    const transaction = (body, options) =>
      left-- > 0 ? world.store.transaction(body, options) : Promise.reject(new Error("crashed"))
    const db = world.process({}, { transaction })
    try {
      await remove(db)
    } catch (error) {
      expect(error.message).toContain("crashed")
      crashes += 1
      await db.close()
      return run(remove)
    }
  }
  await checkRecipe({ db: world.process(), pause: world.clock.pause, run })
  expect(crashes).toBeGreaterThan(8)
})

test("a missing id deletes nothing", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await db.add(["acme", "requests"], 1n)
  await expect(recipe.deleteTenant(db, undefined)).rejects.toMatchObject({ reason: "invalid-key" })
  expect(await db.counters().values()).toEqual([1n])
})
