import { expect, test } from "bun:test"
import { collection, open, queue, unchecked } from "../../../reefkv/src/index.ts"

const timed = (calls: Array<string>) =>
  open({ slowMs: 0, onEvent: (event) => event.type === "slow-call" && calls.push(event.call) })

test("slowMs times the loops over messages and raw keys", async () => {
  const calls: Array<string> = []
  await using db = await timed(calls)
  const mails = db.in(queue("mails", { value: unchecked() }))
  await mails.send("hello")
  await db.raw.put("a", "b")
  const scan = db.raw.scan()
  const lengths: Array<number> = []
  for (const loop of [mails.waiting(), mails.delayed(), mails.running(), mails.dead(), scan.strings(), scan.pages()])
    lengths.push((await Array.fromAsync(loop)).length)
  expect(lengths).toEqual([1, 0, 0, 0, 1, 1])
  expect(calls.join(" ")).toBe("send put waiting delayed running dead scan.strings scan.pages")
})

test("slowMs leaves out the calls that last as long as the program wants", async () => {
  const calls: Array<string> = []
  await using db = await timed(calls)
  const notes = db.in(collection("notes", { key: [Number], value: unchecked() }))
  const watch = notes.watch()
  await notes.load([[1, "a"]])
  await db.lock("report", { ttl: "1m" }, () => {})
  for await (const _ of watch) break
  for await (const _ of db.live(() => 1)) break
  expect(calls).toEqual([])
})
