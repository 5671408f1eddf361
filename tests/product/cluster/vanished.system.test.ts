/** A program whose data directory is moved or unmounted gets a sentence and a link to the guide, and the guide's steps work. */
import { expect, test } from "bun:test"
import { renameSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { freeAddresses, makeWorkplace } from "@reefkv/node/testing"
import { open } from "../../../packages/reefkv/src/index.ts"

const link = 'docs/guide/recovery.md, "A data directory has vanished"'

test.each(["an embedded database", "a node"])(
  "%s stops with the link, and opens again when the directory is back",
  async (kind) => {
    await using workplace = makeWorkplace()
    const directory = join(workplace.directory, "app.db")
    const [host] = freeAddresses(1)
    const stopped = Promise.withResolvers<string>()
    const options = {
      isolation: "serializable",
      ...(kind === "a node" && { cluster: { host, peers: host } }),
      onEvent: (event) => {
        if (event.type === "node-stopped") stopped.resolve(event.error.message)
        if (event.type === "damaged") stopped.resolve(event.message)
      }
    }
    const db = await open(directory, options)
    await db.raw.put("a", "1")
    renameSync(directory, `${directory}-aside`)
    const message = await stopped.promise
    await db.close()
    expect(message).toContain(link)
    expect(message).not.toMatch(/ at \S+ \(/)

    renameSync(`${directory}-aside`, directory)
    await using again = await open(directory, options)
    expect(new TextDecoder().decode(await again.raw.get("a"))).toBe("1")
  },
  180_000
)

test("open names a link to a disk that is not mounted", async () => {
  await using workplace = makeWorkplace()
  symlinkSync(join(workplace.directory, "unmounted/data"), join(workplace.directory, "link"))
  for (const path of ["link", "link/app.db"]) await expect(open(join(workplace.directory, path))).rejects.toThrow(link)
}, 120_000)
