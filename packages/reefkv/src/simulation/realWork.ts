/**
 * Refuses the start of real I/O in a simulated process. Its result and its duration depend on the outside world, so no seed could
 * repeat them.
 */
import type { Driver } from "./Driver.ts"
import { outputFunctions } from "./localWork.ts"
import type { Patches } from "./Patches.ts"
import { asyncTwinsIn, at, builtin, methodsOf, namesOf, words } from "./runtimeFunctions.ts"

/**
 * A group of functions that start real I/O: the `names` of `holder`. The holder and any of the functions may be missing
 * in this runtime.
 */
type Row = readonly [
  holder: object | undefined,
  names: ReadonlyArray<string>,
  /** The name in the message, with `*` for the function. */
  label: string,
  /** Returns true for a call that is allowed nevertheless. */
  isAllowed?: (self: unknown) => boolean
]

const advice = "Real I/O is not simulated. Pass a substitute to your code, and keep its data in the option state"

const matching = (holder: object | undefined, pattern: RegExp, label: string): Row => [
  holder,
  namesOf(holder, pattern),
  label
]

const withSyncTwin = (holder: object | undefined, label: string, others: ReadonlyArray<string> = []): Row => [
  holder,
  [...asyncTwinsIn(holder), ...others],
  label
]

/** Whether a Blob is in memory, and not a file. `Bun.file` returns a Blob with a name. */
const isInMemory = (blob: unknown): boolean => blob instanceof File || at(blob as Blob, "name") === undefined

const makeTable = (): ReadonlyArray<Row> => {
  const bun = at(globalThis, "Bun")
  const deno = at(globalThis, "Deno")
  const files = builtin("node:fs/promises")
  const fs = builtin("node:fs")
  const ofFs = [...asyncTwinsIn(fs), ...words("createReadStream createWriteStream watch watchFile")]
  const queries = /^(lookup|resolve|reverse)/
  return [
    [globalThis, words("fetch WebSocket Worker"), "*"],
    [builtin("node:net", "Socket", "prototype"), ["connect"], "* of node:net"],
    [builtin("node:net", "Server", "prototype"), ["listen"], "* of node:net"],
    [builtin("node:dgram", "Socket", "prototype"), words("bind connect send"), "* of node:dgram"],
    matching(builtin("node:dns"), queries, "* of node:dns"),
    matching(builtin("node:dns", "Resolver", "prototype"), queries, "* of node:dns"),
    matching(builtin("node:dns/promises"), queries, "* of node:dns/promises"),
    matching(builtin("node:dns/promises", "Resolver", "prototype"), queries, "* of node:dns/promises"),
    [files, methodsOf(files), "* of node:fs/promises"],
    [builtin("node:fs", "realpath"), ["native"], "realpath.* of node:fs"],
    [fs, ofFs.filter((name) => !outputFunctions.includes(name)), "* of node:fs"],
    withSyncTwin(builtin("node:child_process"), "* of node:child_process", ["fork"]),
    // This row also catches functions that were saved before the run, such as `promisify(exec)`.
    [builtin("node:child_process", "ChildProcess", "prototype"), ["spawn"], "* of node:child_process"],
    [builtin("node:worker_threads"), ["Worker"], "* of node:worker_threads"],
    [bun, words("$ connect listen serve spawn udpSocket write"), "Bun.*"],
    matching(at(bun, "dns"), queries, "Bun.dns.*"),
    [
      bun && Blob.prototype,
      words("arrayBuffer bytes delete exists formData json stat stream text unlink write"),
      "* of Bun.file",
      isInMemory
    ],
    withSyncTwin(deno, "Deno.*", words("connect connectTls listen listenTls resolveDns serve watchFs")),
    withSyncTwin(at(deno, "FsFile", "prototype"), "* of Deno.FsFile"),
    withSyncTwin(at(deno, "Command", "prototype"), "* of Deno.Command", ["spawn"])
  ]
}

let table: ReadonlyArray<Row> | undefined

export const refuseRealWork = (patches: Patches, driver: Driver): void => {
  table ??= makeTable()
  for (const [holder, names, label, isAllowed] of table) {
    for (const name of names) {
      patches.guard(holder, name, (self, args) => {
        if (isAllowed?.(self) === true) return true
        const what = label.replace("*", () => name)
        const error = driver.fail("not-simulated", `${driver.current?.name} has called ${what}. ${advice}`)
        // Drop a call with a callback instead of throwing, because streams make such calls where nothing can catch an
        // error. The callback never runs.
        if (typeof args.at(-1) === "function") return false
        throw error
      })
    }
  }
  if (process.versions["bun"] === undefined) noticePendingRequests(driver)
}

/**
 * The kinds of pending requests that indicate real I/O. Timers, pipes and writes are not listed, because `console.log`
 * creates them.
 */
const requestKinds = /^(FSReq|GetAddrInfo|GetNameInfo)/

/**
 * Detects real I/O from Node's list of pending requests, which also covers functions that were saved before the run.
 * Code outside the application starts and ends requests only while the event loop runs. Any other new request must
 * therefore come from the last step.
 */
const noticePendingRequests = (driver: Driver): void => {
  const pending = () => process.getActiveResourcesInfo().filter((kind) => requestKinds.test(kind))
  let before = pending().length
  driver.afterLoopTicks = () => {
    before = pending().length
  }
  driver.afterEachStep(({ name }) => {
    if (pending().length <= before) return
    driver.fail("not-simulated", `${name} has started a file operation, a DNS lookup or a dynamic import. ${advice}`)
  })
}
