/** Where hosts stand on the stage, as shares of its width and height. */
export interface Point {
  readonly x: number
  readonly y: number
}

/** Beside their names, so that messages do not cross the text. */
const fixed: Readonly<Record<string, Point>> = {
  you: { x: 0.06, y: 0.28 },
  others: { x: 0.08, y: 0.72 },
  clients: { x: 0.06, y: 0.28 },
  scheduler: { x: 0.91, y: 0.5 }
}
const radius: Point = { x: 0.27, y: 0.36 }

/** Stores stand in a ring, the first one on the left. */
export const pointsOf = (names: ReadonlyArray<string>): ReadonlyMap<string, Point> => {
  const points = new Map(Object.entries(fixed))
  // A triangle stands on its tip, so that its middle is higher than that of its corners.
  const isTriangle = names.length === 3
  const centre: Point = { x: 0.5, y: isTriangle ? 0.4 : 0.5 }
  names.forEach((name, i) => {
    const angle = Math.PI * (1 + (2 * i) / names.length) + (isTriangle ? Math.PI / 6 : 0)
    points.set(name, { x: centre.x + radius.x * Math.cos(angle), y: centre.y + radius.y * Math.sin(angle) })
  })
  return points
}
