import { expect, test } from "bun:test"
import { fingerprint64 } from "../src/fingerprint64.ts"

/** By Go's `farm.Fingerprint64`, with which client-go hashes its keys. One of each length at which the function changes. */
const known: ReadonlyArray<readonly [length: number, hash: bigint]> = [
  [0, 0x9ae16a3b2f90404fn],
  [1, 0x47a24c13b17e583en],
  [3, 0x40b4412e33eefd64n],
  [4, 0xc107ef4cfd78de68n],
  [7, 0xef296bc3f2781108n],
  [8, 0xaf3c2feaecfb8228n],
  [16, 0x8935c33c50c919d8n],
  [17, 0xeb5e445e8ed8468fn],
  [32, 0x37679234ee53fb79n],
  [33, 0xace067ceef8b7acdn],
  [64, 0x99cef40b2c6f98ecn],
  [65, 0x62c410b763bef3dn],
  [128, 0xdbceebb7b5db6dc9n],
  [129, 0x4651ad82f97e3ac7n],
  [200, 0x2cf7f5990a1b14fn]
]

test("Fingerprint64 is the function of TiKV's clients", () => {
  for (const [length, hash] of known) {
    const key = Uint8Array.from({ length }, (_, i) => (i * 7 + length) & 0xff)
    expect([length, fingerprint64(key)]).toEqual([length, hash])
  }
})
