/** Turns `--engines` and `--config` into the engines of a run. Each is loaded once here, so that a mistake shows before any work. */
import { engineKinds, findEngine } from "@reefkv/engine"
import { loadEngine, readStoreConfig } from "@reefkv/node"
import { messageOf } from "@reefkv/wire"
import { Effect } from "effect"

export interface EngineChoice {
  /** Names, paths of modules or packages, as they were given. */
  readonly engines: ReadonlyArray<string>
  /** The short name of each engine in the tables. */
  readonly headings: ReadonlyMap<string, string>
  /** Of the configuration. All engines get it, so that they stay comparable. */
  readonly cacheBytes: number | undefined
}

const forFlag = <A, E>(flag: string, effect: Effect.Effect<A, E>): Promise<A> =>
  Effect.runPromise(effect).catch((cause: unknown) => {
    throw new Error(`--${flag}: ${messageOf(cause)}`, { cause })
  })

const readStorage = async (path: string, env: NodeJS.ProcessEnv) => {
  if (path === "") throw new Error("--config: expected the path of a store's TOML file")
  const { adjustments, values } = await forFlag("config", readStoreConfig(path, env))
  for (const { isWarning, text } of adjustments) if (isWarning) console.error(`warning: ${text}`)
  return values.storage
}

export const chooseEngines = async (
  list: string | undefined,
  configFile: string | undefined,
  env: NodeJS.ProcessEnv
): Promise<EngineChoice> => {
  const listed: ReadonlyArray<string> = list?.split(",").map((name) => name.trim()) ?? engineKinds
  if (listed.includes("")) throw new Error(`--engines: expected names or modules between commas, got "${list}"`)
  const storage = configFile === undefined ? undefined : await readStorage(configFile, env)
  const byModule = new Map<string, { readonly name: string; readonly kind: string }>()
  for (const name of storage === undefined ? listed : [...listed, storage.engine]) {
    const { kind } = await forFlag(listed.includes(name) ? "engines" : "config", loadEngine(name))
    const module = findEngine(name)
    if (!byModule.has(module)) byModule.set(module, { name, kind })
  }
  const chosen = [...byModule.values()]
  // Two versions of one engine have the same kind.
  const isUnique = (kind: string): boolean => chosen.filter((one) => one.kind === kind).length === 1
  return {
    engines: chosen.map(({ name }) => name),
    headings: new Map(chosen.map(({ kind, name }) => [name, isUnique(kind) ? kind : name])),
    cacheBytes: storage?.cacheBytes
  }
}
