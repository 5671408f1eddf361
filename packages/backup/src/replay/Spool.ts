/**
 * Keeps downloaded bytes until a restore ends: the first 8 MiB in memory, and the rest in a temporary file. The file is
 * unlinked at once, so a killed process leaves nothing behind. It is encrypted with a key that only this process has,
 * because the archive may be encrypted.
 */
import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto"
import { closeSync, openSync, readSync, statfsSync, unlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

const memoryBytesMax = 8 * 1024 * 1024
/**
 * The share of the free disk space that the temporary file may use. It is small because the restored database may be on
 * the same disk, and is several times as large as a compressed archive.
 */
const freeShareMax = 0.1
/** `TMPFS_MAGIC` of Linux. Nothing is written to a tmpfs, because a file there takes memory. */
const tmpfsType = 0x0102_1994
const cipherName = "aes-256-gcm"

interface SpoolFile {
  readonly fd: number
  readonly key: Uint8Array
  readonly bytesMax: number
}

/** Returns a copy of the kept bytes. It throws if the file cannot be read. */
export type Kept = () => Uint8Array

const openFile = (): SpoolFile => {
  const { bavail, bsize, type } = statfsSync(tmpdir())
  const path = join(tmpdir(), `reefkv-restore-${randomBytes(12).toString("hex")}`)
  const fd = openSync(path, "wx+", 0o600)
  unlinkSync(path)
  return { fd, key: randomBytes(32), bytesMax: type === tmpfsType ? 0 : bavail * bsize * freeShareMax }
}

const nonceOf = (position: number): Uint8Array => {
  const nonce = Buffer.alloc(12)
  nonce.writeDoubleBE(position)
  return nonce
}

export class Spool {
  private memoryBytes = 0
  private fileBytes = 0
  private file: SpoolFile | undefined
  private hasFailed = false

  /** Stores the bytes, and returns a function that reads them back. Returns undefined if there is no space left. */
  keep(bytes: Uint8Array): Kept | undefined {
    if (this.memoryBytes + bytes.length <= memoryBytesMax) return this.keepInMemory(new Uint8Array(bytes))
    if (this.hasFailed) return undefined
    try {
      this.file ??= openFile()
      return this.fileBytes + bytes.length > this.file.bytesMax ? undefined : this.append(this.file, bytes)
    } catch {
      // A folder that is read-only or full must not stop a restore, which then downloads the bytes again.
      this.hasFailed = true
      return undefined
    }
  }

  close(): void {
    if (this.file !== undefined) closeSync(this.file.fd)
  }

  private keepInMemory(copy: Uint8Array): Kept {
    this.memoryBytes += copy.length
    return () => copy.slice()
  }

  private append({ fd, key }: SpoolFile, bytes: Uint8Array): Kept {
    const { length } = bytes
    const position = this.fileBytes
    const cipher = createCipheriv(cipherName, key, nonceOf(position))
    writeFileSync(fd, cipher.update(bytes))
    cipher.final()
    const tag = cipher.getAuthTag()
    this.fileBytes += length
    return () => {
      const stored = Buffer.allocUnsafe(length)
      readSync(fd, stored, 0, length, position)
      const decipher = createDecipheriv(cipherName, key, nonceOf(position)).setAuthTag(tag)
      const plain = decipher.update(stored)
      decipher.final()
      return plain
    }
  }
}
