/** The asynchronous functions of the runtime that a simulated process may call, because they do not depend on the outside world. */
import fs from "node:fs"
import type { Transform } from "node:stream"
import type { Computations } from "./Computations.ts"
import type { AnyFunction, Patches } from "./Patches.ts"
import { asyncTwinsIn, at, builtin, methodsOf, words } from "./runtimeFunctions.ts"

const zlibStreams = words(
  "Gzip Gunzip Deflate Inflate DeflateRaw InflateRaw Unzip BrotliCompress BrotliDecompress ZstdCompress ZstdDecompress"
)

const hasCallback = (args: ReadonlyArray<unknown>): boolean => typeof args.at(-1) === "function"

export const allowComputations = (patches: Patches, computations: Computations): void => {
  const zlib = builtin("node:zlib")
  const nodeCrypto = builtin("node:crypto")
  const password = at(globalThis, "Bun", "password")
  const subtle: object = Object.getPrototypeOf(crypto.subtle)
  const ofCrypto = [...asyncTwinsIn(nodeCrypto), ...words("sign verify diffieHellman encapsulate decapsulate")]
  patches.intercept(zlib, asyncTwinsIn(zlib), withCallback(computations))
  // Leave out `randomFill`, which globals.ts replaces with a seeded version.
  const withoutRandom = ofCrypto.filter((name) => name !== "randomFill")
  patches.intercept(nodeCrypto, withoutRandom, withCallback(computations))
  const withPromise: Interceptor = (original, self, args) =>
    computations.withPromise(Reflect.apply(original, self, args))
  patches.intercept(subtle, methodsOf(subtle), withPromise)
  patches.intercept(password, asyncTwinsIn(password), withPromise)
  // Intercepting the prototypes also covers functions that were saved before the run, such as `promisify(gzip)`.
  for (const name of zlibStreams) {
    patches.intercept(at(zlib, name, "prototype"), ["_transform"], (original, self, args) =>
      computations.withChunk(original, self as Transform, args)
    )
  }
}

type Interceptor = Parameters<Patches["intercept"]>[2]

const withCallback =
  (computations: Computations): Interceptor =>
  (original, self, args) =>
    hasCallback(args) ? computations.withCallback(original, self, args) : Reflect.apply(original, self, args)

/** The functions with which loggers write to a descriptor that is already open. */
export const outputFunctions = words("write writev fsync fdatasync")

/** How often a write to a full pipe is attempted, once per millisecond. */
const fullPipeTriesMax = 10_000

/**
 * Makes asynchronous writes to open descriptors synchronous, and runs their callbacks in the same step. Logging
 * therefore does not change a run, and a kill leaves no logger waiting for a callback.
 */
export const allowOutput = (patches: Patches): void => {
  for (const name of outputFunctions) {
    patches.intercept(fs, [name], (original, self, args) => {
      if (!hasCallback(args)) return Reflect.apply(original, self, args)
      const callback = args.at(-1) as AnyFunction
      try {
        const count = whenPipeHasRoom(() => Reflect.apply(Reflect.get(fs, `${name}Sync`), fs, args.slice(0, -1)))
        return process.nextTick(callback, null, ...(count === undefined ? [] : [count, args[1]]))
      } catch (error) {
        if (error instanceof TypeError || error instanceof RangeError) throw error
        return process.nextTick(callback, error)
      }
    })
  }
}

/**
 * Retries a write to a full pipe, and blocks meanwhile. Otherwise a logger would retry with a timer, and the run would
 * depend on the reader of the pipe.
 */
const whenPipeHasRoom = (write: () => unknown): unknown => {
  for (let tries = 1; ; tries++) {
    try {
      return write()
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN" || tries === fullPipeTriesMax) throw error
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1)
    }
  }
}
