/** Operates the page that compares strategies. */

import { page } from './browser'

// `getByRole` would compute the role of each of several hundred partitions, at each call.
export const button = (name: string) => page.locator(`//button[normalize-space(.)="${name}" or @aria-label="${name}"]`)
export const field = (label: string) => page.locator('form').getByLabel(label)
export const press = (key: string) => page.keyboard.press(key)
export const note = () => page.locator('[role=alert]').textContent()
/** Reads the scenario's step titles from their buttons, such as `api-4 joins`. Step 0, the start, is left out. */
export const steps = () =>
  page.locator('.step').evaluateAll(all => all.slice(1).map(step => step.getAttribute('title')))

export async function click(...names: string[]): Promise<void> {
  for (const name of names) await button(name).click()
}

export async function fill(fields: Record<string, string>): Promise<void> {
  for (const [label, value] of Object.entries(fields)) await field(label).fill(value)
}
