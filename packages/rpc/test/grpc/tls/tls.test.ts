import { expect, test } from "bun:test"
import { mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect } from "effect"
import { loadIssuer } from "../../../src/grpc/certificates/index.ts"
import { makeTls } from "../../../src/grpc/tls/Tls.ts"

test("a certificate's file that cannot be looked at changes nothing, and later changes are noticed", async () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-tls-"))
  try {
    const { makeAuthority } = await loadIssuer()
    const ca = join(folder, "ca.pem")
    writeFileSync(ca, (await makeAuthority("first", 1)).cert)
    const tls = await Effect.runPromise(makeTls({ ca }))
    const first = tls.current()
    rmSync(ca)
    // A link to itself. For other users than root, a folder without permission does the same.
    symlinkSync(ca, ca)
    expect(tls.current()).toBe(first)
    rmSync(ca)
    const { cert } = await makeAuthority("second", 1)
    writeFileSync(ca, cert)
    expect(tls.current().ca).toBe(cert)
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test("an expired certificate is refused at the start, and does not replace a valid one", async () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-tls-"))
  try {
    const { issue, makeAuthority } = await loadIssuer()
    const authority = await makeAuthority("ours", 1)
    const files = { cert: join(folder, "server.pem"), key: join(folder, "server-key.pem") }
    const write = async (days: number) => {
      const { cert, key } = await issue(authority, { name: "server", days })
      // A new file is noticed also if it has the size and the time of the old one.
      writeFileSync(`${files.cert}.new`, cert)
      renameSync(`${files.cert}.new`, files.cert)
      writeFileSync(files.key, key)
    }
    await write(1)
    const tls = await Effect.runPromise(makeTls(files))
    const valid = tls.current()
    await write(-0.01)
    expect(tls.current() === valid).toBe(true)
    const { message } = await Effect.runPromise(Effect.flip(makeTls(files)))
    expect(message).toStartWith(`the certificate in ${files.cert} expired at `)
  } finally {
    rmSync(folder, { recursive: true })
  }
})
