/** The writers of a secured cluster. */
import { expect, test } from "bun:test"
import { readFileSync, writeFileSync } from "node:fs"
import { freeAddresses } from "@reefkv/node/testing"
import { connect } from "../../../packages/reefkv/src/index.ts"
import { filesIn, makeCertificateSet } from "../../../packages/rpc/src/grpc/certificates/index.ts"
import { signToken } from "../../../packages/rpc/src/index.ts"
import { following, rowsIn } from "./archiveChecks.ts"
import { makePrograms } from "./programs.ts"
import { order } from "./shop.ts"

const timeoutMs = 180_000

test(
  "a separate scheduler and --follow work with TLS, rights and tokens",
  async () => {
    await using programs = makePrograms()
    await makeCertificateSet(programs.at("tls"), { hosts: [], clients: [], days: 365 })
    const { ca, cert, key } = filesIn(programs.at("tls"), "server")
    const signer = filesIn(programs.at("tls"), "token")
    writeFileSync(programs.at("rights.toml"), "")
    const security = {
      REEFKV_SECURITY_CA_PATH: ca,
      REEFKV_SECURITY_CERT_PATH: cert,
      REEFKV_SECURITY_KEY_PATH: key,
      REEFKV_SECURITY_TOKEN_KEY_PATH: signer.cert,
      REEFKV_SECURITY_RIGHTS_PATH: programs.at("rights.toml")
    }
    const [pd] = freeAddresses(1)
    const scheduler = programs.reefkv(
      `scheduler --server.addr ${pd} --schedule.max-replicas 1 --backup.to own`.split(" "),
      security
    )
    const store = programs.reefkv(
      `store --server.addr 127.0.0.1:0 --server.status-addr 127.0.0.1:0 --pd.endpoints ${pd}`.split(" "),
      security
    )
    await store.waitForLine(/listening/)
    const tokenWith = (rights) =>
      signToken(readFileSync(signer.key, "utf8"), { sub: "shop", exp: Date.now() / 1_000 + 3_600, rights })
    const token = tokenWith({ write: [".."] })
    await using db = await connect(pd, { tls: { ca }, token })
    await order(db)
    await following(db)

    const as = (given) => ["--pd", pd, "--ca", ca, "--token", given]
    const admin = as(tokenWith({ admin: true }))
    const follow = programs.reefkv(["ctl", ...admin, "backup", "followed", "--follow"])
    await follow.waitForLine(/following/)
    await order(db)
    expect(await follow.stop()).toMatchObject({ code: 0, stderr: expect.stringContaining("has all changes") })
    expect(await rowsIn(programs.at("followed"))).toBe(2)
    expect(await programs.ctl(...as(token), "status")).toEqual({
      code: 1,
      text: expect.stringContaining("Start `ctl backup --follow` again")
    })
    expect(await programs.ctl(...as(token), "backup", "followed", "--forget")).toMatchObject({ code: 1 })
    expect(await programs.ctl(...admin, "backup", "followed", "--forget")).toMatchObject({ code: 0 })

    await order(db)
    expect(await scheduler.stop()).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("has all acknowledged writes")
    })
    expect(await rowsIn(programs.at("own"))).toBe(3)
  },
  timeoutMs
)
