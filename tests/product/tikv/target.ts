/** Lets a test file run a second time, through the strict front (packages/client/test/tikv). */
import { afterAll, beforeAll, describe, test } from "bun:test"

let isLoadingForTikv = false
let isRunningOnTikv = false
let intervalMs = 1_000

/** For `virtualStore`, and for a test that expects something else of TiKV. */
export const isOnTikv = (): boolean => isLoadingForTikv || isRunningOnTikv

/** TiKV's `cdc.min-ts-interval` for the running file. */
export const resolveEveryMs = (): number => intervalMs

/** `test`, for one that cannot apply to TiKV. The reason is for the reader. */
export const notOnTikv = (_reason: string): typeof test => (isLoadingForTikv ? ((() => {}) as never) : test)

/** Registers the tests of these files again. Their names are relative to the folder of the tests. */
export const testOnTikv = (files: ReadonlyArray<string>, { resolveEveryMs = 1_000 } = {}): void => {
  for (const file of files) {
    describe(`${file} on TiKV`, async () => {
      beforeAll(() => {
        isRunningOnTikv = true
        intervalMs = resolveEveryMs
      })
      afterAll(() => {
        isRunningOnTikv = false
      })
      isLoadingForTikv = true
      // With the query it is another module than the one that may have run already.
      await import(`../${file}.test.ts?tikv`).finally(() => {
        isLoadingForTikv = false
      })
    })
  }
}
