/** Checks the options of a node inside an application, before anything is opened, and writes them as flags of `reefkv node`. */
import { resolve } from "node:path"
import { isDenied } from "@reefkv/base"
import { checkOptions, wrongPemText } from "@reefkv/client"
import { errorIn, shown } from "@reefkv/database"
import { isServiceVariable, unprotectedAddress, unprotectedText } from "@reefkv/wire"
import type { CheckedBackup } from "../backup/checkBackup.ts"
import type { ClusterOptions } from "./ClusterOptions.ts"
import type { NodeFlags } from "./messages.ts"

const where = "open: cluster"
const invalid = (problem: string) => errorIn(where, problem)
const isText = (value: unknown): value is string => typeof value === "string" && value.trim() !== ""

const peersOf = ({ peers }: ClusterOptions): ReadonlyArray<string> => {
  const given: ReadonlyArray<unknown> = Array.isArray(peers) ? peers : [peers]
  const wrong = given.findIndex((peer) => !isText(peer))
  if (given.length > 1 && wrong >= 0)
    throw invalid(`peers must name the first nodes, but peers[${wrong}] is ${shown(given[wrong])}`)
  const all = given.every(isText) ? given.flatMap((text) => text.split(",")).filter(isText) : []
  // Reject an empty list. If it came from an unset environment variable, each machine would found its own cluster.
  if (all.length === 0)
    throw invalid(`peers must name the first nodes, like "10.0.0.1,10.0.0.2,10.0.0.3", got ${shown(peers)}`)
  return all.map((peer) => peer.trim())
}

const tlsFlags = ({ insecure = false, tls }: ClusterOptions, hosts: ReadonlyArray<string>): NodeFlags => {
  if (typeof insecure !== "boolean") throw invalid(`insecure must be true or false, got ${shown(insecure)}`)
  if (tls === undefined) {
    const open = unprotectedAddress({ addresses: hosts, credential: undefined, insecure })
    if (open === undefined) return insecure ? { "security.insecure": "true" } : {}
    throw invalid(
      `${unprotectedText(open)}. Give the option tls (\`reefkv ctl certs\` makes its files), or insecure: true on a network that you trust`
    )
  }
  const names = ["ca", "cert", "key"] as const
  checkOptions(`${where}.tls`, tls, names)
  const missing = names.find((name) => !isText(tls[name]))
  if (missing !== undefined) throw invalid(wrongPemText(missing, tls[missing]))
  return Object.fromEntries(names.map((name) => [`security.${name}-path`, tls[name]]))
}

const addressFlag = (flag: string, option: string, value: unknown, example: string): NodeFlags => {
  if (value === undefined) return {}
  if (isText(value)) return { [flag]: value.trim() }
  throw invalid(`${option} must be an address like "${example}", got ${shown(value)}`)
}

const ownKeys = /^(node\.(data-dir|host|peers)|security\.(ca|cert|key)-path)$/

const settingFlags = ({ settings = {} }: ClusterOptions): NodeFlags => {
  checkOptions(`${where}.settings`, settings, Object.keys(settings ?? {}))
  for (const [name, value] of Object.entries(settings)) {
    if (ownKeys.test(name)) throw invalid(`settings: ${name} comes from the directory, host, peers or tls`)
    if (name === "security.insecure") throw invalid(`settings: ${name} comes from insecure`)
    if (/^node\.(listen|probe-addr)$/.test(name)) throw invalid(`settings: ${name} comes from listen or probeAddr`)
    if (!["string", "number", "boolean"].includes(typeof value)) {
      throw invalid(`settings: ${name} must be a string, a number or a boolean, got ${shown(value)}`)
    }
  }
  return Object.fromEntries(Object.entries(settings).map(([name, value]) => [name, String(value)]))
}

const historyFlags = (historyMs: number | undefined): NodeFlags => {
  if (historyMs === undefined) return {}
  if (historyMs === Number.POSITIVE_INFINITY) return { "schedule.gc-mode": "off" }
  if (Number.isSafeInteger(historyMs) && historyMs >= 0) return { "schedule.gc-life-time": `${historyMs}ms` }
  throw errorIn("open", `historyMs must be a non-negative integer, got ${shown(historyMs)}`)
}

/** Adds the option `memory` of `open`. Throws KvError. */
export const withMemory = (flags: NodeFlags, memory: string | number | undefined): NodeFlags => {
  if (memory === undefined) return flags
  if ("storage.memory" in flags) throw invalid("settings: storage.memory comes from the option memory")
  return { ...flags, "storage.memory": String(memory) }
}

/** Adds the option `engine` of `open`. Throws KvError. */
export const withEngine = (flags: NodeFlags, engine: unknown): NodeFlags => {
  if (engine === undefined) return flags
  if ("storage.engine" in flags) throw invalid("settings: storage.engine comes from the option engine")
  if (!isText(engine)) {
    if (Object(engine) !== engine) throw invalid(`engine must be a name, a path or a package, got ${shown(engine)}`)
    throw invalid(
      "a node runs in its own thread, which cannot be given a factory: engine must be a name, a path or a package"
    )
  }
  return { ...flags, "storage.engine": engine.startsWith(".") ? resolve(engine) : engine }
}

/** Deno hides the environment without `--allow-env`, which a cluster does not need. */
const variableNames = (): ReadonlyArray<string> => {
  try {
    return Object.keys(process.env)
  } catch (cause) {
    if (isDenied(cause)) return []
    throw cause
  }
}

/**
 * A program's node reads no settings from the environment. So a security variable is refused unless an option sets the
 * same key. The variable of `security.insecure` is accepted, because the node is no less safe without it.
 */
const refuseSecurityVariables = (flags: NodeFlags): void => {
  for (const variable of variableNames()) {
    const key = /^REEFKV_SECURITY_(.+)/.exec(variable)?.[1]?.toLowerCase().replaceAll("_", "-")
    if (key === undefined || key === "insecure" || `security.${key}` in flags) continue
    if (isServiceVariable(variable, process.env[variable])) continue
    throw invalid(`${variable} would be ignored. Pass its value in the option tls or settings, or unset the variable`)
  }
}

/** Converts the options to flags. Throws KvError for invalid options. */
export const nodeFlags = (
  directory: string | undefined,
  cluster: ClusterOptions,
  historyMs?: number,
  backup?: CheckedBackup
): NodeFlags => {
  checkOptions(where, cluster, [
    "host",
    "insecure",
    "listen",
    "peers",
    "probeAddr",
    "settings",
    "startTimeoutMs",
    "tls"
  ])
  if (!isText(directory) || directory === ":memory:" || directory.includes("\0")) {
    throw invalid(`a node needs a directory for its replicas, got ${shown(directory)}`)
  }
  if (!isText(cluster.host)) {
    throw invalid(`host must be the address of this machine, like "10.0.0.1", got ${shown(cluster.host)}`)
  }
  const host = cluster.host.trim()
  const peers = peersOf(cluster)
  const listen = addressFlag("node.listen", "listen", cluster.listen, "0.0.0.0")
  const { "backup.key-file": keyFile, ...settings } = settingFlags(cluster)
  const hasKey = backup?.secrets.key !== undefined
  if (keyFile && hasKey)
    throw invalid("settings: backup.key-file conflicts with the option backup.key. Remove one of them")
  const needsNoKeyFile = keyFile === "" && (hasKey || process.env["REEFKV_BACKUP_KEY"] !== undefined)
  const flags: NodeFlags = {
    "log.level": "warning",
    ...historyFlags(historyMs),
    ...settings,
    ...(keyFile === undefined || needsNoKeyFile ? {} : { "backup.key-file": keyFile }),
    ...(backup && {
      "backup.to": backup.location,
      "backup.keep": `${backup.keepMs}ms`,
      "backup.interval": `${backup.intervalMs}ms`,
      "backup.restore-if-empty": String(backup.restoreIfEmpty)
    }),
    ...tlsFlags(cluster, [host, ...peers, ...Object.values(listen)]),
    ...listen,
    ...addressFlag("node.probe-addr", "probeAddr", cluster.probeAddr, "0.0.0.0:2381"),
    "node.data-dir": resolve(directory),
    "node.host": host,
    "node.peers": peers.join(",")
  }
  for (const [name, value] of Object.entries(settings)) {
    if (flags[name] !== value) throw invalid(`settings: ${name} conflicts with the option backup. Remove the setting`)
    if (name in historyFlags(historyMs))
      throw invalid(`settings: ${name} conflicts with the option historyMs. Remove one of them`)
  }
  refuseSecurityVariables(flags)
  return flags
}
