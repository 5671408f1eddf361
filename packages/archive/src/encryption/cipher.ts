/**
 * The bytes of an encrypted object (docs/formats.md): a header, and frames of AES-256-GCM.
 *
 * Each object has its own key, derived from the user's key, a random salt and the object's name. So the number of a frame can be its
 * nonce, and an object under another name does not decrypt. The nonce also says whether the frame is the last, which detects a cut.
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
/** The content of each frame but the last, which is shorter and can be empty. */
export const frameBytes = 256 * 1024
export const tagBytes = 16
/** What encryption adds to an object of one frame. */
export const encryptionBytes = headerBytes + tagBytes

export interface Header {
  readonly version: number
  readonly keyId: string
  readonly salt: Uint8Array
}

const derive = (key: Uint8Array, salt: Uint8Array, purpose: string, bytes: number): Buffer =>
  Buffer.from(hkdfSync("sha256", key, salt, purpose, bytes))

/** Names a key in hex, and reveals nothing of it. */
export const keyIdOf = (key: Uint8Array): string => derive(key, magic, "key id", keyIdBytes).toString("hex")

/** The checksum tells a damaged header from a wrong key. */
const sumOf = (fields: Uint8Array): Buffer => createHash("sha256").update(fields).digest().subarray(0, sumBytes)

export const newHeader = (keyId: string): Header => ({ version, keyId, salt: randomBytes(saltBytes) })

export const encodeHeader = (header: Header): Uint8Array => {
  const fields = Buffer.concat([magic, Uint8Array.of(header.version), Buffer.from(header.keyId, "hex"), header.salt])
  return Buffer.concat([fields, sumOf(fields)])
}

/** Undefined if the header is cut or changed. */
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
    // HKDF limits the length of its purpose, so the name enters as a hash.
    this.key = derive(userKey, salt, `object ${createHash("sha256").update(name).digest("hex")}`, 32)
  }

  encrypt(content: Uint8Array): Uint8Array {
    const cipher = createCipheriv("aes-256-gcm", this.key, this.nextNonce(content.length))
    return Buffer.concat([cipher.update(content), cipher.final(), cipher.getAuthTag()])
  }

  /** Undefined if the frame is not the one that was written at this place. */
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
      // `final` throws only if the tag does not fit.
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
