/** The paged lists of a bucket: its objects, and its unfinished uploads. A page can be short or empty without being the last. */
import { unescape as unescapeQuery } from "node:querystring"
import { Effect, Option, Stream } from "effect"
import { type ArchiveError, compareNames, isHidden, isName, type ListedObject, type ListOptions } from "../Archive.ts"
import type { Bucket } from "./Bucket.ts"
import { childrenOf, childText, rootOf, type XmlElement } from "./xml.ts"

/** The maximum number of objects in a page that S3 allows. */
const pageObjectsMax = 1000

type Query = Readonly<Record<string, string | undefined>>

/**
 * Reads a key from a page of a listing, and decodes it if the server has URL-encoded it, with `+` for a space. The
 * request asks for that encoding because XML cannot hold every character of a key, but not all servers comply.
 */
const keyIn = (page: XmlElement, parent: XmlElement, field: string): string => {
  const text = childText(parent, field) ?? ""
  return childText(page, "EncodingType") === "url" ? unescapeQuery(text.replaceAll("+", " ")) : text
}

/**
 * Streams the pages of a listing. `positionAfter` returns the query fields that ask for the page after a given page.
 */
const pagesOf = (
  bucket: Bucket,
  action: string,
  rootName: string,
  query: Query,
  positionAfter: (page: XmlElement) => Query
): Stream.Stream<XmlElement, ArchiveError> =>
  Stream.paginate(
    {},
    Effect.fnUntraced(function* (position: Query) {
      const page = yield* bucket.send({
        action,
        method: "GET",
        query: { ...query, ...position, "encoding-type": "url" },
        onSuccess: ({ body }) => {
          const root = rootOf(body)
          return root?.name === rootName ? root : undefined
        }
      })
      if (childText(page, "IsTruncated") !== "true") return [[page], Option.none()] as const
      const next = positionAfter(page)
      if (Object.entries(next).every(([field, value]) => !value || value === position[field])) {
        return yield* bucket.failure("unsupported", action, "the server does not say where the list continues")
      }
      return [[page], Option.some(next)] as const
    })
  )

export const listObjects = (
  bucket: Bucket,
  prefix: string,
  { after = "", limit = Infinity }: ListOptions
): Stream.Stream<ListedObject, ArchiveError> => {
  const action = prefix === "" ? "list the objects" : `list ${prefix}`
  const root = bucket.settings.prefix
  const query = {
    "list-type": "2",
    prefix: root + prefix,
    "start-after": after === "" ? undefined : root + after,
    "max-keys": String(Math.min(limit, pageObjectsMax))
  }
  let last = after
  const objectsIn = Effect.fnUntraced(function* (page: XmlElement) {
    const objects: Array<ListedObject> = []
    for (const entry of childrenOf(page, "Contents")) {
      const key = keyIn(page, entry, "Key")
      const name = key.slice(root.length)
      // Skip hidden objects and invalid names, such as the objects ending in a slash by which S3 consoles represent
      // empty folders.
      if (key.startsWith(query.prefix) && (!isName(name) || isHidden(name))) continue
      // Fail if the listing is out of order. Callers search it for the end of a log, and would find the wrong end.
      if (!key.startsWith(query.prefix) || compareNames(name, last) <= 0) {
        return yield* bucket.failure("unsupported", action, "the server does not list the wanted objects in order")
      }
      last = name
      objects.push({ name, bytes: Number(childText(entry, "Size")) })
    }
    return objects
  })
  return pagesOf(bucket, action, "ListBucketResult", query, (page) => ({
    "continuation-token": childText(page, "NextContinuationToken")
  })).pipe(Stream.mapEffect(objectsIn), Stream.flattenIterable, Stream.take(limit))
}

/**
 * Lists objects with their modification times. Unlike `listObjects`, this includes hidden objects. `modifiedMs` is NaN
 * if the server does not report the time.
 */
export const listModifiedTimes = (bucket: Bucket, prefix: string) => {
  const root = bucket.settings.prefix
  const query = { "list-type": "2", prefix: root + prefix }
  const objectsIn = (page: XmlElement) =>
    childrenOf(page, "Contents").flatMap((entry) => {
      const key = keyIn(page, entry, "Key")
      const modifiedMs = Date.parse(childText(entry, "LastModified") ?? "")
      return key.startsWith(query.prefix) ? [{ name: key.slice(root.length), modifiedMs }] : []
    })
  return pagesOf(bucket, `list ${prefix}`, "ListBucketResult", query, (page) => ({
    "continuation-token": childText(page, "NextContinuationToken")
  })).pipe(Stream.map(objectsIn), Stream.flattenIterable)
}

export interface UnfinishedUpload {
  readonly name: string
  readonly uploadId: string
  readonly startedMs: number
}

/**
 * Lists the unfinished multipart uploads under a prefix. MinIO lists an upload only if the prefix is its object's whole
 * name, but it removes old uploads by itself.
 */
export const listUploads = (bucket: Bucket, prefix: string): Stream.Stream<UnfinishedUpload, ArchiveError> => {
  const root = bucket.settings.prefix
  const query = { uploads: "", prefix: root + prefix }
  const uploadsIn = (page: XmlElement) =>
    childrenOf(page, "Upload").flatMap((entry) => {
      const key = keyIn(page, entry, "Key")
      const name = key.slice(root.length)
      const uploadId = childText(entry, "UploadId")
      const startedMs = Date.parse(childText(entry, "Initiated") ?? "")
      // Skip an entry without an upload id, because an abort request without that id would delete the object itself.
      return key.startsWith(query.prefix) && isName(name) && uploadId ? [{ name, uploadId, startedMs }] : []
    })
  return pagesOf(bucket, "list the unfinished uploads", "ListMultipartUploadsResult", query, (page) => ({
    "key-marker": keyIn(page, page, "NextKeyMarker"),
    "upload-id-marker": childText(page, "NextUploadIdMarker")
  })).pipe(Stream.map(uploadsIn), Stream.flattenIterable)
}
