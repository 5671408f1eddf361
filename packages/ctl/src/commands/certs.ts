/** `certs`: creates the TLS certificates for a cluster. It needs no other program and does not contact a cluster. */

import { X509Certificate } from "node:crypto"
import { existsSync } from "node:fs"
import { isIP } from "node:net"
import { hostname } from "node:os"
import { textFlag } from "@reefkv/node"
import { authorityDays, filesIn, makeCertificateSet, readPem } from "@reefkv/rpc"
import { counted, messageOf } from "@reefkv/wire"
import { Console, Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { switchFlag } from "../flags.ts"
import { print } from "../root.ts"
import { table } from "../table.ts"

const daysDefault = 365
/**
 * Client names are also used as file names. A name must not end in `-key`, because `NAME-key.pem` is the key file of
 * `NAME`.
 */
const clientName = /^[\w][\w.-]*(?<!-key)$/
const hostName = /^(?:\*\.)?[\w.-]+$/
const taken = ["ca", "server", "token"]

const listFlag = (name: string, description: string, defaultText: string) =>
  textFlag(name).pipe(
    Flag.withDescription(`${description}, separated by commas`),
    Flag.withDefault(defaultText),
    Flag.map((text) => text.split(",").flatMap((one) => (one.trim() === "" ? [] : [one.trim()])))
  )

const purposes: Readonly<Record<string, string>> = {
  ca: "the authority: all processes and clients need its certificate, and no process its key",
  server: "for stores and schedulers",
  token: "for tokens: processes need the first file, and `ctl token` the second"
}

const certificateIn = (folder: string, name: string) =>
  Effect.try({
    try: () => new X509Certificate(readPem(filesIn(folder, name).cert)),
    catch: (error) => new CtlError({ message: `${filesIn(folder, name).cert}: ${messageOf(error)}` })
  })

const hostsIn = (folder: string) =>
  Effect.map(certificateIn(folder, "server"), ({ subjectAltName = "" }) =>
    subjectAltName.split(", ").map((entry) => entry.replace(/^(DNS|IP Address):/, ""))
  )

const lifeDaysOf = ({ validFrom, validTo }: X509Certificate): number =>
  Math.round((Date.parse(validTo) - Date.parse(validFrom)) / 86_400_000)

/**
 * Returns a warning if the certificate that is about to be made replaces one that may have had more. A deleted
 * certificate shows by its key, and that of the servers also by the authority, with which it was made.
 */
const lossOf = Effect.fnUntraced(function* (
  folder: string,
  name: string,
  { days, hosts, renew }: { readonly days: number; readonly hosts: ReadonlyArray<string>; readonly renew: boolean }
) {
  const { ca, cert, key } = filesIn(folder, name)
  if (existsSync(cert)) {
    const before = renew ? lifeDaysOf(yield* certificateIn(folder, name)) : 0
    return before > days
      ? [
          `${cert} is now valid for ${counted(days, "day")} instead of ${before}. To keep its lifetime, renew it with --days ${before}.`
        ]
      : []
  }
  if (!existsSync(key) && !(name === "server" && existsSync(ca))) return []
  const isServer = name === "server"
  const ofHosts = isServer ? `, and only for the hosts ${[...new Set(["localhost", ...hosts])].join(", ")}` : ""
  return [
    `${cert} was created anew: it is valid for ${counted(days, "day")}${ofHosts}. If the deleted certificate had more, run the command again with --renew, --days${isServer ? " and --hosts" : " and --clients"}.`
  ]
})

export const certs = Command.make(
  "certs",
  {
    folder: Argument.String("folder").pipe(
      Argument.withDescription("The folder for the certificates. It is created if it does not exist")
    ),
    hosts: listFlag("hosts", "The names and IP addresses of the other machines that run stores or schedulers", ""),
    clients: listFlag("clients", "The names of the clients that get a certificate", "client"),
    days: Flag.Int("days").pipe(
      Flag.withDescription("The number of days for which the certificates are valid"),
      Flag.withDefault(daysDefault)
    ),
    renew: switchFlag(
      "renew",
      "Renew the certificates of the servers and of --clients. They keep their private keys and their hosts"
    )
  },
  Effect.fnUntraced(function* ({ clients, days, folder, hosts, renew }) {
    const wrong = clients.find((name) => !clientName.test(name) || taken.includes(name))
    if (wrong !== undefined) {
      return yield* new CtlError({ message: `--clients: ${JSON.stringify(wrong)} cannot be the name of a client` })
    }
    const wrongHost = hosts.find((host) => !hostName.test(host) && isIP(host) === 0)
    if (wrongHost !== undefined) {
      return yield* new CtlError({
        message: `--hosts: expected a name or an IP address without a port, got ${JSON.stringify(wrongHost)}`
      })
    }
    if (days < 1 || days > authorityDays) {
      return yield* new CtlError({ message: `--days: expected 1 to ${authorityDays}, got ${days}` })
    }
    const names = ["ca", "server", ...clients, "token"]
    const existing = names.filter((name) => existsSync(filesIn(folder, name).cert))
    const hostsBefore = existing.includes("server") ? yield* hostsIn(folder) : undefined
    const allHosts = [hostname(), ...hosts]
    const losses = yield* Effect.forEach(["server", ...clients], (name) =>
      lossOf(folder, name, { days, hosts: allHosts, renew })
    )
    const made = yield* Effect.tryPromise({
      try: () => makeCertificateSet(folder, { hosts: allHosts, addedHosts: hosts, clients, days, renews: renew }),
      catch: (error) => new CtlError({ message: `${folder}: ${messageOf(error)}` })
    })
    for (const text of losses.flat()) yield* Console.error(`warning: ${text}`)
    const added = hostsBefore === undefined ? [] : (yield* hostsIn(folder)).filter((one) => !hostsBefore.includes(one))
    const ofServer = added.length === 0 ? "" : `, with new hosts: ${added.join(", ")}`
    const rows = names.map((name) => {
      const { cert, key } = filesIn(folder, name)
      return { name, cert, key, isNew: made.includes(name) }
    })
    yield* print(rows, () =>
      table(
        ["certificate", "key", "", ""],
        rows.map(({ cert, isNew, key, name }) => [
          cert,
          key,
          isNew ? (existing.includes(name) ? "changed" : "new") : "kept",
          (purposes[name] ?? `for the client ${name}`) + (name === "server" ? ofServer : "")
        ])
      )
    )
  })
).pipe(
  Command.withDescription(
    "Create certificates for TLS. If the folder has certificates already, this keeps their CA and adds hosts and clients"
  )
)
