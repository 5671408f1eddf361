/** Makes a source map a fifth as large: it tells the line of each position, and not its column. */
import { decode, encode, type SourceMapSegment } from "@jridgewell/sourcemap-codec"

export const byLines = (text: string): string => {
  const map: { readonly mappings: string; readonly sources: ReadonlyArray<string> } = JSON.parse(text)
  const lines = decode(map.mappings).map((segments) =>
    segments.flatMap(([column, source, line], at): Array<SourceMapSegment> => {
      const before = segments[at - 1]
      if (before !== undefined && before[1] === source && before[2] === line) return []
      return [source === undefined || line === undefined ? [column] : [column, source, line, 0]]
    })
  )
  // The place of the build means nothing where the package is installed.
  const sources = map.sources.map((path) =>
    path.replace(/^.*\/(?=node_modules\/|packages\/[^/]+\/(src|scripts)\/)/, "")
  )
  return JSON.stringify({ ...map, sources, names: [], mappings: encode(lines) })
}
