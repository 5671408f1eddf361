/**
 * Makes a source map small. It tells the line of each position, and not its column. It leaves out libraries and generated codecs:
 * a stack trace shows their place in the package.
 */
import { decode, encode, type SourceMapSegment } from "@jridgewell/sourcemap-codec"

interface SourceMap {
  readonly mappings: string
  readonly sources: ReadonlyArray<string>
}

/** The place of the build means nothing where the package is installed. */
const inWorkspace = (path: string): string =>
  path.replaceAll("\\", "/").replace(/^.*\/(?=node_modules\/|packages\/[^/]+\/(src|scripts)\/)/, "")

const isWrittenHere = (path: string): boolean =>
  inWorkspace(path).startsWith("packages/") && !inWorkspace(path).includes("/generated/")

/** Returns a test of whether a position of `code` is in a line that the small map leaves out. `text` is the full map. */
export const libraryTestOf = (text: string, code: string): ((position: number) => boolean) => {
  const map: SourceMap = JSON.parse(text)
  const isLibrary = map.sources.map((path) => !isWrittenHere(path))
  const lines = decode(map.mappings)
  const starts = [0, ...Array.from(code.matchAll(/\n/g), ({ index }) => index + 1)]
  return (position) => isLibrary[lines[starts.findLastIndex((start) => start <= position)]?.[0]?.[1] ?? -1] === true
}

/** Closing brackets, and properties with a number or a plain text, cannot throw. So no stack trace points at them. */
const cannotThrow = /^([\w$]+:([\d!.e]+\b|"[^"\\]*")|[\s)\]},;])*$/

/** Keeps the first segment of each run of code from one source line, unless that code cannot throw. */
const startsOfLines = (segments: ReadonlyArray<SourceMapSegment>, code: string): Array<SourceMapSegment> => {
  const starts = segments.filter(([, source, line], at) => {
    const before = segments[at - 1]
    return before === undefined || before[1] !== source || before[2] !== line
  })
  return starts.filter(([column], at) => !cannotThrow.test(code.slice(column, starts[at + 1]?.[0])))
}

/** `text` is the map of `code`. */
export const byLines = (text: string, code: string): string => {
  const map: SourceMap = JSON.parse(text)
  const paths = map.sources.map((path) => (isWrittenHere(path) ? inWorkspace(path) : undefined))
  const codeLines = code.split("\n")
  // The code of many sources has moved to other modules, so the map lists only those that it uses.
  const indexes = new Map<string, number>()
  // Node takes the last segment before a position, also from an earlier line. So a segment without a source ends what is mapped.
  let isMapped = false
  const lines = decode(map.mappings).map((segments, at) =>
    startsOfLines(segments, codeLines[at] ?? "").flatMap(([column, source, line]): Array<SourceMapSegment> => {
      const path = source === undefined ? undefined : paths[source]
      const wasMapped = isMapped
      isMapped = path !== undefined
      if (path === undefined || line === undefined) return wasMapped ? [[column]] : []
      const index = indexes.get(path) ?? indexes.size
      indexes.set(path, index)
      return [[column, index, line, 0]]
    })
  )
  return JSON.stringify({ ...map, sources: [...indexes.keys()], names: [], mappings: encode(lines) })
}
