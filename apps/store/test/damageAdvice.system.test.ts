/** An error about one row or page has no advice while it only halts a replica. If it ends a process, it must have one. */
import { expect, test } from "bun:test"
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { awaitReplicated, freeAddresses, type Member, startCluster } from "@reefkv/node/testing"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"

const testTimeoutMs = scaled(120_000)
const pageBytes = 4_096
const advice =
  "; restore the store from its peers: if every region has a quorum without it, start it with a new directory"

/** Changes the page that has `text`, and returns the error of the next start. */
const refusalAfter = async (member: Member, text: string, damage: (page: Buffer, textEnd: number) => void) => {
  const path = join(member.directory, "data.db")
  const intact = readFileSync(path)
  const file = Buffer.from(intact)
  const at = file.indexOf(text)
  expect(at).toBePositive()
  const page = file.subarray(at - (at % pageBytes)).subarray(0, pageBytes)
  damage(page, page.indexOf(text) + text.length)
  writeFileSync(path, file)
  await expect(member.restart()).rejects.toThrow("corrupt")
  const { code, stderr } = await member.process.awaitEnd()
  expect(code).toBe(1)
  writeFileSync(path, intact)
  return stderr
}

/** A scan then meets intact rows in the wrong order, as it does below an outdated interior page. */
const swapFirstCells = (page: Buffer): void => {
  const [first, second] = [page.readUInt16BE(8), page.readUInt16BE(10)]
  page.writeUInt16BE(second, 8)
  page.writeUInt16BE(first, 10)
}
/** The checksum follows the key, and the value follows the checksum. */
const flipValue = (page: Buffer, keyEnd: number): void => {
  page[keyEnd + 9] ^= 1
}

test(
  "a store that a corrupt page or record stops says to replace it, and that works",
  async () => {
    await using cluster = await startCluster({ stores: 3, engine: "sqlite" })
    await awaitReplicated(cluster.stores)
    const store = cluster.stores[0]
    await store.stop()
    expect(await refusalAfter(store, "store/ident", swapFirstCells)).toContain(`keys of raft is corrupt${advice}`)
    expect(await refusalAfter(store, "store/ident", flipValue)).toContain(`checksum does not match${advice}`)
    rmSync(store.directory, { recursive: true })
    // Unlike a node, a store does not take over the address of its predecessor.
    const [address] = freeAddresses(1)
    await store.restart({ "server.addr": address })
    expect(store.address).toBe(address)
  },
  testTimeoutMs
)

test(
  "a scheduler that a corrupt record stops says what to do",
  async () => {
    await using cluster = await startCluster({ stores: 0, engine: "sqlite" })
    await cluster.scheduler.stop()
    const refusal = await refusalAfter(cluster.scheduler, "scheduler/cluster-id", flipValue)
    expect(refusal).toMatch(/checksum does not match; restore .* see docs\/guide\/recovery\.md/)
  },
  testTimeoutMs
)
