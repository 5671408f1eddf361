/**
 * Finds the servers whose certificate has a new common name that other servers refuse. No process can see that alone,
 * so each reports its names in a notice that is not shown. Earlier releases ignore it, and are not judged.
 */
import { type metapb, terminalLine } from "@reefkv/wire"
import { listOf } from "../common/words.ts"
import type { Problem } from "../contract/Problem.ts"
import { type Named, problemOf } from "./faultProblems.ts"

const kind = "server-names"

/** `own` has the process's common name first, then its earlier ones. `accepted` are the names that it takes for servers. */
export const namesNotice = (own: ReadonlyArray<string>, accepted: ReadonlyArray<string>) =>
  ({ kind, text: own.join("\n"), advice: accepted.join("\n") }) as const

export type NamedNotices = Named & { readonly notices?: ReadonlyArray<metapb.Notice> | undefined }

export const nameProblems = (servers: ReadonlyArray<NamedNotices>): ReadonlyArray<Problem> => {
  const reports = servers.flatMap((server) => {
    const notice = server.notices?.find((one) => one.kind === kind)
    return notice ? [{ server, own: notice.text.split("\n"), accepted: new Set(notice.advice.split("\n")) }] : []
  })
  return reports.flatMap(({ own: [name = "", ...earlier], server }) => {
    // A server that has not accepted an earlier name either gets no calls from this one.
    const refusing = reports.filter(({ accepted }) => !accepted.has(name) && earlier.some((old) => accepted.has(old)))
    if (refusing.length === 0) return []
    const text = `${server.machine}: other servers refuse new connections with its new common name ${JSON.stringify(name)}`
    const machines = listOf([...new Set(refusing.map((one) => one.server.machine))])
    const advice = `Give ${machines} a certificate with that name too, or list it in their rights file with \`server = true\`. Do not restart a process before that.`
    return [problemOf(server, "unusable-file", terminalLine(text), terminalLine(advice))]
  })
}
