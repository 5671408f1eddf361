/** The lives from the data of the earlier releases. */
import { lives, livesInCi, testLives } from "./lives.ts"

testLives(lives.slice(0, -livesInCi))
