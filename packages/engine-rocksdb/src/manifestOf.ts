/**
 * Builds a MANIFEST that lists the given files, for a salvage. The formats are in RocksDB's db/version_edit.h and
 * db/log_format.h.
 *
 * Every table is placed in level 0, and declared to cover all keys. A scan then merges the tables by the sequence
 * numbers of their rows, and is correct. A `get` is not reliable, because it stops at the first table that has the key,
 * and the order of the tables is unknown.
 */
export interface NumberedFile {
  readonly number: number
  readonly bytes: number
}

const tags = { logNumber: 2, nextFileNumber: 3, lastSequence: 4, newTable: 103, newBlobFile: 400 }
const tableFields = { end: 1, oldestBlobFile: 4 }
const lastSequence = 2 ** 52
/**
 * The fixed size of a record. Each record is padded to this size by repeating a field, so that no record crosses the
 * end of a 32 KiB block.
 */
const recordBytes = 128
const headerBytes = 7
const wholeRecord = 1

type Field = number | ReadonlyArray<number>

/** Encodes a number as a varint, and a byte string as its length followed by its bytes. */
export const encode = (field: Field): Array<number> => {
  if (typeof field !== "number") return [field.length, ...field]
  return field < 128 ? [field] : [128 + (field % 128), ...encode(Math.floor(field / 128))]
}

/** CRC-32C, which RocksDB stores rotated and with an offset. */
export const checksumOf = (bytes: Uint8Array): number => {
  let crc = -1
  for (const byte of bytes) {
    crc ^= byte
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0)
  }
  return (((~crc >>> 15) | (~crc << 17)) + 0xa282ead8) >>> 0
}

const recordOf = (fields: ReadonlyArray<Field>): Buffer => {
  const content = fields.flatMap(encode)
  // The padding repeats the field "log number 0", which takes two bytes. To fill an odd length, write that field once
  // with a longer varint, in three bytes.
  if ((recordBytes - headerBytes - content.length) % 2 === 1) content.push(tags.logNumber, 128, 0)
  const record = Buffer.alloc(recordBytes)
  record.writeUInt16LE(recordBytes - headerBytes, 4)
  record.set([wholeRecord, ...content], headerBytes - 1)
  record.fill(Uint8Array.of(tags.logNumber, 0), headerBytes + content.length)
  record.writeUInt32LE(checksumOf(record.subarray(headerBytes - 1)))
  return record
}

/** A key of one byte, with the type "value" and the sequence number 0. All spaces lie between 0 and 255. */
const bound = (byte: number): Field => [byte, 1, 0, 0, 0, 0, 0, 0, 0]

export const manifestOf = (tables: ReadonlyArray<NumberedFile>, blobs: ReadonlyArray<NumberedFile>): Buffer => {
  const last = [...tables, ...blobs].reduce((most, { number }) => Math.max(most, number), 1)
  // Make every table refer to the oldest blob file, because RocksDB drops blob files that are older than any referenced
  // file.
  const oldest =
    blobs.length === 0 ? [] : [tableFields.oldestBlobFile, encode(Math.min(...blobs.map(({ number }) => number)))]
  return Buffer.concat(
    [
      [tags.logNumber, 0, tags.nextFileNumber, last + 1, tags.lastSequence, lastSequence],
      ...blobs.map(({ bytes, number }) => [tags.newBlobFile, number, 1, bytes, [], [], 0]),
      ...tables.map(({ bytes, number }) => [
        ...[tags.newTable, 0, number, bytes, bound(0), bound(255), 0, lastSequence],
        ...oldest,
        tableFields.end
      ])
    ].map(recordOf)
  )
}
