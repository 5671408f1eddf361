/** A data directory that is deleted or unmounted gets a sentence and a link to the guide, and the guide's steps work. */
import { expect, test } from "bun:test"
import { mkdirSync, readFileSync, renameSync, rmSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { sampleOf } from "../../../scripts/sample.ts"
import { freeAddresses } from "../src/testing/freeAddresses.ts"
import { makeWorkplace, startCluster } from "../src/testing/TestCluster.ts"

const section = "A data directory has vanished"
const expectSentence = ({ code, stderr }, directory: string): void => {
  expect(stderr).toContain(`error: the data directory ${directory} has vanished`)
  expect(stderr).toContain(`docs/guide/recovery.md, "${section}"`)
  expect(stderr).not.toMatch(/ at \S+ \(/)
  expect(code).toBe(1)
}

test("the guide has the section", () => {
  expect(readFileSync(join(import.meta.dir, "../../../docs/guide/recovery.md"), "utf8")).toContain(`## ${section}\n`)
})

test.each(sampleOf(["sqlite", "rocksdb"], (engine) => engine === "sqlite"))(
  "a store on %s exits, is refused without its directory, and runs again with it",
  async (engine) => {
    await using cluster = await startCluster({ stores: 1, engine })
    const [store] = cluster.stores
    const aside = `${store.directory}-aside`
    renameSync(store.directory, aside)
    expectSentence(await store.process.ended, store.directory)

    await expect(store.restart()).rejects.toThrow(section)
    rmSync(store.directory, { recursive: true, force: true })
    renameSync(aside, store.directory)
    await store.restart()
    await store.process.waitForLine(new RegExp(`^store ${store.storeId} of cluster`))
  },
  120_000
)

test("a scheduler that keeps running on an unmounted disk logs it", async () => {
  await using cluster = await startCluster({ stores: 0, engine: "sqlite" })
  const { directory, process } = cluster.scheduler
  renameSync(directory, `${directory}-aside`)
  mkdirSync(directory)
  await process.waitForLine(/ERROR the data directory \S+ has vanished/)
  expect(process.isRunning()).toBe(true)
}, 120_000)

test("a start names a link to a disk that is not mounted", async () => {
  await using workplace = makeWorkplace()
  symlinkSync(join(workplace.directory, "unmounted/data"), join(workplace.directory, "link"))
  const directory = join(workplace.directory, "link/scheduler")
  const args = ["--storage.data-dir", directory, "--server.addr", freeAddresses(1)[0]]
  expectSentence(await workplace.start("scheduler", args).ended, directory)
}, 120_000)
