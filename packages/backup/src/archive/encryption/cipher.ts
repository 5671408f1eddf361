/**
 * The format of an encrypted object (docs/internals/formats.md): a header, and frames of AES-256-GCM.
 *
 * Each object has its own key, derived from the user's key, a random salt and the object's name. The number of a frame
 * can therefore serve as its nonce, and a renamed object does not decrypt. The nonce also says whether the frame is the
 * last, which detects truncation.
 */
import { createCipheriv, createDecipheriv, createHash, hkdfSync, randomBytes } from "node:crypto"

export const magic = Buffer.from("RKVcrypt")
export const version = 1
const keyIdBytes = 8
const saltBytes = 32
const sumBytes = 4
const keyIdAt = magic.length + 1
const saltAt = keyIdAt + keyIdBytes
const sumAt = saltAt + saltBytes
export const headerBytes = sumAt + sumBytes
/** The size of the content of each frame. The last frame is always shorter, and can be empty. */
export const frameBytes = 256 * 1024
export const tagBytes = 16

export interface Header {
  readonly version: number
  readonly keyId: string
  readonly salt: Uint8Array
}

const derive = (key: Uint8Array, salt: Uint8Array, purpose: string, bytes: number): Buffer =>
  Buffer.from(hkdfSync("sha256", key, salt, purpose, bytes))

/** Derives a hex id from a key. The id reveals nothing about the key. */
export const keyIdOf = (key: Uint8Array): string => derive(key, magic, "key id", keyIdBytes).toString("hex")

/** Computes the header's checksum, which distinguishes a damaged header from a wrong key. */
const sumOf = (fields: Uint8Array): Buffer => createHash("sha256").update(fields).digest().subarray(0, sumBytes)

export const newHeader = (keyId: string): Header => ({ version, keyId, salt: randomBytes(saltBytes) })

export const encodeHeader = (header: Header): Uint8Array => {
  const fields = Buffer.concat([magic, Uint8Array.of(header.version), Buffer.from(header.keyId, "hex"), header.salt])
  return Buffer.concat([fields, sumOf(fields)])
}

/** Decodes a header. Returns undefined if it is truncated or modified. */
export const decodeHeader = (bytes: Uint8Array): Header | undefined => {
  const header = Buffer.from(bytes)
  if (!sumOf(header.subarray(0, sumAt)).equals(header.subarray(sumAt))) return undefined
  return {
    version: header.readUInt8(magic.length),
    keyId: header.toString("hex", keyIdAt, saltAt),
    salt: header.subarray(saltAt, sumAt)
  }
}

/** Encrypts or decrypts the frames of one object, in their order. */
export class FrameCipher {
  private readonly key: Uint8Array
  private frames = 0

  constructor(userKey: Uint8Array, { salt }: Header, name: string) {
    // Hash the name, because HKDF limits the length of its `info` parameter.
    this.key = derive(userKey, salt, `object ${createHash("sha256").update(name).digest("hex")}`, 32)
  }

  encrypt(content: Uint8Array): Uint8Array {
    const cipher = createCipheriv("aes-256-gcm", this.key, this.nextNonce(content.length))
    return Buffer.concat([cipher.update(content), cipher.final(), cipher.getAuthTag()])
  }

  /**
   * Decrypts the next frame. Returns undefined if authentication fails, because the frame was modified or belongs
   * elsewhere.
   */
  decrypt(frame: Uint8Array): Uint8Array | undefined {
    const contentBytes = frame.length - tagBytes
    if (contentBytes < 0) return undefined
    const decipher = createDecipheriv("aes-256-gcm", this.key, this.nextNonce(contentBytes))
    decipher.setAuthTag(frame.subarray(contentBytes))
    const content = decipher.update(frame.subarray(0, contentBytes))
    try {
      decipher.final()
      return content
    } catch {
      // `final` throws only if the authentication tag does not match.
      return undefined
    }
  }

  private nextNonce(contentBytes: number): Uint8Array {
    const nonce = Buffer.alloc(12)
    nonce.writeUIntBE(this.frames++, 5, 6)
    nonce.writeUInt8(contentBytes < frameBytes ? 1 : 0, 11)
    return nonce
  }
}
