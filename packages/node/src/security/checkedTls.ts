/**
 * The certificates of a server, with a check before each renewal. Open connections hide a bad certificate until a
 * restart, so a new certificate is used only if peers and clients would accept it wherever they accept the old one.
 *
 * - The first certificate is always used, because there is no other. Its faults are only reported.
 * - A changed CA file is always used, because removing a CA revokes its certificates.
 * - The check is repeated when a file or a rule's result changes, and when one of the certificates becomes valid or expires.
 *
 * `current` starts the check and does not wait for it. `watchSecurity` calls `current` every second.
 */
import { X509Certificate } from "node:crypto"
import type { Certificates, Tls } from "@reefkv/rpc"
import { certificatesIn, certificatesOf } from "@reefkv/rpc"
import type { Notice } from "@reefkv/scheduler"
import { Effect, References } from "effect"
import { addedFaults, type Fault, faultsOf } from "./certificateFaults.ts"
import { addressProblem } from "./securityNotices.ts"

/** Returns why others would refuse the certificate, or undefined. */
export type CertificateRule = (certificate: X509Certificate) => string | undefined

export interface CheckedTls extends Tls {
  /** Adds a rule that a new certificate must meet if the old one meets it. */
  readonly addRule: (rule: CertificateRule) => void
  readonly notices: () => ReadonlyArray<Notice>
  /** Resolves when the files, as they are now, have been checked. */
  readonly checked: () => Promise<void>
}

/** The runtime's clock has whole seconds, so the check is repeated this long after a start or an end too. */
const roundingMs = 1_500

/** Returns the times at which the result of a check can change. */
const turningTimesOf = (...pems: ReadonlyArray<string | undefined>): ReadonlyArray<number> =>
  pems
    .flatMap((pem) => certificatesIn(pem))
    .flatMap(({ validFrom, validTo }) => [Date.parse(validFrom), Date.parse(validTo)])
    .flatMap((ms) => [ms, ms + roundingMs])

const leafOf = ({ cert = "" }: Certificates) => new X509Certificate(cert)
const textsOf = (faults: ReadonlyArray<Fault>) => faults.map(({ text }) => text)
const noticesOf = (start: string, reasons: ReadonlyArray<string>, advice: string): ReadonlyArray<Notice> =>
  reasons.length === 0 ? [] : [{ kind: "unusable-file", text: `${start}: ${[...new Set(reasons)].join("; ")}`, advice }]

export interface CheckedServer {
  /** Where others reach this process. */
  readonly address: string
  readonly certPath: string
  /**
   * True for a standalone scheduler. It has no peers, so it can work without `clientAuth`, and with a CA file that
   * trusts only its clients. The faults that it starts with are therefore only logged.
   */
  readonly isAlone: boolean
}

export const makeCheckedTls = Effect.fnUntraced(function* (
  files: Tls,
  { address, certPath, isAlone }: CheckedServer
): Effect.fn.Return<CheckedTls> {
  const context = yield* Effect.context<never>()
  const log = (line: Effect.Effect<void>) =>
    Effect.runForkWith(context)(Effect.provideService(line, References.LogToStderr, true))
  const rules: Array<CertificateRule> = [(one) => addressProblem(one, address)]
  let used = files.current()
  let notices: ReadonlyArray<Notice> = []
  let last: { readonly offered: Certificates; readonly times: ReadonlyArray<number>; readonly atMs: number } | undefined
  let running: Promise<void> | undefined
  let tolerated: ReadonlyArray<Fault> | undefined
  /** The rules that hold the offered certificate back. Their results can change while the files do not. */
  let broken: ReadonlyArray<() => string | undefined> = []

  const report = (next: ReadonlyArray<Notice>) => {
    for (const { advice, text } of next) {
      if (!notices.some((one) => one.text === text)) log(Effect.logError(`${text}. ${advice}`))
    }
    notices = next
  }

  const take = (next: Certificates) => {
    if (next.ca === used.ca && next.cert === used.cert && next.key === used.key) return
    const [before = [], after = []] = [used, next].map((one) => leafOf(one).subjectAltName?.split(", "))
    used = next
    log(Effect.logInfo("the certificates have changed; new connections use the new ones"))
    const dropped = before.filter((host) => !after.includes(host))
    if (dropped.length > 0) log(Effect.logWarning(`the new certificate no longer names ${dropped.join(", ")}`))
  }

  const check = async (offered: Certificates) => {
    const isRenewal = offered.cert !== used.cert
    const old = isRenewal ? certificatesOf({ ca: offered.ca, cert: used.cert, key: used.key }) : offered
    const ofOld = await faultsOf(old)
    const ofOffered = isRenewal ? await faultsOf(offered) : ofOld
    // The files may have changed during the handshakes. The next check decides then.
    if (files.current() !== offered) return
    const [oldLeaf, leaf] = [leafOf(old), leafOf(offered)]
    broken = rules.flatMap((rule) =>
      rule(oldLeaf) === undefined && rule(leaf) !== undefined ? [() => rule(leaf)] : []
    )
    const reasons = [...textsOf(addedFaults(ofOld, ofOffered)), ...broken.flatMap((rule) => rule() ?? [])]
    const isRefused = reasons.length > 0
    take(isRefused ? old : offered)
    // `watchSecurity` reports an expiry. Without a CA file, this process cannot know which roots its clients trust.
    const ofUsed = (isRefused ? ofOld : ofOffered).filter(
      ({ cause }) => cause !== "end" && (cause !== "trust" || offered.ca !== undefined)
    )
    if (tolerated === undefined) {
      tolerated = isAlone ? ofUsed : []
      for (const text of new Set(textsOf(tolerated))) log(Effect.logWarning(`others may refuse ${certPath}: ${text}`))
    }
    const untolerated = addedFaults(tolerated, ofUsed)
    report([
      ...noticesOf(
        `the new certificate in ${certPath} is not used, because peers or clients would refuse it`,
        reasons,
        "The previous certificate stays in use until the new one is corrected or becomes valid. Do not restart the process before that."
      ),
      ...noticesOf(
        "peers or clients with this process's CAs refuse the certificate in use",
        textsOf(untolerated),
        "New connections can fail. Correct the file of security.cert-path or security.ca-path before you restart another process."
      )
    ])
  }

  const look = () => {
    const offered = files.current()
    if (offered.cert === used.cert) take(offered)
    // The runtime verifies by the machine's clock, so this must not use Effect's.
    const atMs = Date.now()
    const before = last
    const isChecked = before?.offered === offered && before.times.every((ms) => ms <= atMs === ms <= before.atMs)
    if ((isChecked && broken.every((rule) => rule() !== undefined)) || running !== undefined) return
    last = { offered, atMs, times: turningTimesOf(offered.ca, offered.cert, used.cert) }
    running = check(offered)
      .catch((error) => {
        // Repeat the check at the next look.
        last = undefined
        report(noticesOf(`${certPath} cannot be checked`, [String(error)], "The previous certificate stays in use."))
      })
      .finally(() => {
        running = undefined
      })
  }

  return {
    current: () => {
      look()
      return used
    },
    problems: () => files.problems?.() ?? [],
    addRule: (rule) => {
      rules.push(rule)
    },
    notices: () => notices,
    checked: async () => {
      await running
      look()
      await running
    }
  }
})
