/**
 * Runs the microbenchmarks of one checkout, which may be another one than this. The rows and the code that they measure come from
 * that checkout, and the timing from this one. One suite is open at a time, so that its background work does not count for another.
 */
import { existsSync } from "node:fs"
import { mkdtemp, rm } from "node:fs/promises"
import { join } from "node:path"
import type { EngineFactory } from "@reefkv/engine"
import { messageOf } from "@reefkv/wire"
import { entryIn } from "../entryIn.ts"
import type { Footprint, Micro, Suite } from "./Suite.ts"
import { sample, settle, type Trial } from "./sample.ts"

/** The file of each function that opens a suite. `--against` finds them by these names in other checkouts, so do not rename them. */
const suiteFiles = {
  engineSuite: "engines.ts",
  splitCheckSuite: "engines.ts",
  largeDataSuite: "largeData.ts",
  raftSuite: "raft.ts",
  codecSuite: "codecs.ts",
  lookupSuite: "lookups.ts"
} as const

export type SuiteName = keyof typeof suiteFiles
type OpenSuite = (factory: EngineFactory | undefined, directory: string) => Suite | Promise<Suite>

export interface Part {
  readonly suite: SuiteName
  /** The engine as it was given, or empty if the suite uses none. */
  readonly variant: string
  /** For the progress lines, for example "2/9". */
  readonly position: string
}

export interface Row extends Pick<Micro, "name" | "items" | "unit"> {
  readonly variant: string
  readonly label: string
  readonly revision: number
  readonly waitsForDisk: boolean
}

export interface RunnerOptions {
  readonly root: string
  readonly engines: ReadonlyArray<string>
  /** For the rows that choose no size of their own. Without it, each engine has its default. */
  readonly cacheBytes: number | undefined
  /** The parent of the data directories. */
  readonly directory: string
}

export interface Runner {
  /** Returns no rows if the checkout lacks the suite. */
  readonly open: (part: Part) => Promise<ReadonlyArray<Row>>
  /** Writes the data of a row, waits for background work, and warms the row up. */
  readonly prepare: (name: string, warmUpMs: number) => Promise<void>
  readonly sample: (name: string, timeMs: number, samplesMin: number) => Promise<Trial>
  /** Fails if the row's last answer was wrong. */
  readonly finish: (name: string) => Promise<Footprint | undefined>
  /** Closes the open suite, and deletes its data. */
  readonly close: () => Promise<void>
}

export const titleOf = ({ name, variant }: Pick<Row, "name" | "variant">): string =>
  variant === "" ? name : `${variant}: ${name}`

const withCache = (factory: EngineFactory, cacheBytes: number | undefined): EngineFactory =>
  cacheBytes === undefined ? factory : { ...factory, layer: (files) => factory.layer({ cacheBytes, ...files }) }

export const makeRunner = async ({ cacheBytes, directory, engines, root }: RunnerOptions): Promise<Runner> => {
  const folder = join(root, "bench/src/micro")
  const { Effect }: typeof import("effect") = await import(Bun.resolveSync("effect", folder))
  const { loadEngine }: typeof import("@reefkv/node") = await import(entryIn(root, "process", "node"))
  const kept: typeof import("./Suite.ts") = await import(join(folder, "Suite.ts"))
  const factories = new Map<string, EngineFactory>()
  for (const engine of engines)
    factories.set(engine, withCache(await Effect.runPromise(loadEngine(engine)), cacheBytes))

  let stack = new AsyncDisposableStack()
  let current: { readonly suite: Suite; readonly variant: string; isPrepared: boolean } | undefined

  const withRow = async <A>(name: string, work: (micro: Micro, open: NonNullable<typeof current>) => Promise<A>) => {
    const micro = current?.suite.benches.find((one) => one.name === name)
    if (current === undefined || micro === undefined) throw new Error(`no open suite has the row "${name}"`)
    const title = titleOf({ name, variant: current.variant })
    try {
      return await work(micro, current)
    } catch (cause) {
      throw new Error(`${title}: ${messageOf(cause)}`, { cause })
    }
  }

  return {
    open: async ({ suite: suiteName, variant }) => {
      const file = join(folder, suiteFiles[suiteName])
      const exported: Partial<Record<SuiteName, OpenSuite>> = existsSync(file) ? await import(file) : {}
      const openSuite = exported[suiteName]
      if (openSuite === undefined) return []
      const own = await mkdtemp(join(directory, "suite-"))
      stack.defer(() => rm(own, { recursive: true, force: true }))
      const factory = factories.get(variant)
      const suite = await openSuite(factory, own)
      stack.defer(suite.close)
      current = { suite, variant, isPrepared: false }
      return suite.benches.map(({ items, name, label = name, revision = 1, unit, waitsForDisk = false }) => ({
        name,
        label,
        variant,
        items,
        unit,
        revision,
        waitsForDisk: waitsForDisk && factory?.durable === true
      }))
    },
    prepare: (name, warmUpMs) =>
      withRow(name, async (micro, open) => {
        if (!open.isPrepared) await open.suite.prepare?.()
        open.isPrepared = true
        await micro.prepare?.()
        await settle()
        await sample(micro.run, warmUpMs, 1)
      }),
    sample: (name, timeMs, samplesMin) => withRow(name, (micro) => sample(micro.run, timeMs, samplesMin)),
    finish: (name) =>
      withRow(name, async (micro) => {
        micro.check(kept.sink)
        return micro.footprint?.()
      }),
    close: () => {
      const closing = stack
      stack = new AsyncDisposableStack()
      current = undefined
      return closing.disposeAsync()
    }
  }
}
