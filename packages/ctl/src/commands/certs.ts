/** `certs`: creates the TLS certificates for a cluster. It needs no other program and does not contact a cluster. */

import { X509Certificate } from "node:crypto"
import { existsSync, readFileSync } from "node:fs"
import { isIP } from "node:net"
import { hostname } from "node:os"
import { authorityDays, filesIn, makeCertificateSet } from "@reefkv/grpc/certificates"
import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { CtlError, messageOf } from "../CtlError.ts"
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
  Flag.String(name).pipe(
    Flag.withDescription(`${description}, separated by commas`),
    Flag.withDefault(defaultText),
    Flag.map((text) => text.split(",").flatMap((one) => (one.trim() === "" ? [] : [one.trim()])))
  )

const purposes: Readonly<Record<string, string>> = {
  ca: "the authority: all processes and clients need its certificate, and no process its key",
  server: "for stores and schedulers",
  token: "for tokens: processes need the first file, and `ctl token` the second"
}

const hostsIn = (folder: string) =>
  Effect.try({
    try: () => {
      const { subjectAltName = "" } = new X509Certificate(readFileSync(filesIn(folder, "server").cert))
      return subjectAltName.split(", ").map((entry) => entry.replace(/^(DNS|IP Address):/, ""))
    },
    catch: (error) => new CtlError({ message: `${filesIn(folder, "server").cert}: ${messageOf(error)}` })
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
    const made = yield* Effect.tryPromise({
      try: () =>
        makeCertificateSet(folder, { hosts: [hostname(), ...hosts], addedHosts: hosts, clients, days, renews: renew }),
      catch: (error) => new CtlError({ message: `${folder}: ${messageOf(error)}` })
    })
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
