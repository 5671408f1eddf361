/**
 * Indexes of each form, and what a kill leaves of an upgrade, a load, a lock and a split. The rules of sample.ts hold here
 * too. The first release that can write it is 7633188e.
 */
export const shift = { up: ({ at }) => ({ at: at + 1 }), down: ({ at }) => ({ at: at - 1 }) }

export const unfinishedDefinitions = ({ collection, unchecked }) => {
  const define = (name: string, options) => collection(name, { key: [Number], value: unchecked(), ...options })
  return {
    withPaths: define("withPaths", { index: ["tags[]"] }),
    withOptions: define("withOptions", { unique: [{ on: "name", ignoreCase: true }] }),
    partlyFolded: define("partlyFolded", {
      unique: [{ on: ["tenant", "name"], ignoreCaseIn: ["name"] }],
      index: [{ on: ["tenant", "tags[]"], ignoreCaseIn: ["tags[]"], nulls: true }]
    }),
    oldSlides: define("slides", { unique: ["at"] }),
    slides: define("slides", { unique: ["at"], migrations: [shift] }),
    tickets: define("tickets", { keyFields: ["id"], generate: "serial" })
  }
}

export const indexedNames = ["withPaths", "withOptions", "partlyFolded"]
export const members = [
  [[1], { tenant: "A", name: "Ada", tags: ["X"] }],
  [[2], { tenant: "a", name: "Bob", tags: [] }]
]
/** Only the last positions are neighbours, so 0.13 suspends the index after it has committed its first pages. */
export const slidePositions = Array.from({ length: 300 }, (_, id) => (id < 290 ? 10 * id : 5_000 + id))

/** Returns while the calls are running. The caller kills the process. `formats` is the folder of the codecs. */
export const writeUnfinished = async (load, formats: string, directory: string): Promise<void> => {
  const reefkv = await load("reefkv/src/index.ts")
  const { decodeValue } = await load(`${formats}/values.ts`)
  const { serialKey, shapeKey } = await load(`${formats}/layout.ts`)
  const defined = unfinishedDefinitions(reefkv)
  const db = await reefkv.open(directory)
  const untilStored = async (key: Uint8Array, isReached) => {
    for (; ; await Bun.sleep(1)) {
      const bytes = await db.raw.snapshot().get(key)
      if (bytes !== undefined && isReached(decodeValue(bytes))) return
    }
  }
  const never = new Promise(() => {})
  for (const name of indexedNames) await db.in(defined[name]).putMany(members)

  const held = Promise.withResolvers<void>()
  void db.lock(["report"], { ttl: "36500d" }, async () => {
    held.resolve()
    await never
  })
  await held.promise

  const stalledRows = async function* () {
    yield {}
    await never
  }
  await db.in(defined.tickets).create({})
  void db.in(defined.tickets).load(stalledRows())
  await untilStored(serialKey("tickets"), (lastId) => typeof lastId === "bigint")

  await db.in(defined.oldSlides).putMany(slidePositions.map((at, id) => [id, { at }]))
  void db.upgrade(defined.slides)
  await untilStored(shapeKey("slides"), ({ adding }) => adding[0]?.state === "deletes")
}

const bytes = (text: string) => new TextEncoder().encode(text)
const region = (start: string, version: number) => ({
  id: 1,
  startKey: bytes(start),
  regionEpoch: { confVer: 1, version },
  peers: [{ id: 2, storeId: 3, role: 0, isWitness: false }]
})
export const splitParent = region("", 1)

/** The records of a scheduler to which only the right part of a split has reported. */
export const writeSplitParent = async (load, Effect, directory: string): Promise<void> => {
  const { makeSqliteStore } = await load("engine-sqlite/src/index.ts")
  const { makeCommandLog } = await load("scheduler/src/index.ts")
  const { Cluster } = await load("scheduler/src/cluster/Cluster.ts")
  const { unreportedRegion } = await load("scheduler/src/cluster/RegionInfo.ts")
  const { loadRegions } = await load("scheduler/src/state/savedRegions.ts")
  const { metapb } = await load("wire/src/index.ts")
  await Effect.gen(function* () {
    const { engine } = yield* makeSqliteStore({ directory })
    const cluster = new Cluster()
    const save = yield* loadRegions(cluster, makeCommandLog(engine), [metapb.Region.create(splitParent)])
    cluster.putRegion(unreportedRegion(metapb.Region.create(region("m", 2))))
    yield* save({ sync: true })
  }).pipe(Effect.scoped, Effect.runPromise)
}
