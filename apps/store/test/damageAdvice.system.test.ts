/** An error about one row or page has no advice while it only halts a replica. If it ends a process, it must have one. */
import { expect, test } from "bun:test"
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { awaitReplicated, freeAddresses, type Member, startCluster } from "@reefkv/node/testing"
import { damageLeaf, loseValues } from "../../../packages/engine-sqlite/src/testingBlocks.ts"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"

const testTimeoutMs = scaled(120_000)
const advice =
  "; restore the store from its peers: if every region has a quorum without it, start it with a new directory"

/** Damages data.db, and returns the error of the next start. */
const refusalAfter = async (member: Member, damage: (path: string) => void) => {
  const path = join(member.directory, "data.db")
  const intact = readFileSync(path)
  damage(path)
  await expect(member.restart()).rejects.toThrow("corrupt")
  const { code, stderr } = await member.process.awaitEnd()
  expect(code).toBe(1)
  writeFileSync(path, intact)
  return stderr
}

const flipLeaf = (path: string) => expect(damageLeaf(path, "raft", Buffer.from("store/ident"), "flip")).toBe(true)

test(
  "a store that a corrupt page or record stops says to replace it, and that works",
  async () => {
    await using cluster = await startCluster({ stores: 3, engine: "sqlite" })
    await awaitReplicated(cluster.stores)
    const store = cluster.stores[0]
    await store.stop()
    expect(await refusalAfter(store, flipLeaf)).toContain(`missing or outdated${advice}`)
    expect(await refusalAfter(store, (path) => loseValues(path, "store/ident"))).toContain(
      `checksum does not match${advice}`
    )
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
    const refusal = await refusalAfter(cluster.scheduler, (path) => loseValues(path, "scheduler/cluster-id"))
    expect(refusal).toMatch(/checksum does not match; restore .* see docs\/guide\/recovery\.md/)
  },
  testTimeoutMs
)
