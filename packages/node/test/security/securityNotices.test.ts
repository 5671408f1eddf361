/** What a process reports of its certificates: their end, a missing address, and broken files. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { loadIssuer, makeTls } from "@reefkv/rpc"
import { layerNotices, Notices } from "@reefkv/scheduler"
import { Effect, Logger } from "effect"
import { TestClock } from "effect/testing"
import { watchSecurity } from "../../src/security/securityNotices.ts"

const dayMs = 86_400_000
const folder = mkdtempSync(join(tmpdir(), "reefkv-notices-"))
afterAll(() => rmSync(folder, { recursive: true }))

const { issue, makeAuthority } = await loadIssuer()
const authority = await makeAuthority("ours", 100)
const own = await issue(authority, { name: "server", hosts: ["10.0.0.1", "::1"], days: 40 })

/** The notices and the log of a process that starts so many days from now, after `change` of its files. */
const reportOf = ({ address = "10.0.0.1:2379", ca = authority.cert, change = () => {}, days = 0, pair = own }) => {
  const files = { ca: join(folder, "ca.pem"), cert: join(folder, "cert.pem"), key: pair.key }
  writeFileSync(files.ca, ca)
  writeFileSync(files.cert, pair.cert)
  const log = []
  return Effect.gen(function* () {
    const tls = yield* makeTls(files)
    // Without a sleeping fiber the clock can jump.
    yield* TestClock.setTime(Date.now() + days * dayMs)
    yield* watchSecurity({ tls, address, endWarningMs: 28 * dayMs, ofRights: () => [] })
    change(files)
    yield* TestClock.adjust(3_000)
    return {
      log,
      tls,
      notices: (yield* Notices).all().map(({ kind, text }) => `${kind}: ${text.replace(/,? at \d.*/, "")}`)
    }
  }).pipe(
    Effect.scoped,
    Effect.provide([
      layerNotices(),
      TestClock.layer(),
      Logger.layer([Logger.make(({ logLevel }) => log.push(logLevel))])
    ]),
    Effect.runPromise
  )
}

test.each([
  [11, [], []],
  [13, ['certificate-ends: the certificate of "server" ends within 27 days'], ["Warn"]],
  [37, ['certificate-last-days: the certificate of "server" ends within 3 days'], ["Error"]],
  [41, ['certificate-last-days: the certificate of "server" has ended'], ["Error"]]
])("after %d of 40 days the status has %j, and the log has it once", async (days, notices, log) => {
  expect(await reportOf({ days })).toMatchObject({ notices, log })
})

test("a certificate that lives for a day is urgent only in its last hours", async () => {
  const pair = await issue(authority, { name: "server", hosts: ["10.0.0.1"], days: 1 })
  const kindAfter = async (days) => (await reportOf({ pair, days })).notices[0].split(":")[0]
  expect([await kindAfter(0.7), await kindAfter(0.95)]).toEqual(["certificate-ends", "certificate-last-days"])
})

test("the end of the authority counts, unless it was renewed or has not signed the certificate", async () => {
  const short = await makeAuthority("short", 2)
  const pair = await issue(short, { name: "server", hosts: ["10.0.0.1"], days: 365 })
  const text = 'the certificate of the authority "short" ends within 2 days'
  expect((await reportOf({ pair, ca: authority.cert + short.cert })).notices).toEqual([
    `certificate-last-days: ${text}`
  ])
  expect((await reportOf({ ca: authority.cert + short.cert })).notices).toEqual([`certificate-ends: ${text}`])
  expect((await reportOf({ ca: authority.cert + short.cert, days: 3 })).notices).toEqual([])
  const renewed = await makeAuthority("short", 100, short.key)
  expect((await reportOf({ pair, ca: short.cert + renewed.cert })).notices).toEqual([])
})

test("a certificate without the advertised address is reported until it is replaced", async () => {
  const address = "10.0.0.2:2379"
  expect(await reportOf({ address })).toMatchObject({
    notices: [expect.stringContaining("unusable-file: the certificate is not for the address 10.0.0.2, but for")],
    log: ["Error"]
  })
  const { cert } = await issue(authority, { name: "server", hosts: ["10.0.0.2"], days: 40, key: own.key })
  expect((await reportOf({ address, change: (files) => writeFileSync(files.cert, cert) })).notices).toEqual([])
  for (const fine of ["[::1]:2379", "0.0.0.0:2379"]) expect((await reportOf({ address: fine })).notices).toEqual([])
})

test("an authority is removed although the own certificate is broken", async () => {
  const other = await makeAuthority("other", 100)
  const { notices, tls } = await reportOf({
    ca: authority.cert + other.cert,
    change: (files) => {
      writeFileSync(files.cert, "half")
      writeFileSync(files.ca, authority.cert)
    }
  })
  expect(tls.current()).toMatchObject({
    ca: expect.not.stringContaining(other.cert),
    cert: expect.stringContaining(own.cert)
  })
  expect(notices).toEqual([expect.stringMatching(/^unusable-file: .*cert\.pem has no certificate/)])
})

test("a client warns of its own certificate before it connects", async () => {
  const warnings = []
  const tls = { ca: authority.cert, ...(await issue(authority, { name: "shop", days: 20 })) }
  // An option that is refused ends the call before any connection.
  await connect("127.0.0.1:1", { tls, batchMax: 0, onCertificateWarning: (text) => warnings.push(text) }).catch(String)
  expect(warnings).toEqual([expect.stringContaining('the certificate of "shop" ends within 20 days')])
})
