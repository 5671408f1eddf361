/** Draws line and bar charts as SVG, readable on light and dark pages. */

export interface Series {
  readonly name: string
  /** Which of the colours. The same system should have the same one in every plot. */
  readonly colour: number
  readonly dashed: boolean
  /** In ascending order of x. */
  readonly points: ReadonlyArray<{ readonly x: number; readonly y: number }>
}

export interface Plot {
  readonly title: string
  readonly xLabel: string
  readonly yLabel: string
  readonly series: ReadonlyArray<Series>
}

/** Told apart with each common kind of colour blindness; lighter on a dark page. */
const colours = [
  { light: "#5f6b7a", dark: "#a9b4c2" },
  { light: "#0b6bcb", dark: "#6cb2ff" },
  { light: "#c2410c", dark: "#ff9a5c" },
  { light: "#0f7b5f", dark: "#4fd1a5" },
  { light: "#8b3fc7", dark: "#cf9bff" }
]

const width = 880
const height = 460
const area = { left: 76, right: 700, top: 56, bottom: 396 }
const labelGap = 18
const stepsMax = 6

/** Numbers at equal distances from 0 to at least `max`, in few steps of 1, 2 or 5 times a power of ten. */
export const ticksTo = (max: number): ReadonlyArray<number> => {
  if (!(max > 0)) return [0, 1]
  const power = 10 ** Math.floor(Math.log10(max / stepsMax))
  const step = power * ([1, 2, 5].find((one) => one * power * stepsMax >= max) ?? 10)
  return Array.from({ length: Math.ceil(max / step) + 1 }, (_, i) => Number((i * step).toPrecision(12)))
}

/** The same heights, moved apart where two are closer than `gap`. */
export const spreadOut = (heights: ReadonlyArray<number>, gap: number): ReadonlyArray<number> => {
  const order = heights.map((_, i) => i).sort((a, b) => heights[a]! - heights[b]!)
  const placed = [...heights]
  for (let i = 1; i < order.length; i++) {
    placed[order[i]!] = Math.max(placed[order[i]!]!, placed[order[i - 1]!]! + gap)
  }
  return placed
}

const shortNumber = (value: number): string =>
  value >= 1e6
    ? `${Number((value / 1e6).toFixed(2))} M`
    : value >= 1e3
      ? `${Number((value / 1e3).toFixed(2))} k`
      : `${value}`

const escaped = (text: string): string => text.replace(/&/g, "&amp;").replace(/</g, "&lt;")

const style = (): string => {
  const classes = (kind: "light" | "dark") =>
    colours.map((one, i) => `.c${i} { stroke: ${one[kind]}; fill: ${one[kind]} }`).join(" ")
  return [
    "text { font: 13px system-ui, sans-serif; fill: #1f2933 } .title { font-size: 16px; font-weight: 600 }",
    ".page { fill: #ffffff } .grid { stroke: #d9dee4 }",
    classes("light"),
    "@media (prefers-color-scheme: dark) {",
    "text { fill: #e4e8ed } .page { fill: #14181d } .grid { stroke: #39424c }",
    `${classes("dark")} }`,
    ".line { fill: none; stroke-width: 2.5; stroke-linejoin: round }"
  ].join("\n")
}

const svgOf = (title: string, pageHeight: number, elements: ReadonlyArray<string>): string =>
  [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${pageHeight}" role="img" aria-label="${escaped(title).replace(/"/g, "&quot;")}">`,
    `<style>\n${style()}\n</style>`,
    `<rect class="page" width="${width}" height="${pageHeight}"/>`,
    `<text class="title" x="${area.left}" y="28">${escaped(title)}</text>`,
    ...elements,
    "</svg>\n"
  ].join("\n")

export const plotSvg = ({ series, title, xLabel, yLabel }: Plot): string => {
  const points = series.flatMap((one) => one.points)
  const xTicks = ticksTo(Math.max(...points.map(({ x }) => x)))
  const yTicks = ticksTo(Math.max(...points.map(({ y }) => y)))
  const toX = (x: number) => round(area.left + (x / xTicks.at(-1)!) * (area.right - area.left))
  const toY = (y: number) => round(area.bottom - (y / yTicks.at(-1)!) * (area.bottom - area.top))
  const middle = { x: (area.left + area.right) / 2, y: (area.top + area.bottom) / 2 }
  const names = spreadOut(
    series.map((one) => toY(one.points.at(-1)?.y ?? 0)),
    labelGap
  )
  return svgOf(title, height, [
    ...yTicks.flatMap((tick) => [
      `<line class="grid" x1="${area.left}" x2="${area.right}" y1="${toY(tick)}" y2="${toY(tick)}"/>`,
      `<text x="${area.left - 8}" y="${toY(tick) + 4}" text-anchor="end">${shortNumber(tick)}</text>`
    ]),
    ...xTicks.map(
      (tick) => `<text x="${toX(tick)}" y="${area.bottom + 20}" text-anchor="middle">${shortNumber(tick)}</text>`
    ),
    `<text x="${middle.x}" y="${area.bottom + 46}" text-anchor="middle">${escaped(xLabel)}</text>`,
    `<text transform="translate(18 ${middle.y}) rotate(-90)" text-anchor="middle">${escaped(yLabel)}</text>`,
    ...series.flatMap(({ colour, dashed, name, points }, i) => {
      const colourClass = `c${colour % colours.length}`
      const path = points.map(({ x, y }) => `${toX(x)},${toY(y)}`).join(" ")
      const at = names[i]!
      return [
        `<polyline class="line ${colourClass}" ${dashed ? 'stroke-dasharray="6 5" ' : ""}points="${path}"/>`,
        ...points.map(({ x, y }) => `<circle class="${colourClass}" cx="${toX(x)}" cy="${toY(y)}" r="2.5"/>`),
        `<line class="line ${colourClass}" ${dashed ? 'stroke-dasharray="6 5" ' : ""}x1="${area.right + 10}" x2="${area.right + 28}" y1="${at}" y2="${at}"/>`,
        `<text x="${area.right + 34}" y="${at + 4}">${escaped(name)}</text>`
      ]
    })
  ])
}

export interface RatioGroup {
  readonly label: string
  /** A ratio above 1 means faster. */
  readonly bars: ReadonlyArray<{ readonly label: string; readonly ratio: number }>
}

const bars = { labelsEnd: 310, axis: 640, top: 52, step: 20, height: 13, doubling: 44 }

/** Horizontal bars on a logarithmic scale: to the right of the axis for faster, and to the left for slower. */
export const ratiosSvg = (title: string, groups: ReadonlyArray<RatioGroup>): string => {
  const rows = groups.flatMap((group) => [{ label: group.label, ratio: undefined }, ...group.bars])
  const bottom = bars.top + rows.length * bars.step
  return svgOf(title, bottom + bars.step, [
    `<line class="grid" x1="${bars.axis}" x2="${bars.axis}" y1="${bars.top}" y2="${bottom}"/>`,
    ...rows.map(({ label, ratio }, row) => {
      const top = bars.top + row * bars.step
      const text = (x: number, attribute: string, content: string): string =>
        `<text x="${round(x)}" y="${top + bars.height - 2}" ${attribute}>${escaped(content)}</text>`
      if (ratio === undefined) return text(area.left, 'style="font-weight: 600"', label)
      const isFaster = ratio >= 1
      const factor = isFaster ? ratio : 1 / ratio
      const length = round(Math.log2(factor) * bars.doubling)
      const left = round(isFaster ? bars.axis : bars.axis - length)
      const rounded = Number(factor.toPrecision(2))
      const verdict = rounded === 1 ? "as fast" : `${rounded} times as ${isFaster ? "fast" : "slow"}`
      return [
        text(bars.labelsEnd, 'text-anchor="end"', label),
        `<rect class="c${isFaster ? 3 : 2}" x="${left}" y="${top}" width="${length}" height="${bars.height}"/>`,
        isFaster
          ? text(left + length + 6, 'text-anchor="start"', verdict)
          : text(left - 6, 'text-anchor="end"', verdict)
      ].join("")
    })
  ])
}

const round = (value: number): number => Math.round(value * 10) / 10
