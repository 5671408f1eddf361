/** The conversions that a release has finished or begun can be used, finished and undone. make.ts wrote the files. */
import { describe, expect, test } from "bun:test"
import { join } from "node:path"
import { directoryBytes } from "@reefkv/node/testing"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { convert, undo } from "../convert/support.ts"
import { archivesOf, isOfNewestOr, pairsIn, unpack } from "./archives.ts"
import { clicks, unorderedQueue } from "./convertedSample.ts"
import { rawPairs } from "./sample.ts"
import { upgraded } from "./upgraded.ts"

const expectSample = async (directory: string, engine: string) => {
  await using db = await reefkv.open(directory, { engine })
  expect(await pairsIn(db.raw)).toEqual(rawPairs)
  const got: Array<string> = []
  const all = Promise.withResolvers<void>()
  const consumer = db
    .in(unorderedQueue(reefkv))
    .consume(({ value }) => got.push(value) === clicks.length && all.resolve(), { groupConcurrency: 1 })
  await all.promise
  await consumer.stop()
  expect(got.toSorted()).toEqual(clicks)
}

const expectRefused = async (directory: string, sentence: string) => {
  const before = directoryBytes(directory)
  expect(await reefkv.open(directory).catch((error) => error)).toMatchObject({
    reason: "refused",
    message: expect.stringContaining(sentence)
  })
  expect(directoryBytes(directory)).toEqual(before)
}

describe.each(sampleOf(archivesOf("converted"), (archive) => isOfNewestOr(archive, "0.7")))("%s", (archive) => {
  const conversion = async (name: string) => {
    const files = await unpack(archive)
    return { ...files, source: join(files.directory, name, "source"), target: join(files.directory, name, "target") }
  }

  test("the target of a conversion has all data, and its source is refused", async () => {
    using files = await conversion("finished")
    await expectRefused(files.source, "is retired")
    await expectSample(files.target, "rocksdb")
  })

  test("a conversion can be undone", async () => {
    using files = await conversion("finished")
    await expect(undo(files.source, files.target)).rejects.toThrow("reefkv ctl upgrade")
    await undo(await upgraded(files.source), await upgraded(files.target))
    await expectRefused(files.target, "is unfinished")
    await expectSample(files.source, "sqlite")
  })

  test("a conversion that stopped before the source was retired can be abandoned", async () => {
    using files = await conversion("copied")
    await expectRefused(files.target, "is unfinished")
    await expectSample(files.source, "sqlite")
  })

  test("a conversion that stopped after the source was retired can be finished", async () => {
    using files = await conversion("retired")
    await expectRefused(files.target, "is unfinished")
    await convert(await upgraded(files.source), await upgraded(files.target), "sqlite")
    await expectRefused(files.source, "is retired")
    await expectSample(files.target, "sqlite")
  })
})
