/** The person on call finds a stuck queue of a secured cluster, and clears it with `ctl`. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { startLocalCluster } from "@reefkv/node"
import { awaitCondition, quickStoreFlags } from "@reefkv/node/testing"
import { Effect, Exit, Scope } from "effect"
import { connect, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { filesIn, makeCertificateSet } from "../../../packages/rpc/src/grpc/certificates/index.ts"
import { signToken } from "../../../packages/rpc/src/index.ts"
import { ctlAt } from "../queueCommands.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-stuck-"))
const scope = Scope.makeUnsafe()

afterAll(async () => {
  await Effect.runPromise(Scope.close(scope, Exit.void))
  rmSync(folder, { recursive: true })
}, 60_000)

test("the metrics and the status name a queue, and a purge needs its count and the right to write", async () => {
  await makeCertificateSet(folder, { hosts: [], clients: [], days: 365 })
  const [{ ca, cert, key }, signer] = [filesIn(folder, "server"), filesIn(folder, "token")]
  const flags = {
    "security.ca-path": ca,
    "security.cert-path": cert,
    "security.key-path": key,
    "security.token-key-path": signer.cert
  }
  const { schedulerAddress } = await startLocalCluster({
    stores: 1,
    engine: "memory",
    directory: join(folder, "data"),
    port: 0,
    schedulerFlags: flags,
    storeFlags: { ...quickStoreFlags, "storage.api-version": "dual", ...flags },
    onStoreEvent: () => {},
    onSchedulerEvent: () => {}
  }).pipe(Scope.provide(scope), Effect.runPromise)
  const [admin, writer, reader] = [{ admin: true }, { "write-queues": ["fax"] }, { "read-queues": ["fax"] }].map(
    (rights) => signToken(readFileSync(signer.key, "utf8"), { sub: "shop", exp: Date.now() / 1_000 + 3_600, rights })
  )
  const ctl = (token, line) => ctlAt(schedulerAddress, "--ca", ca, "--token", token, ...line.split(" "))
  await using db = await connect(schedulerAddress, { tls: { ca }, token: writer })
  const fax = db.in(queue("fax", { value: unchecked() }))
  for (const id of ["a", "b"]) await fax.send("hello", { id })
  await fax.send("later", { id: "c", delay: "1d" })
  await fax.pause()

  await awaitCondition("the metrics name the queue", async () => {
    const options = { headers: { authorization: `Bearer ${reader}` }, tls: { ca: readFileSync(ca, "utf8") } }
    const text = await (await fetch(`https://${schedulerAddress}/metrics`, options)).text()
    return text.includes('reefkv_queue_paused{queue="fax"} 1') ? true : undefined
  })
  expect(await ctl(admin, "status")).toContain('queue     "fax": paused, the oldest message has waited')
  expect(await ctl(reader, "status")).toContain("stores    1 of 1")
  expect((await ctl(reader, "queue waiting fax")).match(/(?<=^id +)\w/gm)).toEqual(["a", "b"])

  for (const line of ["purge fax --count 2", "run-now fax c", "cancel fax c"])
    expect(await ctl(reader, `queue ${line}`)).toContain("permission denied")
  for (const line of ["purge fax", "purge fax --count 1"]) {
    expect(await ctl(writer, `queue ${line}`)).toContain('"fax" has 2 waiting messages, and nothing was deleted')
  }
  expect(await ctl(writer, "queue purge fax --count 2")).toBe('Purged 2 waiting messages of "fax".')
  expect(await ctl(writer, "queue run-now fax c")).toBe('The message "c" of "fax" is due now.')
  expect(await fax.counts()).toMatchObject({ waiting: 1, delayed: 0 })

  for (const delay of ["0s", "1d"]) await fax.send("hello", { group: "ada", delay })
  expect(await ctl(reader, "queue purge fax --group ada --count 2")).toContain("permission denied")
  expect(await ctl(writer, "queue purge fax --group ada")).toContain(
    'the group "ada" of "fax" has 2 waiting or delayed messages, and nothing was deleted'
  )
  expect(await ctl(writer, "queue purge fax --group ada --count 2")).toBe(
    'Purged 2 messages of the group "ada" of "fax".'
  )
  expect(await ctl(writer, "queue cancel fax c")).toBe('Cancelled "c" of "fax".')
  expect(await fax.counts()).toMatchObject({ waiting: 0, delayed: 0 })
}, 120_000)
