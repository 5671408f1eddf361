/**
 * Makes a source map small. It tells the line of each position, and not its column. It leaves out libraries and generated codecs:
 * a stack trace shows their place in the package.
 */
import { decode, encode, type SourceMapSegment } from "@jridgewell/sourcemap-codec"

/** The place of the build means nothing where the package is installed. */
const inWorkspace = (path: string): string =>
  path.replaceAll("\\", "/").replace(/^.*\/(?=node_modules\/|packages\/[^/]+\/(src|scripts)\/)/, "")

const isWrittenHere = (path: string): boolean =>
  inWorkspace(path).startsWith("packages/") && !inWorkspace(path).includes("/generated/")

export const byLines = (text: string): string => {
  const map: { readonly mappings: string; readonly sources: ReadonlyArray<string> } = JSON.parse(text)
  const paths = map.sources.map(inWorkspace)
  const sources = paths.filter(isWrittenHere)
  const indexes = paths.map((path) => sources.indexOf(path))
  // Node takes the last segment before a position, also from an earlier line. So a segment without a source ends what is mapped.
  let isMapped = false
  const lines = decode(map.mappings).map((segments) =>
    segments.flatMap(([column, source, line], at): Array<SourceMapSegment> => {
      const index = source === undefined ? -1 : (indexes[source] ?? -1)
      const wasMapped = isMapped
      isMapped = index >= 0
      if (index < 0 || line === undefined) return wasMapped ? [[column]] : []
      const before = segments[at - 1]
      return before !== undefined && before[1] === source && before[2] === line ? [] : [[column, index, line, 0]]
    })
  )
  return JSON.stringify({ ...map, sources, names: [], mappings: encode(lines) })
}
