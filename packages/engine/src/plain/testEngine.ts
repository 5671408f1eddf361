/** The tests of the contract in PlainEngine.ts. They need only Node's modules, so they run from the installed package. */
import { deepStrictEqual, ok } from "node:assert"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type CrashImage, readImage, tornImages, writeImage } from "./crashImage.ts"
import { allKeys, entriesOf, linesOf, Model, show } from "./Model.ts"
import {
  type DefinedEngine,
  type EngineChange,
  type EngineSnapshot,
  engineLimits,
  isDefinedEngine,
  type PlainEngine,
  writeNow
} from "./PlainEngine.ts"
import { drawRanges, neighbourKey, randomFrom } from "./randomKeys.ts"

const { keyBytesMax, valueBytesMax } = engineLimits
/** Users always get this seed, so that their tests give the same result on every run. */
export const usersSeed = 20261229

const key = (...bytes: Array<number>): Uint8Array => Uint8Array.of(1, ...bytes)
/**
 * Returns `length` bytes of a repeating pattern. The period is a prime, so that swapped blocks of a large value are
 * noticed.
 */
const filled = (length: number, first = 0): Uint8Array =>
  new Uint8Array(
    Buffer.alloc(
      length,
      Uint8Array.from({ length: 257 }, (_, i) => first + i)
    )
  )
const put = (key: Uint8Array, value = filled(3, key.at(-1))): EngineChange => ({ type: "put", key, value })
const remove = (key: Uint8Array): EngineChange => ({ type: "delete", key })
const removeRange = (start: Uint8Array, end: Uint8Array): EngineChange => ({ type: "deleteRange", start, end })
/**
 * Returns the changes of test write number `n`. Each write leads to a distinct state, and so does each partial
 * application of a write.
 */
const numbered = (n: number): Array<EngineChange> => [
  put(key(n), filled(500, n)),
  put(Uint8Array.of(3, n), filled(0)),
  remove(key(n - 2)),
  removeRange(Uint8Array.of(3), Uint8Array.of(3, n)),
  put(Uint8Array.of(4), filled(500, n))
]

/** An open engine with its model. */
class Subject {
  readonly engine: PlainEngine
  readonly directory: string
  model = new Model()
  private readonly snapshots: Array<readonly [EngineSnapshot, Model]> = []
  private isClosed = false

  constructor(engine: PlainEngine, directory: string) {
    this.engine = engine
    this.directory = directory
  }

  write(...changes: Array<EngineChange>): void {
    this.model = this.model.after(changes)
    writeNow(this.engine, changes)
  }

  snapshot(): void {
    this.snapshots.push([this.engine.snapshot(), this.model])
  }

  /** Closes one of the open snapshots. Index 0 is the oldest. */
  closeSnapshot(index = 0): void {
    this.snapshots.splice(index, 1)[0]?.[0].close?.()
  }

  /** Compares the engine and each open snapshot with its model. */
  check(compare = (model: Model, reader: EngineSnapshot): void => model.checkAll(reader)): void {
    compare(this.model, this.engine)
    for (const [snapshot, model] of this.snapshots) {
      try {
        compare(model, snapshot)
      } catch (cause) {
        throw new Error(`in a snapshot: ${String(cause)}`, { cause })
      }
    }
  }

  async close(): Promise<void> {
    if (this.isClosed) return
    this.isClosed = true
    while (this.snapshots.length > 0) this.closeSnapshot()
    await this.engine.sync()
    await this.engine.close()
  }
}

/** The engines and directories of one test. */
class Fixture {
  private readonly factory: DefinedEngine
  private readonly root = mkdtempSync(join(tmpdir(), "reefkv-engine-"))
  private readonly subjects: Array<Subject> = []

  constructor(factory: DefinedEngine) {
    this.factory = factory
  }

  async open(directory = mkdtempSync(join(this.root, "store-"))): Promise<Subject> {
    const subject = new Subject(await this.factory.openPlain({ directory }), directory)
    this.subjects.push(subject)
    return subject
  }

  /** Returns the reopened engine. */
  async checkReopened(subject: Subject): Promise<Subject> {
    await subject.close()
    const next = await this.open(subject.directory)
    next.model = subject.model
    try {
      next.check()
    } catch (cause) {
      throw new Error(`after sync, close and open: ${String(cause)}`, { cause })
    }
    return next
  }

  /** Opens a crash image, and checks that the engine is in one of `states` and keeps further writes. */
  async checkRecovery(image: CrashImage, states: ReadonlyArray<Model>): Promise<void> {
    const directory = mkdtempSync(join(this.root, "crashed-"))
    writeImage(image, directory)
    const subject = await this.open(directory)
    const found = linesOf(subject.engine).join(", ")
    const state = states.find((model) => linesOf(model).join(", ") === found)
    ok(state, `after a crash, a synced write or a part of a write is missing. The engine has: ${found || "nothing"}`)
    subject.model = state
    subject.write(put(key(200)))
    await this.checkReopened(subject)
  }

  /** Closes all engines and deletes their directories. Returns the errors that closing has caused. */
  async close(): Promise<Array<unknown>> {
    const results = await Promise.allSettled(this.subjects.map((subject) => subject.close()))
    rmSync(this.root, { recursive: true, force: true })
    return results.flatMap((result) => (result.status === "rejected" ? [result.reason] : []))
  }
}

/**
 * Test cases by name. After each case the engine's whole content is compared with the model. A durable engine is then
 * reopened and compared again.
 */
type Cases = Readonly<Record<string, (subject: Subject, fixture: Fixture) => void | Promise<void>>>

const cases: Cases = {
  "a new engine is empty, and shares nothing with another one": async (subject, fixture) => {
    const other = await fixture.open()
    other.write(put(key(1)))
    subject.check((model, reader) => model.checkGet(reader, key(1)))
    other.check()
  },
  "keys are ordered by unsigned bytes, and a scan includes its start but not its end": (subject) => {
    const keys = [
      key(),
      key(0),
      key(0, 0),
      key(9),
      key(10),
      key(65),
      key(97),
      key(127),
      key(128),
      key(255),
      key(255, 255)
    ]
    subject.write(...keys.toReversed().map((one) => put(one)))
    for (const [i, start] of keys.entries())
      for (const end of keys.slice(i + 1)) subject.model.checkScan(subject.engine, { start, end })
  },
  "an empty value is a value": (subject) => subject.write(put(key(1), filled(0))),
  "keys and values can be views into a larger buffer": (subject) => {
    const larger = filled(200)
    subject.write(put(larger.subarray(1, 4), larger.subarray(50, 150)))
    subject.model.checkGet(subject.engine, larger.subarray(1, 4))
    subject.model.checkScan(subject.engine, { start: larger.subarray(1, 3), end: larger.subarray(2, 4) })
    deepStrictEqual(show(larger), show(filled(200)), "the engine has changed an array of the store")
  },
  [`keys can have ${keyBytesMax} bytes`]: (subject) => {
    const long = (last: number): Uint8Array => filled(keyBytesMax, 1).fill(last, -1)
    subject.write(...[5, 2, 4, 1, 3].map((last) => put(long(last))))
    subject.snapshot()
    subject.write(remove(long(1)), removeRange(long(3), long(4)))
    subject.check((model, reader) => model.checkScan(reader, { start: Uint8Array.of(...long(2), 0), end: long(5) }))
  },
  [`values can have ${valueBytesMax} bytes`]: (subject) =>
    subject.write(put(key(1), filled(valueBytesMax)), put(key(2))),
  "the changes of a write apply in order, and a range delete includes its start but not its end": (subject) => {
    subject.write(put(key(1)), put(key(1), filled(9)), put(key(2)), remove(key(2)), remove(key(3)), put(key(3)))
    subject.write(put(key(4)), put(key(5)), put(key(6)), removeRange(key(4), key(6)), put(key(5, 0)))
  },
  "a write, a scan and a range delete can have thousands of keys": (subject) => {
    subject.write(...Array.from({ length: 5000 }, (_, i) => put(key(i >> 8, i & 255))))
    subject.model.checkScan(subject.engine)
    subject.write(removeRange(key(0, 9), key(19, 99)))
  },
  "a scan that ends early and a closed snapshot hold nothing back": (subject) => {
    subject.write(put(key(1)), put(key(2)), put(key(3)))
    for (let i = 0; i < 300; i++) {
      subject.snapshot()
      subject.check((model, reader) => model.checkScan(reader, { limit: 1 }))
      subject.closeSnapshot()
    }
    subject.write(remove(key(1)))
  },
  "later calls do not change the arrays that a read returned": (subject) => {
    subject.write(put(key(1)), put(key(2)))
    const arrays = [subject.engine.get(key(1)), ...entriesOf(subject.engine).flat()]
    for (let i = 5; i < 9; i++) {
      subject.write(put(key(1), filled(3, i)), remove(key(2)), put(key(i)))
      subject.check()
    }
    deepStrictEqual(arrays.map(show), [filled(3, 1), key(1), filled(3, 1), key(2), filled(3, 2)].map(show))
  },
  "snapshots keep their state during writes and syncs, also before their first read": async (subject) => {
    for (let n = 0; n < 16; n++) {
      subject.snapshot()
      subject.snapshot()
      subject.write(...numbered(n))
    }
    for (const index of [31, 15, 14, 0]) subject.closeSnapshot(index)
    subject.write(removeRange(allKeys.start, allKeys.end))
    await subject.engine.sync()
  },
  "reads and writes continue during a sync": async (subject) => {
    subject.write(...numbered(1))
    const meanwhile = async (): Promise<void> => {
      subject.write(...numbered(2))
      subject.check()
    }
    await Promise.all([subject.engine.sync(), meanwhile()])
  }
}

const randomCases = (seed: number, isDurable: boolean): Cases => ({
  [`random writes, reads and snapshots agree with a sorted array (seed ${seed})`]: (subject) => {
    const random = randomFrom(seed)
    const anyKey = (): Uint8Array =>
      Uint8Array.of(1 + random(2), ...Array.from({ length: random(4) }, () => [0, 1, 128, 255][random(4)]!))
    const anyRange = (): readonly [Uint8Array, Uint8Array] => {
      const [start, end] = [anyKey(), anyKey()]
      return Buffer.compare(start, end) < 0 ? [start, end] : anyRange()
    }
    const anyChange = (): EngineChange => {
      const dice = random(20)
      if (dice === 0) return removeRange(...anyRange())
      return dice < 6 ? remove(anyKey()) : put(anyKey(), filled(random(dice === 6 ? 9000 : 12), random(256)))
    }
    for (let step = 0; step < 150; step++) {
      subject.write(...Array.from({ length: 1 + random(10) }, anyChange))
      if (random(8) === 0) subject.snapshot()
      if (random(8) === 0) subject.closeSnapshot()
      const [start, end] = anyRange()
      subject.check((model, reader) => {
        for (const one of [start, end]) model.checkGet(reader, one)
        model.checkScan(reader, { start, end, limit: 1 + random(20) })
      })
    }
  },
  [`rows stay deleted after adjacent and nested range deletes, syncs and restarts (seed ${seed})`]: async (
    _,
    fixture
  ) => {
    const random = randomFrom(seed)
    let subject = await fixture.open()
    for (let round = 0; round < 40; round++) {
      subject.write(
        ...Array.from({ length: 1 + random(60) }, () => put(neighbourKey(random), filled(random(300), round)))
      )
      const keys = entriesOf(subject.model).map(([one]) => one)
      for (const { end, start } of drawRanges(random, keys)) {
        subject.write(removeRange(start, end))
        if (random(4) === 0) subject.snapshot()
        if (random(4) === 0) subject.closeSnapshot()
        if (random(8) === 0) await subject.engine.sync()
      }
      subject.check()
      if (isDurable && random(4) === 0) subject = await fixture.checkReopened(subject)
    }
    if (isDurable) await fixture.checkReopened(subject)
  }
})

const crashCases: Cases = {
  "a write during a sync is durable after the next sync": async (subject, fixture) => {
    subject.write(...numbered(1))
    const meanwhile = async (): Promise<void> => subject.write(...numbered(2))
    await Promise.all([subject.engine.sync(), meanwhile()])
    await subject.engine.sync()
    await fixture.checkRecovery(readImage(subject.directory), [subject.model])
  },
  "a crash keeps all synced writes, and loses later ones only whole and from the end": async (subject, fixture) => {
    for (let n = 0; n < 5; n++) subject.write(...numbered(n))
    await subject.engine.sync()
    const states = [subject.model]
    let image = readImage(subject.directory)
    await fixture.checkRecovery(image, states)
    for (let n = 5; n < 8; n++) {
      subject.write(...numbered(n))
      states.push(subject.model)
    }
    // Test both before and after the sync, because an engine may append to its log in either `write` or `sync`.
    for (const isSynced of [false, true]) {
      if (isSynced) await subject.engine.sync()
      const before = image
      image = readImage(subject.directory)
      for (const torn of tornImages(before, image)) await fixture.checkRecovery(torn, states)
      await fixture.checkRecovery(image, isSynced ? [subject.model] : states)
    }
  }
}

/**
 * Registers the tests of the engine contract. `runner.test` is the `test` function of `node:test` or `bun:test`. A
 * crash is simulated by copying the open engine's files, so the tests cannot see whether `sync` reaches the device.
 */
export const testEngine = (
  factory: DefinedEngine,
  runner: { readonly test: (name: string, body: () => Promise<void>) => unknown }
): void => testEngineWithSeed(factory, runner, usersSeed)

export const testEngineWithSeed = (
  factory: DefinedEngine,
  runner: Parameters<typeof testEngine>[1],
  seed: number
): void => {
  if (!isDefinedEngine(factory) || typeof runner?.test !== "function")
    throw new TypeError(
      "testEngine takes the result of defineEngine, and { test } with the function of your test runner"
    )
  const all: Cases = { ...cases, ...randomCases(seed, factory.durable), ...(factory.durable && crashCases) }
  for (const [name, body] of Object.entries(all)) {
    runner.test(`engine ${factory.kind}: ${name}`, async () => {
      const fixture = new Fixture(factory)
      const errors: Array<unknown> = []
      try {
        const subject = await fixture.open()
        await body(subject, fixture)
        subject.check()
        if (factory.durable) await fixture.checkReopened(subject)
      } catch (error) {
        errors.push(error)
      }
      errors.push(...(await fixture.close()))
      // Throw only the first error, because it is the cause of any later errors.
      if (errors.length > 0) throw errors[0]
    })
  }
}
