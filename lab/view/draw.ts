import { render, type VNode } from 'preact'
import { keepTabStops } from './focus'
import './styles.css'

export const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)')

/** Renders the page, and animates each partition from its previous position to its new one. */
export function draw(page: VNode): void {
  const before = chipPositions()
  render(page, document.body)
  keepTabStops()
  if (reducedMotion.matches) return
  for (const [key, { chip, left, top }] of chipPositions()) {
    const old = before.get(key)
    if (!old || (old.left === left && old.top === top)) continue
    const translate = [`${old.left - left}px ${old.top - top}px`, '0 0']
    chip.animate({ translate, zIndex: [1, 1] }, { duration: 520, easing: 'cubic-bezier(.3, .7, .2, 1)' })
  }
}

/** Finds each partition's chip (rows.tsx) and its layout offsets, which animations and scrolling do not affect. */
function chipPositions() {
  const chips = [...document.querySelectorAll<HTMLElement>('.chip')]
  return new Map(chips.map(chip => [chip.dataset.key, { chip, left: chip.offsetLeft, top: chip.offsetTop }]))
}
