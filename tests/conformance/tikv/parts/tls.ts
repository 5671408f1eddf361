/** PD, TiKV and our clients, all with the certificates of `ctl certs`. */
import { equal, match } from "node:assert/strict"
import { join } from "node:path"
import { makeWorkplace } from "@reefkv/node/testing"
import { connect } from "reefkv"
import { ctl as localCtl } from "../../cluster.ts"
import { check, reasonOf, runPart } from "../checks.ts"
import { ctl, startCluster } from "../clients.ts"
import { runFeatures } from "../features/sweep.ts"
import { pemFiles } from "../PdApi.ts"

await runPart(async () => {
  await using workplace = makeWorkplace()
  const certificates = join(workplace.directory, "certificates")
  await localCtl("certs", certificates)
  await using cluster = await startCluster({ certificates })
  const names = ["transactions", "lists", "watches", "jobs", "sql", "counters", "incremental-backup"]
  await check(names.join(", "), () => runFeatures(cluster, "tls", names))
  await check("ctl", async () => {
    match(await ctl(cluster, "stores"), new RegExp(cluster.stores[0]!.address))
    match(await ctl(cluster, "collections"), /^tls/m)
    await ctl(cluster, "status")
  })
  await check("a client without TLS or without a certificate cannot connect", async () => {
    for (const options of [{}, { tls: { ca: pemFiles(certificates, "client").ca } }])
      equal(await reasonOf(connect(cluster.address, { ...options, connectTimeoutMs: 3_000 })), "unavailable")
  })
})
