/**
 * A compressed and merged archive that one container has handed to the next. Its data has indexes with options and a default, and
 * a paused queue with priorities and groups. The rules of sample.ts hold here too. The first release that can write it is 8e2259ae.
 */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { z } from "zod"

const member = z.object({ name: z.string(), leftAt: z.number().nullish() })
const indexes = { unique: [{ on: "name", ignoreCase: true }], index: [{ on: "leftAt", nulls: true }] }

export const handoverDefinitions = ({ collection, queue, unchecked }) => ({
  membersWithoutPlan: collection("members", { key: [Number], value: member, ...indexes }),
  members: collection("members", {
    key: [Number],
    value: member.extend({ plan: z.string().default("free") }),
    ...indexes,
    index: [...indexes.index, "plan"]
  }),
  ticks: collection("ticks", { key: [Number], value: unchecked() }),
  imports: queue("imports", { value: unchecked() })
})

/** Each is an object of the log, and 200 of these are merged. */
export const tickCount = 240

/** Fills the folders `old`, `new` and `archive`. */
export const writeHandover = async (reefkv, directory: string): Promise<void> => {
  const { imports, members, membersWithoutPlan, ticks } = handoverDefinitions(reefkv)
  const backup = { to: join(directory, "archive"), restoreIfEmpty: true }
  await using old = await reefkv.open(join(directory, "old"), { backup })
  await old.in(membersWithoutPlan).put([1], { name: "Ada" })
  await old.indexed(members)
  await old.in(members).put([2], { name: "Bob", leftAt: 7, plan: "paid" })
  await old.in(imports).send("low", { priority: -5 })
  for (const name of ["a1", "a2", "b1", "b2"]) await old.in(imports).send(name, { group: name[0] })
  for (let tick = 0; tick < tickCount; tick++) {
    await old.in(ticks).put([tick], tick)
    await Bun.sleep(1_000)
  }
  if (!existsSync(join(backup.to, "merged"))) throw new Error("the log was not merged")
  await old.raw.put("token", "raw")

  await using next = await reefkv.open(join(directory, "new"), { backup })
  // From 0.14 on, the holder keeps the archive until it closes.
  await old.close()
  await next.in(membersWithoutPlan).put([3], { name: "Eve", leftAt: null })
  await next.in(imports).send("urgent", { priority: 10 })
  await next.in(imports).pause()
}
